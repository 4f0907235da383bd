//go:build linux

package e2e

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
)

// firstSite returns a site with an encrypted message in the queue "jobs", which has copied nothing yet.
func firstSite(t *testing.T) (*site, pair) {
	s := newSite(t, startBucket(t))
	needProgram(t, "openssl")
	encryption := s.turnTo(t, "operate/encryption.md").replacing(t, "encryption.keys", s.home+"/etc/encryption.keys")
	args := encryption.serverArgs(t, encryption.block(t, "Encryption at rest", 1))
	s.process = start(t, append(args, "--data-dir", s.home+"/data", "--access", "enforce", "--shards", "2")...)
	s.waitReady(t)
	key := s.addUser(t, "app", "admin")
	send(t, s.by(key), createQueue(t, s.by(key), "jobs"), "first")
	s.follow(t, "Copy the backups", 1)
	return s, key
}

// replacePoints leaves one new restore point, which shares no pack with the earlier ones.
func (s *site) replacePoints(t *testing.T) {
	t.Helper()
	s.shell(t, "sqsd backup --incremental --full backups; sqsd backups prune --keep 1 backups", exitOK)
}

func (b *bucket) wantFiles(t *testing.T, want []string) {
	t.Helper()
	if got := b.files(); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("the bucket has %v, want %v", got, want)
	}
}

func TestOffsiteRunbookBringsUpASecondSite(t *testing.T) {
	first, key := firstSite(t)
	topics := func(s *site) *sns.Client {
		return sns.New(s.topics("").Options(), func(o *sns.Options) { o.Credentials = staticKey(key.AccessKeyId, key.SecretAccessKey, "") })
	}
	first.wantOutput(t, "backup --incremental "+first.backups, exitOK)
	topic := createTopic(t, topics(first), "orders")
	useKey(t, key)
	first.runClient(t, exitOK, "topic", "subscribe", "orders", "jobs", "--raw")
	publish(t, topics(first), topic, "second")
	first.wantOutput(t, "backup --incremental "+first.backups, exitOK)
	first.shell(t, first.block(t, "Monitor the copy", 1), exitFailed)
	first.runCron(t, exitOK)
	first.follow(t, "Copy the secrets", 1)
	first.follow(t, "Monitor the copy", 1)
	first.shell(t, "grep -rF -f etc/encryption.keys -e '"+key.SecretAccessKey+"' '"+first.bucket.dir+"' || test $? != 1", exitFailed)
	first.stop(t)
	must(t, os.RemoveAll(first.home))

	second := newSite(t, first.bucket)
	second.follow(t, "Bring up the second site", 1)
	second.process = start(t, second.serverArgs(t, second.block(t, "Bring up the second site", 2))...)
	second.follow(t, "Import", 1)
	publish(t, topics(second), topic, "third")
	c := second.by(key)
	eventually(t, func() bool { return visible(t, c, "jobs") == "3" })
	if got := bodies(receive(t, c, new("jobs"), 10)); got != "first second third" {
		t.Errorf("the second site delivers %q", got)
	}
}

func TestOffsiteCopyResumesAfterAFailureOfEachStep(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	s.runCron(t, exitOK)
	s.replacePoints(t)
	for _, step := range [][2]string{{"PUT", ".pack"}, {"PUT", ".point"}, {"DELETE", ".point"}, {"DELETE", ".pack"}} {
		s.bucket.beforeWrites(func(r *http.Request) bool { return r.Method != step[0] || !strings.HasSuffix(r.URL.Path, step[1]) })
		s.runCron(t, exitFailed)
	}
	s.bucket.beforeWrites(nil)
	s.runCron(t, exitOK)
	s.bucket.wantFiles(t, visibleFiles(s.backups))
}

func TestOffsiteCopyOverlapsABackupAPruneAndAnotherCopy(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	atStart := visibleFiles(s.backups)
	s.bucket.duringNextCopy(func() {
		s.replacePoints(t)
		s.runCron(t, exitOK)
	})
	s.runCron(t, exitOK)
	s.bucket.wantFiles(t, atStart)
}

func TestOffsiteCopyFollowsARenamedPoint(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	s.runCron(t, exitOK)
	for range 2 { // the second point replaces the first under the same name
		s.shell(t, `cd backups; mv *.point "last good"; sqsd backup --incremental --full .`, exitOK)
		s.runCron(t, exitOK)
		s.bucket.wantFiles(t, visibleFiles(s.backups))
	}
}

func TestOffsiteCopyContinuesBesideABrokenPoint(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	s.runCron(t, exitOK)
	s.shell(t, "truncate -s 1 backups/*.pack; sqsd backup --incremental --full backups", exitOK)
	s.runCron(t, exitFailed)
	s.bucket.wantFiles(t, visibleFiles(s.backups))
}

func TestOffsiteCopyOutlivesItsSource(t *testing.T) {
	s, _ := firstSite(t)
	for range 2 { // "image" ends up one backup behind
		s.shell(t, "rm -rf image; cp -a backups image", exitOK)
		s.replacePoints(t)
		s.runCron(t, exitOK)
	}
	saved := visibleFiles(s.backups)
	for _, loss := range []string{"rm backups/*.pack", "rm backups/*", "sqsd backup backups/full.jsonl", "rm -r backups"} {
		s.shell(t, loss, exitOK)
		s.runCron(t, exitFailed)
		s.bucket.wantFiles(t, saved)
	}
	for _, restart := range []string{"mv image backups", "rm backups/*", "rm -r backups; mkdir backups"} {
		s.shell(t, restart, exitOK)
		s.replacePoints(t)
		s.runCron(t, exitOK)
		saved = append(saved, visibleFiles(s.backups)...)
		s.bucket.wantFiles(t, saved)
	}
	s.replacePoints(t)
	s.bucket.duringNextCopy(func() { s.shell(t, "find backups -type f -delete", exitOK) })
	s.runCron(t, exitFailed)
	if lost := slices.DeleteFunc(saved, func(name string) bool { return slices.Contains(s.bucket.files(), name) }); len(lost) > 0 {
		t.Errorf("a loss during the copy has deleted %v", lost)
	}
}

func TestOffsiteChecksFailUntilRotatedKeysAreCopied(t *testing.T) {
	s, key := firstSite(t)
	s.follow(t, "Copy the secrets", 1)
	encryption := s.turnTo(t, "operate/encryption.md")
	for rotation := range 2 { // the copy already has the first rotation's key
		s.want(t, "cd etc; "+encryption.quote(t, "Rotate the key", ">>"), exitOK)
		s.waitLogs(t, "loaded encryption keys", rotation+2)
	}
	eventually(t, func() bool {
		send(t, s.by(key), new("jobs"), "after the rotation")
		return strings.Count(s.want(t, encryption.quote(t, "Rotate the key", "sqsd backup -"), exitOK), "needs encryption key") > 1
	})
	s.replacePoints(t)
	s.runCron(t, exitOK)
	s.want(t, s.block(t, "Monitor the copy", 2), exitFailed)
	s.want(t, s.block(t, "Monitor the copy", 3), exitFailed, "cannot decrypt")
	s.want(t, "sqsd check backups/*.point --encryption-keys ''", exitFailed, "cannot decrypt")
	s.want(t, "sqsd check backups --encryption-keys etc/encryption.keys", exitFailed, "is a directory")
	s.follow(t, "Copy the secrets", 1)
	s.follow(t, "Monitor the copy", 2)
	s.follow(t, "Monitor the copy", 3)
}

func TestOffsiteCopyReplacesPartialFiles(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	const hole = `for f in backups/*.pack; do truncate -r $f "$(echo far/*)/${f#*/}"; done`
	for _, interruption := range []string{
		"true", "truncate -s -9 far/*/*.pack", "truncate -s -9 far/*/*.point", "truncate -s 0 far/*/*",
		"rm far/*/*; ! RCLONE_MAX_TRANSFER=1B " + s.cronJobTo(t, "far") + hole,
	} {
		s.want(t, interruption+"\n"+s.cronJobTo(t, "far")+"sqsd backups verify far/*", exitOK)
	}
}

func TestOffsiteCopiesToTwoDestinationsAtOnce(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	s.bucket.duringNextCopy(func() { s.shell(t, s.cronJobTo(t, "far"), exitOK) })
	s.runCron(t, exitOK)
	s.bucket.wantFiles(t, visibleFiles(s.backups))
	s.want(t, "sqsd backups verify far/*", exitOK)
}

func TestOffsiteCopyKeepsTheFolderOfTheReleasedScript(t *testing.T) {
	s, _ := firstSite(t)
	s.replacePoints(t)
	s.want(t, "mkdir -p far/old backups/.offsite; cp backups/* far/old; echo old >backups/.offsite/folder", exitOK)
	s.replacePoints(t)
	s.want(t, s.cronJobTo(t, "other")+s.cronJobTo(t, "far")+"diff -x '.*' backups far/old", exitOK)
}
