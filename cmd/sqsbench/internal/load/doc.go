// Package load generates load on an SQS endpoint and measures throughput, latency, errors, duplicates and losses.
//
// [Run] executes the workload that a [Config] describes and returns a [Report]; [Compare] runs paired measurements. Each worker is a
// goroutine with its own connection and recorder. Workers share only the [tracker] of message IDs and a few counters.
package load
