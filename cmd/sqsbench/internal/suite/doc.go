// Package suite runs the benchmark suite. It starts fresh servers for each workload, compares sqsd with a baseline through package load,
// and writes the results to files or to the table in docs/sizing.md.
package suite
