package value

import (
	"fmt"
	"strconv"
	"time"

	"sqsd/wire/units"
)

// Duration cleans and parses a duration; see [units.ParseDuration].
func Duration(text string) (time.Duration, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	return units.ParseDuration(text)
}

// RequireUnit rejects a bare number other than 0. It is for a duration that people think of in minutes, hours or days, and at whose end
// something is lost.
func RequireUnit(text string) error {
	text = Unquote(text)
	if n, err := strconv.ParseFloat(text, 64); err == nil && n != 0 {
		return fmt.Errorf("needs a unit, such as %[1]ss, %[1]smin or %[1]sh", text)
	}
	return nil
}

// Size cleans and parses a number of bytes; see [units.ParseSize].
func Size(text string) (int64, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	return units.ParseSize(text)
}
