// Package units parses and formats the quantities in queue settings, flags and files, as people type them.
//
// Replicas parse settings when they apply the log, so a grammar must keep its meaning once a release has stored it. Durations and sizes
// therefore have three parsers each. Code outside package wire needs only the first:
//
//	Parse…          for new input; also rejects an ambiguous number, such as 1.500
//	ParseStored…    for a value in the log
//	ParseOriginal…  the narrower grammar of earlier releases
//
// The files are:
//
//	duration.go  durations, such as 90s or 1.5 days
//	size.go      numbers of bytes, such as 500MB or 1Gi
//	rate.go      delivery rates and in-flight limits, such as 600 per minute
//	backoff.go   retry schedules, such as 10s factor=3 max=1h
package units
