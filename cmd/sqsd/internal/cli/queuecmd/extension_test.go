package queuecmd

import (
	"os"
	"testing"
)

func TestUntagRemovesOnlyTheNamedTags(t *testing.T) {
	s := startBusy(t, "--tag team=billing --max-in-flight 5")
	s.wantSaid(t, false, "queue set jobs --untag team --tag team=mail", "cannot both set and remove")
	s.wantSaid(t, true, "queue set jobs --untag sqsd:max-in-flight,taem", `has no tag "taem"`)
	s.wantSaid(t, true, "queue show jobs", "!max-in-flight")
	s.wantSaid(t, true, "queue show jobs", "tag team billing")
}

func TestFlagsStoreTheUsersSpelling(t *testing.T) {
	s := startBusy(t, "--max-bytes 500MB")
	s.wantSaid(t, false, "queue set jobs --max-bytes none", "use off")
	s.wantSaid(t, true, "queue show jobs", "tag sqsd:max-bytes 500MB")
	s.wantSaid(t, true, "queue set jobs --retry-backoff 5min", "")
	s.wantSaid(t, true, "queue show jobs", "tag sqsd:retry-backoff 5min")
}

func TestCreateAcceptsAnotherSpellingOfAnExistingSetting(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create a --max-bytes 500000000", "")
	s.wantSaid(t, true, "queue create a --max-bytes 500MB", "!no effect")
}

func TestQueueFileStoresTheUsersSpelling(t *testing.T) {
	s := startFileServer(t)
	for _, size := range []string{"500MB", "1Gi"} { // a creation, and an update
		s.apply(t, "[{name: a, tags: {'sqsd:max-bytes': "+size+"}}]")
		s.wantSaid(t, true, "queue show a", "tag sqsd:max-bytes "+size)
	}
}

func TestQueueFileComparesSettingsByValue(t *testing.T) {
	s := startFileServer(t)
	s.apply(t, "[{name: a, tags: {'sqsd:max-bytes': '500000000'}}]")
	s.apply(t, "[{name: a, tags: {'sqsd:max-bytes': 500MB}}]")
	s.wantSaid(t, true, "queue apply FILE", "!no effect")
	s.wantSaid(t, true, "queue show a", "tag sqsd:max-bytes 500000000")
}

func TestQueueFileRejectsAnInvalidSizeLimit(t *testing.T) {
	s := startFileServer(t)
	succeeded(0, os.WriteFile(s.file, []byte("[{name: a, tags: {'sqsd:max-bytes': lots}}]"), 0o600))
	s.wantSaid(t, false, "queue apply FILE", "Value lots for parameter sqsd:max-bytes is invalid")
}
