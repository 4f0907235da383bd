// Package audit is the audit log: who has changed what. Its lines are those of the server's log with the message "audit".
//
// Which calls of clients are in it is a column of package wire's table of actions. Package server has the front end
// write to it, and package operator writes what operators do.
package audit
