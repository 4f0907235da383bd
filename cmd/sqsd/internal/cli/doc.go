// Package cli implements the sqsd command line: the root command, which runs the server, and the subcommands that manage queues, topics,
// users, backups and the cluster.
//
// Subcommands use the SQS and SNS APIs wherever they can, so they work against any node, with the endpoint and credentials that
// the AWS CLI would use. For everything else they use the admin API: see package admin. Commands such as cert, check and export work
// offline, on files.
package cli
