// Package modeltest provides the notation for histories in the checkers' tests. Tests dot-import it.
//
// A function builds a request and a method attaches its response: Send("q", "a").Sent("m1") is a send that is acknowledged with the
// message ID m1, and Receive("q").Got("m1#1") is a receive that delivers m1 with the receipt handle "m1#1". [Completed] and [Lost]
// place an exchange in time, and a [Case] turns a list of them into a history.
package modeltest
