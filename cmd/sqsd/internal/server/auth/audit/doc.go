// Package audit writes the audit log, which records who changed what. Its entries are lines of the server log with the message "audit".
// Programs parse them, so their fields must not change.
//
// Package wire's action table selects the API requests that are audited. Package api records those, and package admin records operator
// actions. The leader of a queue's shard records the copies that the queue's policy denies.
package audit
