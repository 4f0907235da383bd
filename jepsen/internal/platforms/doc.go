// Package platforms tests the binaries for other architectures under qemu, and those for Windows under Wine. "make test-platforms" runs
// it, and docs/reference/platforms.md says what that shows.
package platforms
