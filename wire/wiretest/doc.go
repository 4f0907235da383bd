// Package wiretest provides fixtures for SQS API tests: a valid request for every action, and encoders for both protocols. It does not
// import package wire, so that the tests of wire can use it.
package wiretest
