// Package harness builds and runs real sqsd processes for the end-to-end, interoperability and fault tests, and for the benchmark suite.
//
// [Build] compiles this source tree, and [Releases] lists the released ones. A [Process] runs a binary, and a [Cluster] provides the
// addresses, directories and arguments of nodes on loopback.
package harness
