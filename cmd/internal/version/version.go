// Package version identifies the build.
package version

import (
	"runtime/debug"
	"strings"
)

// number is the version of the source tree. Only a release commit omits the -dev suffix. It is a constant because neither a source archive
// nor "go run" tells a build its tag.
const number = "0.9.0-dev"

// Build describes what a binary was built from.
type Build struct {
	Number string
	// Commit and Time are empty if the Go toolchain recorded no version control information.
	Commit, Time string
	// Modified reports uncommitted changes.
	Modified bool
}

// Current returns the build of the running binary.
func Current() Build {
	b := Build{Number: number}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}

	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			b.Commit = s.Value
		case "vcs.time":
			b.Time = s.Value
		case "vcs.modified":
			b.Modified = s.Value == "true"
		}
	}
	return b
}

// isRelease reports whether the build is an unmodified release.
func (b Build) isRelease() bool { return !strings.HasSuffix(b.Number, "-dev") && !b.Modified }

// Version returns a semantic version: 0.3.0 for a release, and otherwise one that names the commit, such as 0.4.0-dev+9d614253.dirty.
func (b Build) Version() string {
	if b.isRelease() || b.Commit == "" {
		return b.Number
	}
	version := b.Number + "+" + b.Commit[:min(len(b.Commit), 8)]
	if b.Modified {
		version += ".dirty"
	}
	return version
}

// String returns the version with the details that a bug report needs.
func (b Build) String() string {
	text := b.Version()
	if !b.isRelease() {
		text += " (development build)"
	}

	switch {
	case b.Commit != "":
		return text + ", commit " + b.Commit + " of " + b.Time
	case b.isRelease():
		return text
	}
	return text + ", commit unknown"
}
