package world

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"sqsd/node/daemon"
)

// The node that makes the backup has no replica, and its first query of the shard times out.
func TestBackupSurvivesAFailedQuery(t *testing.T) {
	plan := testClusterPlan(3, 1, 1<<20, 4096)
	plan.cluster.placement = placementPlan{replicas: 3, replaceAfter: time.Minute}
	s := startTestCluster(t, plan)
	s.operator.add(memberTask{add: s.operator.spare()})
	s.Until(s.Now()+recoveryTime, nil)
	var outsider *process
	voters := s.voters(0)
	for _, p := range s.cluster() {
		if slices.Contains(voters, p.id) {
			p.pause(4 * time.Second)
		} else {
			outsider = p
		}
	}
	var file bytes.Buffer
	ended := false
	s.operator.runAt(outsider, "backup", time.Minute, func(ctx context.Context, at *process) error {
		_, err := at.daemon.Backup(ctx, &file, daemon.BackupRequest{})
		return err
	}, func(err error) {
		if ended = true; err != nil {
			t.Errorf("backup: %v", err)
		}
	})
	s.Until(s.Now()+time.Minute, func() bool { return ended })
	if _, err := readBackup(file.Bytes()); err != nil {
		t.Errorf("the backup is unreadable (%v):\n%s", err, &file)
	}
}
