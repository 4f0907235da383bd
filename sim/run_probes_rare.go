package sim

import (
	"sqsd/node/disk"
	"sqsd/node/identity"
)

// defaultRarity applies to probes not listed in rareProbes: at least one run in this many reaches them.
const defaultRarity = 30

// rareProbes gives, by profile, the number of runs in which a probe is reached at least once. Profiles that are not listed may
// never reach it. Deep counts as Default, and Placement and Recovery must reach only their listed probes.
var rareProbes = map[string]map[Profile]int{
	"fault: corrupt":       {Default: 150, Moves: 150, Corruption: 20},
	"fault: clock restart": {Default: 100, Moves: 100},
	"fault: wipe":          {Placement: 300},
	"fault: disk loss":     {Default: 150, Moves: 150, Corruption: 20},
	"fault: rolled back":   {Default: 250, Moves: 250, Corruption: 20},
	"peer rolled back":     {Default: 2000, Moves: 2000, Corruption: 60},
	"data loss: rollback to an earlier incarnation":                                          {Default: 300, Moves: 300, Corruption: 12},
	"data loss: rollback within an incarnation":                                              {Default: 2000, Moves: 2000, Corruption: 60},
	"data loss: the cluster may stop":                                                        {Corruption: 5},
	lossProbes[identity.ErrDataLost]:                                                         {Default: 200, Moves: 200, Corruption: 6},
	lossProbes[identity.ErrRolledBack]:                                                       {Default: 400, Moves: 400, Corruption: 15},
	lossProbes[disk.ErrCorrupt]:                                                              {Default: 300, Moves: 300, Corruption: 10},
	"stop: leadership transferred":                                                           {Default: 60, Moves: 60, Corruption: 100},
	"leadership declined before the node stops":                                              {Default: 300, Moves: 300, Corruption: 300},
	"leadership declined because of the clock":                                               {Default: 90, Moves: 200},
	"address: a node comes back at another address":                                          {Default: 80, Moves: 80},
	"removal rejected because it would lose the quorum":                                      {Default: 60, Moves: 60},
	"removal rejected because too few voters would remain":                                   {Placement: 5000},
	"removed node tells a member what is committed":                                          {Default: 150, Moves: 150},
	"transfers retried":                                                                      {Default: 400, Moves: 40},
	"outcome of commands hidden in a snapshot":                                               {Default: 150, Moves: 150},
	"poll of a silent node ended":                                                            {Default: 200, Moves: 200},
	"queue: changed attributes take more than two steps":                                     {Default: 60, Moves: 60},
	"queue: deduplication ID reused after its window":                                        {Default: 1000, Moves: 1000},
	"queue: many messages expired at once":                                                   {Default: 300, Moves: 150},
	"queue: message delivered because its dead-letter queue is missing or of the other type": {Default: 200, Moves: 80},
	"queue: message expired when it was moved to its dead-letter queue":                      {Default: 600, Moves: 150},
	"queue: moved message expired by its original send time":                                 {Default: 150, Moves: 80},
	"queue: deduplication cleanup hit the per-entry limit":                                   {Default: 200, Moves: 200},
	"queue: duplicate incoming transfer":                                                     {Default: 400, Moves: 60},
	"queue: incoming transfer rejected":                                                      {Default: 150, Moves: 30},
	"queue: move task cancelled with messages in transfer":                                   {Default: 1500, Moves: 120},
	"queue: transfer rejected after its move task was cancelled":                             {Moves: 100},
	"queue: transfer withdrawn because its move task failed":                                 {Moves: 500},
	"queue: dead letter with a message group ID expired":                                     {Moves: 300},
	"queue: dead letter of a FIFO queue expired":                                             {Moves: 300},
	"queue: move task waits for the outboxes":                                                {Default: 600, Moves: 80},
	"queue: transfer settled twice":                                                          {Default: 2000, Moves: 250},
	"queue: receive ended at its dead-letter limit":                                          {Default: 150, Moves: 50},
	"queue: rejected message returned to its queue":                                          {Default: 150, Moves: 30},
	"queue: purged or deleted during its migration":                                          {Default: 2000, Moves: 2000},
	"queue: rejected message of a deleted queue":                                             {Default: 1000, Moves: 250},
	"queue: rejected message of a purged queue":                                              {Default: 1000, Moves: 200},
	"queue: rejected message past its retention":                                             {Moves: 400},
	"snapshot forgotten by its receiver":                                                     {Default: 150, Moves: 150},
	"snapshot of an earlier leader rejected":                                                 {Default: 200, Moves: 200},
	staleCutover:                                                                             {Default: 300},
	joinsInOutage:                                                                            {Placement: 150},
	repairsInOutage:                                                                          {Placement: 100},
	partialBackup:                                                                            {Placement: 30},
	replicaDiverged:                                                                          {Default: 150, Moves: 150, Placement: 100},
	divergedSaved:                                                                            {Default: 150, Moves: 150, Placement: 100},
	"send rejected by its queue's size limit":                                                {Default: 60, Moves: 60},
	"send throttled while its queue is copied":                                               {Default: 300},
	"fault: disaster":                                                                        {Recovery: 2},
	recoveredShard:                                                                           {Recovery: 3},
	lossProbes[identity.ErrDeclaredLost]:                                                     {Recovery: 5},
	recoveredParent:                                                                          {Recovery: 100},
	lostWrites:                                                                               {Recovery: 20},
	lostArrival:                                                                              {Recovery: 150},
	lostMigration:                                                                            {Recovery: 600},
	recoveredEmpty:                                                                           {Recovery: 150},
	recoveredGroup:                                                                           {Recovery: 80},
	importResumed:                                                                            {Default: 500, Moves: 500},
	importFollows:                                                                            {Default: 250, Moves: 250, Placement: 100},
	importedTopic:                                                                            {Default: 400, Moves: 400},
	refusedCopy:                                                                              {Default: 250, Moves: 250},
	fullOutbox:                                                                               {Default: 250, Moves: 250},
	"topic: copy forwarded to a later shard":                                                 {Default: 60, Moves: 60},
	importWaits:                                                                              {Default: 2000, Moves: 2000},
	"too many pending bytes":                                                                 {Default: 100, Moves: 100},
	"upgrade: old binary stops at the format upgrade":                                        {Default: 150, Moves: 150},
}

// Rarity returns n if at least one in n runs of the profile is expected to reach the probe, and 0 if none is, as with Lite.
func Rarity(probe string, profile Profile) int {
	if profile = profile.standard(); profile == Deep {
		profile = Default
	}
	if runs, isOverlap := overlapRarity(probe, profile); isOverlap {
		return runs
	}
	if runs, rare := rareProbes[probe]; rare {
		return runs[profile]
	}
	if profile == Lite || profile == Placement || profile == Recovery {
		return 0
	}
	return defaultRarity
}
