package value

import (
	"time"

	"sqsd/wire"
)

// Duration cleans and parses a duration; see [wire.ParseDuration].
func Duration(text string) (time.Duration, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	return wire.ParseDuration(text)
}

// Size cleans and parses a number of bytes; see [wire.ParseSize].
func Size(text string) (int64, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	return wire.ParseSize(text)
}
