package sim

import (
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/sim/internal/check"
)

// defaultRarity applies to probes not listed in rareProbes: at least one run in this many reaches them.
const defaultRarity = 30

// rareProbes gives, by profile, the number of runs in which a probe is reached at least once. Profiles that are not listed may
// never reach it. Deep counts as Default, and Placement and Recovery must reach only their listed probes.
var rareProbes = map[node.Probe]map[Profile]int{
	faultCorrupt.probe():                 {Default: 150, Moves: 150, Corruption: 20},
	faultClockRestart.probe():            {Default: 100, Moves: 100},
	faultStaleRemovals.probe():           {Placement: 20},
	faultStutter.probe():                 {Default: 50, Moves: 100},
	faultAllStutter.probe():              {Default: 100, Moves: 200},
	probeGroupInDrain:                    {Placement: 30},
	probeGroupInShutdown:                 {Placement: 100},
	probeGroupOnLowDisk:                  {Placement: 50},
	probeGroupWhileEmpty:                 {Placement: 150},
	probeGroupRevoked:                    {Default: 50, Placement: 10},
	probeRemovedUnready:                  {Placement: 100},
	probeRejoinedForSpace:                {Default: 60, Placement: 30},
	probeOneWilling:                      {Default: 60, Placement: 30},
	probeRejoinedCorrupt:                 {Default: 60},
	probeShortAbsence:                    {Default: 100},
	probeLongAbsence:                     {Default: 100},
	probeStaleFiles:                      {Default: 60},
	probeRollout:                         {Default: 60},
	probeForkSaved:                       {Default: 60},
	probeOneLinkCut:                      {Default: 60},
	probeSlowNodeYielded:                 {Default: 100},
	faultRebuild.probe():                 {Default: 40, Moves: 40, Placement: 40},
	faultMoveAll.probe():                 {Default: 40, Moves: 40, Placement: 20, Recovery: 15},
	faultWipe.probe():                    {Placement: 300},
	faultDiskLoss.probe():                {Default: 150, Moves: 150, Corruption: 20},
	faultRollback.probe():                {Default: 250, Moves: 250, Corruption: 20},
	node.ProbePeerRolledBack:             {Default: 2000, Moves: 2000, Corruption: 60},
	probeRollbackEarlier:                 {Default: 300, Moves: 300, Corruption: 12},
	probeRollbackWithin:                  {Default: 2000, Moves: 2000, Corruption: 60},
	check.ProbeQuarantineDeleted:         {Default: 200, Moves: 200, Corruption: 20},
	probeMajorityLost:                    {Corruption: 5},
	lossProbes[identity.ErrDataLost]:     {Default: 200, Moves: 200, Corruption: 6},
	lossProbes[identity.ErrRolledBack]:   {Default: 400, Moves: 400, Corruption: 15},
	lossProbes[disk.ErrCorrupt]:          {Default: 300, Moves: 300, Corruption: 10},
	probeStopTransferred:                 {Default: 60, Moves: 60, Corruption: 100},
	node.ProbeLeadershipDeclinedShutdown: {Default: 300, Moves: 300, Corruption: 300},
	node.ProbeLeadershipDeclinedClock:    {Default: 90, Moves: 200},
	probeNewAddress:                      {Default: 80, Moves: 80},
	node.ProbeRemovalLosesQuorum:         {Default: 60, Moves: 60},
	node.ProbeRemovalTooFewVoters:        {Placement: 50},
	node.ProbeCommitSentByRemoved:        {Default: 150, Moves: 150},
	node.ProbeTransfersRetried:           {Default: 400, Moves: 40},
	node.ProbeOutcomeInSnapshot:          {Default: 150, Moves: 150},
	node.ProbeOrphanedPollEnded:          {Default: 200, Moves: 200},
	queue.ProbeManySteps:                 {Default: 60, Moves: 60},
	queue.ProbeDedupReused:               {Default: 1000, Moves: 1000},
	queue.ProbeExpiredBulk:               {Default: 300, Moves: 150},
	queue.ProbeNoDeadLetterQueue:         {Default: 200, Moves: 80},
	queue.ProbeDeadLetterDenied:          {Default: 200, Moves: 80},
	queue.ProbeDeadLetterExpired:         {Default: 600, Moves: 150},
	queue.ProbeExpiredMoved:              {Default: 150, Moves: 80},
	queue.ProbeSweepEnded:                {Default: 200, Moves: 200},
	queue.ProbeDuplicateAccept:           {Default: 400, Moves: 60},
	queue.ProbeMoveRejected:              {Default: 150, Moves: 30},
	queue.ProbeCancelling:                {Default: 1500, Moves: 120},
	queue.ProbeRejectedCancelled:         {Moves: 100},
	queue.ProbeWithdrawn:                 {Moves: 500},
	queue.ProbeExpiredLetter:             {Moves: 300},
	queue.ProbeExpiredLetterInGroup:      {Moves: 300},
	queue.ProbeTaskWaits:                 {Default: 600, Moves: 80},
	queue.ProbeDuplicateSettle:           {Default: 2000, Moves: 250},
	queue.ProbeMovesEndReceive:           {Default: 150, Moves: 50},
	queue.ProbeReturned:                  {Default: 150, Moves: 30},
	queue.ProbeMigrationAbandoned:        {Default: 2000, Moves: 2000},
	queue.ProbeReturnDeleted:             {Default: 1000, Moves: 250},
	queue.ProbeReturnPurged:              {Default: 1000, Moves: 200},
	queue.ProbeReturnExpired:             {Moves: 400},
	node.ProbeSnapshotForgotten:          {Default: 150, Moves: 150},
	node.ProbeSnapshotStaleTerm:          {Default: 200, Moves: 200},
	probeStaleCutover:                    {Default: 300},
	probeJoinsInOutage:                   {Placement: 150},
	probeRepairsInOutage:                 {Placement: 100},
	probePartialBackup:                   {Placement: 30},
	node.ProbeReplicaDiverged:            {Default: 150, Moves: 150, Placement: 100},
	probeDivergedSaved:                   {Default: 150, Moves: 150, Placement: 100},
	node.ProbeQueueSizeLimit:             {Default: 60, Moves: 60},
	node.ProbeSplitSendThrottled:         {Default: 300},
	faultComeBack.probe():                {Recovery: 10},
	faultDisaster.probe():                {Recovery: 2},
	node.ProbeShardRecovered:             {Recovery: 3},
	lossProbes[identity.ErrDeclaredLost]: {Recovery: 5},
	check.ProbeRecoveredParent:           {Recovery: 100},
	check.ProbeLostWrites:                {Recovery: 20},
	check.ProbeLostArrival:               {Recovery: 150},
	check.ProbeLostMigration:             {Recovery: 600},
	check.ProbeRecoveredEmpty:            {Recovery: 150},
	check.ProbeRecoveredGroup:            {Recovery: 80},
	probeImportResumed:                   {Default: 500, Moves: 500},
	probeImportFollows:                   {Default: 250, Moves: 250, Placement: 100},
	probeImportedTopic:                   {Default: 400, Moves: 400},
	check.ProbeLateCopy:                  {Default: 250, Moves: 250},
	check.ProbeRefusedCopy:               {Default: 250, Moves: 250},
	check.ProbeAllowedCopy:               {Default: 50, Moves: 50},
	check.ProbeDeniedCopy:                {Default: 60, Moves: 60},
	check.ProbeLargeCopy:                 {Default: 80, Moves: 80},
	check.ProbeRefusedTwice:              {Default: 50, Moves: 50},
	check.ProbeRefusedForwarded:          {Default: 250, Moves: 250},
	check.ProbeRefusedInFormat4:          {Default: 500, Moves: 500},
	check.ProbeJudgedAgain:               {Default: 1000, Moves: 1000},
	probeFullOutbox:                      {Default: 250, Moves: 250},
	queue.ProbeTransferHeld:              {Default: 100, Moves: 100},
	queue.ProbeDeliveryForwarded:         {Default: 60, Moves: 60},
	probeImportWaits:                     {Default: 2000, Moves: 2000},
	node.ProbePendingBytesLimit:          {Default: 100, Moves: 100},
	node.ProbeCreditWithheld:             {Default: 60, Moves: 60},
	probeOldBinaryStops:                  {Default: 150, Moves: 150},
}

// Rarity returns n if at least one in n runs of the profile is expected to reach the probe, and 0 if none is, as with Lite.
func Rarity(probe string, profile Profile) int {
	if profile = profile.standard(); profile == Deep {
		profile = Default
	}
	if pair, isOverlap := pairsByProbe[probe]; isOverlap {
		return pair.rarity(profile)
	}
	if runs, isHook := hookRarity(node.Probe(probe), profile); isHook {
		return runs
	}
	if runs, follows := aftermathProbes[node.Probe(probe)]; follows {
		return map[Profile]int{Recovery: runs}[profile]
	}
	if runs, rare := rareProbes[node.Probe(probe)]; rare {
		return runs[profile]
	}
	if profile == Lite || profile == Placement || profile == Recovery {
		return 0
	}
	return defaultRarity
}
