package queuecmd_test

import (
	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/cli/queuecmd"
)

func init() { queuecmd.Run = cli.Run }
