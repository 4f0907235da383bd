// Package cli implements the root of the sqsd command line, which runs the server and suggests corrections for unknown commands and flags.
//
// The subcommands are in [queuecmd] and [admincmd], which do not import each other. Both build on cmdkit and adminclient.
package cli
