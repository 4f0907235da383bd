// Package suite runs the benchmark suite. For each workload it starts sqsd and its baselines, compares them through package load, and
// writes the results to files or to the table in docs/reference/performance.md. [RunOnVolumes] runs the same servers on emulated cloud
// volumes.
package suite
