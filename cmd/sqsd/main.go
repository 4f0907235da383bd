// Command sqsd is a message queue server with the Amazon SQS API. It runs as a single node or as a member of a replicated cluster.
//
// Without a subcommand it listens on 127.0.0.1:9324 and stores its data in ./sqsd-data. Subcommands operate on running servers.
// "sqsd -h" lists all subcommands and settings.
package main

import (
	_ "golang.org/x/crypto/x509roots/fallback" // used only where the system has no root certificates, as in the image

	"sqsd/cmd/sqsd/internal/cli"
)

func main() { cli.Main() }
