package tree

import (
	"errors"
	"fmt"
	"strings"

	"sqsd/cmd/internal/text"
)

// Pos is a line of a file. It creates the values, errors and warnings that belong to that line.
type Pos struct {
	file *File
	Line int
}

// Error is a problem at a position.
type Error struct {
	at         Pos
	text       string
	unresolved bool
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s: line %d: %s", e.at.file.Name, e.at.Line, e.text)
}

// Errorf returns an error at p. It truncates long string arguments and escapes control characters, because both come from the file.
func (p Pos) Errorf(format string, args ...any) error {
	return &Error{at: p, text: message(format, args...)}
}

// Warnf records a warning at p.
func (p Pos) Warnf(format string, args ...any) { p.record(&p.file.loader.Warnings, format, args...) }

func (p Pos) record(list *[]string, format string, args ...any) {
	l := p.file.loader
	text := p.Errorf(format, args...).Error()
	p.chargeBytes(2 * len(text)) // formatted here and printed later
	if !l.recorded[text] {
		l.recorded[text] = true
		*list = append(*list, text)
	}
}

// IsUnresolved reports whether err comes from an unresolved value.
func IsUnresolved(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.unresolved
}

// Skip records a warning that what is skipped and returns nil, if err comes from an unresolved value. It returns any other err.
func Skip(err error, what string) error {
	if !IsUnresolved(err) {
		return err
	}
	Warn(err, what)
	return nil
}

// Warn records a warning that what is skipped because of err, which is nil or an [Error].
func Warn(err error, what string) {
	if e, ok := errors.AsType[*Error](err); ok {
		e.at.Warnf("skipping %s: %s", what, e.text)
	}
}

// Fault is like [Warn] for something without which the file is incomplete.
func Fault(err error, what string) {
	if e, ok := errors.AsType[*Error](err); ok {
		e.at.record(&e.at.file.loader.Faults, "skipping %s: %s", what, e.text)
	}
}

// maxQuoted is the number of bytes of one string that a message shows.
const maxQuoted = 400

func message(format string, args ...any) string {
	for i, arg := range args {
		if s, ok := arg.(string); ok && len(s) > maxQuoted {
			args[i] = strings.ToValidUTF8(s[:maxQuoted], "") + "…"
		}
	}
	return text.Escape(fmt.Sprintf(format, args...))
}
