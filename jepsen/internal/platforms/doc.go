// Package platforms tests the binaries for other architectures under qemu, and those for Windows under Wine. "make test-platforms" runs
// it, and docs/reference/platforms.md says what that shows. The first build for each platform takes about five CPU-minutes. The nightly
// workflow runs the target, and "make release-check" does not.
//
// qemu on amd64 does not reproduce ARM's weaker memory ordering. Wine 8.0 has no Unix sockets, and Go cannot delete a directory tree there,
// so the admin socket and a node's rejoin are untested on Windows. Wine also accepts file names that Windows rejects.
//
// The fast suite is portable too. On Linux, it passes for an unprivileged user, in a shallow clone, and in a source archive made with
// core.autocrlf=true, with spaces in its paths and a temporary directory as long as that of macOS. A test that needs systemd or Unix file
// modes skips on other systems, and "make test TEST_FLAGS=-v" prints why. The process tests, the load tests and .ci/run are for Linux.
package platforms
