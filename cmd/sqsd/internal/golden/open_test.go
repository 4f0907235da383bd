package golden

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/config"
	"sqsd/cmd/sqsd/internal/logbuffer"
	"sqsd/cmd/sqsd/internal/server"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/jepsen/harness"
	"sqsd/node/codec"
)

const newestFormat = int(codec.NewestFormat)

func TestEveryReleaseHasASet(t *testing.T) {
	for _, r := range harness.Releases {
		if _, err := os.Stat(setFile(r)); err != nil {
			t.Errorf("%v: run go test ./cmd/sqsd/internal/golden -run TestWriteSet -write %s", err, r.Version)
		}
	}
}

func TestKilledNodeOpensWhole(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r harness.Release) {
		s := open(t, unpack(t, r, singlePart), 1)
		s.checkLedger()
		awaitFormat(t, s.addresses, initialShards, newestFormat)
	})
}

func TestKilledClusterOpensWhole(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r harness.Release) {
		s := open(t, unpack(t, r, clusterPart), 1, 2, 3)
		awaitFormat(t, s.addresses, s.awaitSplit(r), newestFormat)
		s.checkLedger()
	})
}

// Only node 2 has the last entries, and its quorum is the node that lags.
func TestKilledClusterOpensWholeWithAMemberLost(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r harness.Release) {
		s := open(t, unpack(t, r, clusterPart), 2, 3)
		s.checkLedger()
		awaitFormat(t, s.addresses, s.awaitSplit(r), int(codec.ServedFormat)) // the newest format waits for all nodes
	})
}

func TestBackupFileImportsWhole(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r harness.Release) {
		dir := unpack(t, r, backupPart)
		restore(t, r, dir, filepath.Join(dir, backupFile)).checkLedger()
	})
}

func TestIncrementalBackupImportsWhole(t *testing.T) {
	eachRelease(t, repositoryFormat, func(t *testing.T, r harness.Release) {
		dir := unpack(t, r, backupPart)
		points, err := filepath.Glob(filepath.Join(dir, repository, "*.point"))
		must(t, err)

		s := restore(t, r, dir, slices.Max(points))
		s.checkLedger()
		s.run("backups", "verify", filepath.Join(dir, repository))
	})
}

// eachRelease runs a test for each release that writes at least a format. The runs mostly wait, so they overlap beyond -parallel.
func eachRelease(t *testing.T, format int, test func(*testing.T, harness.Release)) {
	if testing.Short() {
		t.Skip("starts servers")
	}
	t.Parallel()

	var running sync.WaitGroup
	for _, r := range harness.Releases {
		if r.Format >= format {
			running.Go(func() { t.Run(r.Version, func(t *testing.T) { test(t, r) }) })
		}
	}
	running.Wait()
}

// restore imports users and a backup into a new server. It removes from the ledger what a backup omits.
func restore(t *testing.T, r harness.Release, dir, backup string) *servers {
	s := open(t, dir, 1)
	awaitFormat(t, s.addresses, initialShards, newestFormat)
	s.admin("user", "import", filepath.Join(dir, usersFile))
	s.admin("import", backup)

	for _, q := range s.Queues {
		maps.DeleteFunc(q.Attributes, func(name, _ string) bool { return strings.HasSuffix(name, "Timestamp") })
		for _, m := range q.Messages {
			m.Handle, m.Sequence = "", ""
			if r.Format < queueDeduplicationFormat {
				m.DeduplicationID = ""
			}
		}
	}
	if r.Format < topicDeduplicationFormat {
		s.Published = nil
	}
	return s
}

// servers are nodes of this tree that run in the test's process. The client calls the last one.
type servers struct {
	client
	layout    *harness.Cluster
	addresses []string // the admin endpoints of the nodes that run
	dataDir   string   // of the client's node
}

// open starts nodes on a part of a set, a few seconds after the time of its ledger. It returns when they are ready.
func open(t *testing.T, dir string, nodes ...int) *servers {
	l := readLedger(t, dir)
	layout, err := harness.NewCluster(dir, max(1, len(l.Peers)))
	must(t, err)
	layout.Proxies = l.Peers

	last := slices.Max(nodes) - 1
	s := &servers{layout: layout, dataDir: layout.Dirs[last]}
	s.client = client{l, t, "http://" + layout.Clients[last], signer{offset: time.Until(l.Time) + 5*time.Second}}

	s.addresses, err = harness.FreeAddresses(len(nodes))
	must(t, err)

	var serving sync.WaitGroup
	allRun, exited := context.WithCancel(t.Context())
	defer exited()
	for i, n := range nodes {
		settings := s.configure(dir, n, s.addresses[i])
		serving.Go(func() {
			defer exited()
			serve(t, settings)
		})
	}
	t.Cleanup(serving.Wait)

	for _, address := range s.addresses {
		must(t, harness.WaitReady(allRun, http.DefaultClient, "http://"+address))
	}
	return s
}

func (s *servers) configure(dir string, n int, adminAddress string) *config.Settings {
	settings := config.New()
	must(s.t, settings.Flags.Parse(nodeArgs(s.layout, n, "--shards", fmt.Sprint(initialShards), "--admin-listen", adminAddress,
		"--credentials", filepath.Join(dir, credentialsFile), "--encryption-keys", filepath.Join(dir, keysFile))))
	must(s.t, settings.Complete())

	settings.Runtime.Offset = s.signer.offset
	// The stored ports may be in use, so the nodes listen at others.
	settings.ConnectPeer = func(ctx context.Context, network, address string) (net.Conn, error) {
		i := slices.Index(s.Peers, address)
		if i < 0 {
			return nil, fmt.Errorf("%s is none of the peers %v", address, s.Peers)
		}
		return new(net.Dialer).DialContext(ctx, network, s.layout.Peers[i])
	}
	return settings
}

// alarm matches the log lines that report harm to data.
var alarm = regexp.MustCompile(`level=ERROR|diverge|replicas differ|corrupt`)

// serve runs a node until the test ends, and then checks its log and its directory.
func serve(t *testing.T, settings *config.Settings) {
	file, err := os.Create(settings.DataDir + ".log")
	if err != nil {
		t.Error(err)
		return
	}
	defer file.Close()

	logs := logbuffer.New(file, settings.Logger)
	running, err := server.Start(t.Context(), settings.Config, logs)
	if err == nil {
		err = running.Serve(t.Context())
	}
	logs.Flush()

	text, readErr := os.ReadFile(file.Name())
	_, checkErr := command("check", settings.DataDir)
	if err := errors.Join(err, readErr, checkErr); err != nil || alarm.Match(text) || t.Failed() {
		t.Errorf("%s ended with the error %v, and logged:\n%s", filepath.Base(settings.DataDir), err, text)
	}
}

// command runs a command of this tree, and returns its output.
func command(args ...string) (string, error) {
	var stdout, stderr strings.Builder
	if code := cli.Run(context.Background(), args, &stdout, &stderr); code != 0 {
		return "", fmt.Errorf("sqsd %v exited with %d: %s%s", args, code, &stdout, &stderr)
	}
	return stdout.String(), nil
}

func (s *servers) run(args ...string) string {
	s.t.Helper()
	out, err := command(args...)
	must(s.t, err)
	return out
}

// admin runs a command at the client's node.
func (s *servers) admin(args ...string) string {
	s.t.Helper()
	return s.run(append(args, "--data-dir", s.dataDir)...)
}

// awaitSplit waits for the end of the split, if the release has begun one. It returns the number of shards.
func (s *servers) awaitSplit(r harness.Release) int {
	if r.Format < splitsFormat {
		return initialShards
	}
	await(s.t, func() error {
		var status admin.Status
		text, err := harness.Get(http.DefaultClient, "http://"+s.addresses[0]+"/status")
		must(s.t, err)
		must(s.t, json.Unmarshal(text, &status))
		if status.Shards != initialShards+1 || status.Splitting || status.ToMove > 0 {
			return fmt.Errorf("the split has not ended: %d shards, %d queues to move", status.Shards, status.ToMove)
		}
		return nil
	})
	return initialShards + 1
}
