// Package tree is the value tree into which every queue file is parsed, whatever its syntax.
//
// Each value knows its file and line. A value can be deferred, so that variables, substitutions and functions are evaluated only if a queue
// needs them, and it can be unresolved, so that one missing input affects only the values that depend on it.
//
// All values of a queue file and its includes share one budget. The constructors and accessors charge it, so code that works through them
// takes bounded time and memory without any accounting of its own.
//
//	value.go   values and their accessors
//	unread.go  finds the entries that no interpreter has read
//	pos.go     positions, errors and warnings
//	budget.go  the limits
//	loader.go  reads the queue file, and decides which files it may include
//	yaml.go    the YAML reader
//	json.go    the JSON reader and writer
package tree
