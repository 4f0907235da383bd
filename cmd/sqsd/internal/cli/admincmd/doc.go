// Package admincmd implements the operator's commands: status, membership, shards, users, certificates, backups and recovery.
//
// Most of them call the admin API: see package admin. Commands such as cert, check and export work offline, on files.
package admincmd
