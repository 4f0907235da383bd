package model

import "sqsd/wire/diff"

// Mismatch is the first place at which a value differs from the expected one. As a value of a violation's text, or wrapped in one, it sets
// [Violation.Mismatch].
type Mismatch = diff.Mismatch

// Compare returns the first mismatch between two values, or nil. Its path begins with name, which may be empty for structs.
func Compare[T any](name string, got, want T) *Mismatch { return diff.Compare(name, got, want) }
