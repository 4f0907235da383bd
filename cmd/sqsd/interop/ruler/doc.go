// Package ruler compares sqsd's filter policies with AWS's event-ruler library. Only "make ruler" runs the comparison.
//
// It generates pairs of policy and message from a seed, and shrinks each pair on which the two disagree. The minimal pair must be of a kind
// that kinds_test.go lists, so a known difference cannot excuse a pair that merely contains its syntax.
package ruler
