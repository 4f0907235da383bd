// Package compatibility verifies that the manual's claims about the SQS API are tested: the tables of docs/reference/compatibility.md,
// docs/reference/errors.md and section 9 of docs/reference/sqs-semantics.md.
//
// It maps each row to the tests that demonstrate it, runs them, and fails for a row without a passing test. The errors of each action are
// derived from test names, which give the protocol, the action and the error code.
package compatibility
