// Package adminclient chooses the server of a command, and calls its admin API: see [Client]. Its errors distinguish a [Rejection] from
// an [UnknownOutcome].
//
// One rule, in choose.go, selects the server of every command. A command whose server is down fails, and never tries another.
package adminclient
