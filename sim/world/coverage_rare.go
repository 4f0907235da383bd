package world

import (
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/check"
)

// rarity gives, by profile, the number of runs in which a probe is reached at least once. Profiles that are not listed may never reach
// it. Deep counts as Default.
type rarity map[Profile]int

type rarities map[replica.Probe]rarity

const defaultRarity = 30

// common is the rarity of most probes.
var common = rarity{Default: defaultRarity, Moves: defaultRarity, Corruption: defaultRarity}

// rareProbes lists the probes of faults and of other packages that are not common. A workload lists its own.
var rareProbes = rarities{
	faultCorrupt.probe():                    {Default: 150, Moves: 150, Corruption: 20},
	faultClockRestart.probe():               {Default: 100, Moves: 100},
	faultStaleRemovals.probe():              {Placement: 20},
	faultShortPause.probe():                 {Default: 70, Moves: 70, Corruption: 70},
	faultStutter.probe():                    {Default: 50, Moves: 100},
	faultHang.probe():                       {Default: 50, Moves: 50, Corruption: 50},
	faultAllStutter.probe():                 {Default: 100, Moves: 200},
	faultRebuild.probe():                    {Default: 40, Moves: 40, Placement: 40},
	faultMoveAll.probe():                    {Default: 40, Moves: 40, Placement: 20, Recovery: 15},
	faultWipe.probe():                       {Placement: 300},
	faultDiskLoss.probe():                   {Default: 150, Moves: 150, Corruption: 20},
	faultRollback.probe():                   {Default: 250, Moves: 250, Corruption: 20},
	replica.ProbePeerRolledBack:             {Default: 2000, Moves: 2000, Corruption: 60},
	check.ProbeQuarantineDeleted:            {Default: 200, Moves: 200, Corruption: 20},
	replica.ProbeLeadershipDeclinedShutdown: {Default: 300, Moves: 300, Corruption: 300},
	replica.ProbeLeadershipDeclinedClock:    {Default: 90, Moves: 200},
	replica.ProbeRemovalLosesQuorum:         {Default: 60, Moves: 60},
	replica.ProbeRemovalTooFewVoters:        {Placement: 50},
	replica.ProbeCommitSentByRemoved:        {Default: 150, Moves: 150},
	replica.ProbeTransfersRetried:           {Default: 400, Moves: 40},
	replica.ProbeOutcomeInSnapshot:          {Default: 150, Moves: 150},
	replica.ProbeOrphanedPollEnded:          {Default: 200, Moves: 200},
	queue.ProbeExpiredDelayed:               {Default: 60, Moves: 60, Corruption: 60},
	queue.ProbeManySteps:                    {Default: 60, Moves: 60},
	queue.ProbeLimitedReceive:               {Default: 60, Moves: 60},
	queue.ProbeRetriedNow:                   {Default: 80, Moves: 80},
	queue.ProbeDedupReused:                  {Default: 1000, Moves: 1000},
	queue.ProbeExpiredBulk:                  {Default: 300, Moves: 150},
	queue.ProbeNoDeadLetterQueue:            {Default: 200, Moves: 80},
	queue.ProbeDeadLetterDenied:             {Default: 200, Moves: 80},
	queue.ProbeDeadLetterExpired:            {Default: 2400, Moves: 600},
	queue.ProbeExpiredMoved:                 {Default: 150, Moves: 80},
	queue.ProbeSweepEnded:                   {Default: 200, Moves: 200},
	queue.ProbeDuplicateAccept:              {Default: 400, Moves: 60},
	queue.ProbeMoveRejected:                 {Default: 150, Moves: 30},
	queue.ProbeCancelling:                   {Default: 1500, Moves: 120},
	queue.ProbeRejectedCancelled:            {Moves: 100},
	queue.ProbeWithdrawn:                    {Moves: 500},
	queue.ProbeExpiredLetter:                {Moves: 300},
	queue.ProbeExpiredLetterInGroup:         {Moves: 300},
	queue.ProbeTaskWaits:                    {Default: 600, Moves: 80},
	queue.ProbeDuplicateSettle:              {Default: 2000, Moves: 250},
	queue.ProbeMovesEndReceive:              {Default: 150, Moves: 50},
	queue.ProbeReturned:                     {Default: 150, Moves: 30},
	queue.ProbeMigrationAbandoned:           {Default: 2000, Moves: 2000},
	queue.ProbeReturnDeleted:                {Default: 1000, Moves: 250},
	queue.ProbeReturnPurged:                 {Default: 1000, Moves: 200},
	queue.ProbeReturnExpired:                {Moves: 400},
	replica.ProbeSnapshotForgotten:          {Default: 150, Moves: 150},
	replica.ProbeSnapshotStaleTerm:          {Default: 200, Moves: 200},
	replica.ProbeReplicaDiverged:            {Default: 150, Moves: 150, Placement: 100},
	replica.ProbeQueueSizeLimit:             {Default: 60, Moves: 60},
	replica.ProbeSplitSendThrottled:         {Default: 300},
	faultComeBack.probe():                   {Recovery: 10},
	faultDisaster.probe():                   {Recovery: 2},
	replica.ProbeShardRecovered:             {Recovery: 3},
	check.ProbeRecoveredParent:              {Recovery: 100},
	check.ProbeLostWrites:                   {Recovery: 20},
	check.ProbeLostArrival:                  {Recovery: 150},
	check.ProbeRecoveredTarget:              {Recovery: 100},
	check.ProbeLostMigration:                {Recovery: 600},
	check.ProbeRecoveredEmpty:               {Recovery: 150},
	check.ProbeRecoveredGroup:               {Recovery: 80},
	check.ProbeLateCopy:                     {Default: 250, Moves: 250},
	check.ProbeStoredOverflow:               {Default: 100, Moves: 250},
	queue.ProbeOverflowReturned:             {Default: 150, Moves: 500},
	replica.ProbeSubscriberLimit:            {Default: 100, Moves: 250},
	check.ProbeRefusedCopy:                  {Default: 250, Moves: 250},
	check.ProbeAllowedCopy:                  {Default: 50, Moves: 50},
	check.ProbeDeniedCopy:                   {Default: 60, Moves: 60},
	check.ProbeRefusedTwice:                 {Default: 50, Moves: 50},
	check.ProbeRefusedForwarded:             {Default: 250, Moves: 250},
	check.ProbeJudgedAgain:                  {Default: 1000, Moves: 1000},
	queue.ProbeTransferHeld:                 {Default: 100, Moves: 100},
	queue.ProbeCopyForwarded:                {Default: 60, Moves: 60},
	replica.ProbePendingBytesLimit:          {Default: 100, Moves: 100},
	replica.ProbeNoticeIgnoredMemory:        {Default: 60, Moves: 60},
	replica.ProbeNoticeIgnoredDiverged:      {Default: 1000, Moves: 1000},
	replica.ProbeCreditWithheld:             {Default: 60, Moves: 60},
}

// Rarity returns n if at least one in n runs of the profile is expected to reach the probe, and 0 if none is, as with Lite.
func Rarity(probe string, profile Profile) int {
	if profile == Deep {
		profile = Default
	}

	if pair, isOverlap := pairsByProbe[probe]; isOverlap {
		return pair.rarity(profile)
	}
	for _, table := range []rarities{workloadProbes, rareProbes} {
		if runs, listed := table[replica.Probe(probe)]; listed {
			return runs[profile]
		}
	}
	return common[profile]
}
