package inspect

import (
	"fmt"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Command describes an applied command. It names those that package model treats as a tick.
func Command(cmd wire.Request, commit *model.Commit) string {
	if _, isTick := commit.Request.(*model.Tick); !isTick {
		return Call(commit.Request, commit.Response, commit.Err)
	}
	if c, ok := cmd.(*queue.IngestCommand); ok {
		return fmt.Sprintf("Ingest chunk (%x, %x] of migration %d: %d keys, %d changed", c.After, c.Until, c.Number, len(c.Keys), len(c.Changed))
	}
	return cmd.Action()
}
