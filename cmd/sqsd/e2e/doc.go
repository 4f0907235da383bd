// Package e2e tests sqsd from the outside: real listeners, data directories, signals and SDKs. The test binary runs the server either
// in-process or, when a test needs signals, as a child process of itself.
//
// "make test-processes" runs several tests at a time, each in its own process, so a test must not use a fixed port or path.
//
// The package has no code outside its tests. The files harness_*_test.go have the shared helpers, which build on package harness.
package e2e
