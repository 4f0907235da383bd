package sim

import (
	"sqsd/node/disk"
	"sqsd/node/identity"
)

// usual says that one of so many runs at least reaches a mark, if nothing else is declared.
const usual = 30

// rareMarks says that one of so many runs of a profile reaches a mark. Runs of other profiles may never reach it. Deep counts as
// Default. Runs of Places need reach only what is named here.
var rareMarks = map[string]map[Profile]int{
	"fault: corrupt":     {Default: 150, Moves: 150, Ruin: 20},
	"fault: lost":        {Default: 150, Moves: 150, Ruin: 20},
	"fault: rolled back": {Default: 250, Moves: 250, Ruin: 20},
	"peer rolled back":   {Default: 2000, Moves: 2000, Ruin: 60},
	"data loss: rollback to an earlier incarnation":                                          {Default: 300, Moves: 300, Ruin: 12},
	"data loss: rollback within an incarnation":                                              {Default: 2000, Moves: 2000, Ruin: 60},
	"data loss: the cluster may stop":                                                        {Ruin: 5},
	"data loss: " + identity.ErrForgotten.Error():                                            {Default: 200, Moves: 200, Ruin: 6},
	"data loss: " + identity.ErrRolledBack.Error():                                           {Default: 400, Moves: 400, Ruin: 15},
	"data loss: " + disk.ErrCorrupt.Error():                                                  {Default: 300, Moves: 300, Ruin: 10},
	"stop: a shard was handed over":                                                          {Default: 60, Moves: 60, Ruin: 100},
	"leadership declined before the node stops":                                              {Default: 300, Moves: 300, Ruin: 300},
	"leadership declined because of the clock":                                               {Default: 90, Moves: 200},
	"address: a node comes back at another address":                                          {Default: 80, Moves: 80},
	"removal refused, too few are alive":                                                     {Default: 60, Moves: 60},
	"removal refused, too few would stay":                                                    {Places: 100},
	"removed node tells a member what is committed":                                          {Default: 150, Moves: 150},
	"moves not handed over, tried again":                                                     {Default: 400, Moves: 40},
	"outcome of commands hidden in a snapshot":                                               {Default: 150, Moves: 150},
	"poll of a silent node ended":                                                            {Default: 200, Moves: 200},
	"queue: changed attributes take more than two steps":                                     {Default: 60, Moves: 60},
	"queue: deduplication id used again after its window":                                    {Default: 1000, Moves: 1000},
	"queue: many messages expired at once":                                                   {Default: 300, Moves: 150},
	"queue: message delivered because its dead-letter queue is missing or of the other type": {Default: 200, Moves: 80},
	"queue: message expired when it was moved to its dead-letter queue":                      {Default: 600, Moves: 150},
	"queue: message from another queue expired by its first sent time":                       {Default: 150, Moves: 80},
	"queue: more was to be forgotten than an entry may do":                                   {Default: 200, Moves: 200},
	"queue: move from another shard accepted before":                                         {Default: 400, Moves: 60},
	"queue: move from another shard refused":                                                 {Default: 150, Moves: 30},
	"queue: move task cancelled with messages on their way":                                  {Default: 1500, Moves: 120},
	"queue: move refused after its task was cancelled":                                       {Moves: 100},
	"queue: move withdrawn because its task has failed":                                      {Moves: 500},
	"queue: dead letter with a message group id expired":                                     {Moves: 300},
	"queue: dead letter of a FIFO queue expired":                                             {Moves: 300},
	"queue: move task waits for the outboxes":                                                {Default: 600, Moves: 80},
	"queue: move to another shard settled before":                                            {Default: 2000, Moves: 250},
	"queue: receive ended by as many moves as it may make":                                   {Default: 150, Moves: 50},
	"queue: refused message back in its queue":                                               {Default: 150, Moves: 30},
	"queue: purged or deleted while it was copied to a later shard":                          {Default: 2000, Moves: 2000},
	"queue: refused message of a queue that was deleted":                                     {Default: 1000, Moves: 250},
	"queue: refused message of a queue that was purged":                                      {Default: 1000, Moves: 200},
	"queue: refused message past its retention":                                              {Moves: 400},
	"snapshot forgotten by its receiver":                                                     {Default: 150, Moves: 150},
	"snapshot of an earlier leader refused":                                                  {Default: 200, Moves: 200},
	"too many pending bytes":                                                                 {Default: 100, Moves: 100},
	"upgrade: old binary stops at the raise":                                                 {Default: 150, Moves: 150},
}

// Within says that one of so many runs of a profile reaches a mark; 0 if they may never reach it, as all runs of Lite.
func Within(mark string, profile Profile) int {
	if profile == Deep {
		profile = Default
	}
	if runs, rare := rareMarks[mark]; rare {
		return runs[profile]
	}
	if profile == Lite || profile == Places {
		return 0
	}
	return usual
}
