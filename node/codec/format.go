package codec

import (
	"errors"
	"fmt"
)

// Format is a version of the data format. Every record, log entry and frame starts with the format that introduced its layout.
type Format uint8

// The released formats never change.
const (
	Format1 Format = 1 // release 0.1.0
	Format2 Format = 2
	Format3 Format = 3 // release 0.2.0
	Format4 Format = 4 // release 0.3.0

	// NextFormat is the format that no binary writes yet. Tests upgrade shards to it, to exercise the upgrade path before it is needed.
	NextFormat = Format4 + 1
)

// ErrNewerFormat reports intact data that needs a newer binary.
var ErrNewerFormat = errors.New("written by a newer version")

// Check returns an error that wraps [ErrNewerFormat] if f is newer than newest.
func (f Format) Check(newest Format) error {
	if f > newest {
		return fmt.Errorf("%w: this is format %d, and this binary knows formats up to %d", ErrNewerFormat, f, newest)
	}
	return nil
}

// Code implements [Record], for records whose layout is the same in every known format.
func (f *Format) Code(c *Coder) {
	if c.Byte((*byte)(f)); *f < Format1 || *f > NextFormat {
		c.Fail(fmt.Errorf("unknown format version %d", *f))
	}
}

// CheckFormat applies [Format.Check] to the first byte of a record, log entry or frame.
func CheckFormat(data []byte, newest Format) error {
	if len(data) == 0 {
		return nil
	}
	return Format(data[0]).Check(newest)
}

// ReadVersioned is [Read] for a record that starts with its format, which must not be newer than newest. Errors start with what.
func ReadVersioned(what string, data []byte, r Record, newest Format) error {
	err := CheckFormat(data, newest)
	if err == nil {
		err = Read(data, r)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
