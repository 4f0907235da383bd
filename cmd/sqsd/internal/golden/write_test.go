package golden

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/go-json-experiment/json"

	"sqsd/jepsen/harness"
)

var (
	versionToWrite = flag.String("write", "", "`version` of the release whose set TestWriteSet writes")
	releaseBinary  = flag.String("binary", "", "absolute `path` of that release's sqsd (default: build it)")
)

// The formats of the first releases that have a feature.
const (
	splitsFormat             = 3
	topicsFormat             = 4
	encryptionFlagFormat     = 4 // before it, --encryption-keys was --seal-keys
	queueDeduplicationFormat = 4 // in backups
	topicDeduplicationFormat = 5 // in backups
	formatMetricFormat       = 5
	repositoryFormat         = 6
	backoffFormat            = 6
	deliveryLimitsFormat     = 7
	longDelaysFormat         = 8
	rolesFormat              = 8 // and quotas
	fairShareFormat          = 9
)

const initialShards = 2

func TestWriteSet(t *testing.T) {
	if *versionToWrite == "" {
		t.Skip("needs -write VERSION")
	}
	i := slices.IndexFunc(harness.Releases, func(r harness.Release) bool { return r.Version == *versionToWrite })
	if i < 0 {
		t.Fatalf("harness.Releases has no version %s", *versionToWrite)
	}
	release, binary := harness.Releases[i], *releaseBinary
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "sqsd")
		must(t, release.Build(filepath.Dir(binary), "sqsd"))
	}

	set := shortDir(t)
	single := newWriter(t, release, binary, filepath.Join(set, singlePart), 1)
	single.fill()
	single.backUp(filepath.Join(set, backupPart))
	single.killDuringMove()

	cluster := newWriter(t, release, binary, filepath.Join(set, clusterPart), 3)
	cluster.fill()
	cluster.startSplit()
	must(t, cluster.nodes[2].Kill()) // it will have to catch up on entries of the release's format
	cluster.work("c")
	cluster.killDuringMove()

	pack(t, set, setFile(release))
}

// writer runs the nodes of a release. Their paths are relative to dir, so that no file records where that was.
type writer struct {
	client
	format      int
	binary, dir string
	layout      *harness.Cluster
	nodes       []*harness.Process
	admin       []string // the addresses of the admin endpoints
}

func newWriter(t *testing.T, release harness.Release, binary, dir string, size int) *writer {
	layout, err := harness.NewCluster("", size)
	must(t, err)
	w := &writer{format: release.Format, binary: binary, dir: dir, layout: layout}
	w.client = client{ledger: &ledger{Queues: map[string]*queue{}}, t: t, endpoint: "http://" + layout.Clients[0]}
	if size > 1 {
		w.Peers = layout.Peers
	}
	w.admin, err = harness.FreeAddresses(size)
	must(t, err)

	for range size {
		node := harness.NewProcess(binary, nil, filepath.Join(t.TempDir(), "log"))
		node.Configure = func(cmd *exec.Cmd) { cmd.Dir = dir }
		t.Cleanup(func() { must(t, errors.Join(node.Err(), node.Kill())) })
		w.nodes = append(w.nodes, node)
	}
	return w
}

// fill leaves data of two kinds. What precedes a graceful restart is in the state store, unencrypted. What follows is only in the log.
func (w *writer) fill() {
	profile := key{AccessKeyId: "AKIAPROFILE", SecretAccessKey: rand.Text()}
	writeFile(w.t, filepath.Join(w.dir, credentialsFile),
		fmt.Appendf(nil, "[profile]\naws_access_key_id = %s\naws_secret_access_key = %s\n", profile.AccessKeyId, profile.SecretAccessKey))
	writeFile(w.t, filepath.Join(w.dir, keysFile), []byte(encryptionKey()+encryptionKey()))

	w.start()
	w.Keys = []key{w.addUser("root", "admin"), profile}
	w.createQueues()
	w.createTopics()
	w.work("a")
	for _, node := range w.nodes {
		_, err := node.Stop(syscall.SIGTERM)
		must(w.t, err)
	}

	if w.format >= encryptionFlagFormat {
		w.start("--encryption-keys", keysFile)
	} else {
		w.start("--seal-keys", keysFile)
	}
	w.addAccess()
	w.work("b")
}

func encryptionKey() string {
	return base64.StdEncoding.EncodeToString([]byte((rand.Text() + rand.Text())[:32])) + "\n"
}

func (w *writer) start(more ...string) {
	more = append(more, "--shards", fmt.Sprint(initialShards), "--credentials", credentialsFile)
	if w.format >= splitsFormat {
		more = append(more, "--move-rate", "1MiB")
	}
	for i, node := range w.nodes {
		node.SetCommand(w.binary, nodeArgs(w.layout, i+1, append(more, "--admin-listen", w.admin[i])...))
		must(w.t, node.Start())
	}
	for _, address := range w.layout.Clients {
		must(w.t, harness.WaitReady(w.t.Context(), http.DefaultClient, "http://"+address))
	}

	// A new shard starts in format 1, and upgrades a moment after it has begun to serve.
	if w.format >= formatMetricFormat {
		awaitFormat(w.t, w.admin, initialShards, w.format)
	}
}

// nodeArgs returns the arguments of node n of a cluster, or of a single-node server.
func nodeArgs(layout *harness.Cluster, n int, more ...string) []string {
	if size := len(layout.Dirs); size > 1 {
		return layout.BootstrapArgs(n, size, more...)
	}
	return layout.Args(n, more...)
}

// command prepares an admin command of the release for node 1.
func (w *writer) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), w.binary, append(args, "--data-dir", w.layout.Dirs[0])...)
	cmd.Dir = w.dir
	return cmd
}

func (w *writer) run(args ...string) []byte {
	var stderr strings.Builder
	cmd := w.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		w.t.Fatalf("sqsd %v: %v: %s", args, err, &stderr)
	}
	return out
}

// backUp writes the backups of a set. The second point of the repository holds only changes.
func (w *writer) backUp(dir string) {
	for _, name := range []string{keysFile, credentialsFile} {
		content, err := os.ReadFile(filepath.Join(w.dir, name))
		must(w.t, err)
		writeFile(w.t, filepath.Join(dir, name), content)
	}

	if w.format >= repositoryFormat {
		must(w.t, os.Mkdir(filepath.Join(dir, repository), 0o700))
		w.run("backup", "--incremental", filepath.Join(dir, repository))
		w.work("c")
		w.run("backup", "--incremental", filepath.Join(dir, repository))
	}
	w.run("backup", filepath.Join(dir, backupFile))
	w.run("user", "export", filepath.Join(dir, usersFile))
	w.write(w.t, dir)
}

// startSplit adds a shard. The large queue takes seconds to move there.
func (w *writer) startSplit() {
	if w.format < splitsFormat {
		return
	}
	cmd := w.command("shards", fmt.Sprint(initialShards+1))
	must(w.t, cmd.Start())
	await(w.t, w.checkSplitting)
	must(w.t, cmd.Process.Kill()) // it only reports progress
	_ = cmd.Wait()
}

func (w *writer) checkSplitting() error {
	var status struct {
		Shards int `json:"shards"`
		ToMove int `json:"queuesToMove"`
	}
	text, err := harness.Get(http.DefaultClient, "http://"+w.admin[0]+"/status")
	must(w.t, err)
	must(w.t, json.Unmarshal(text, &status))
	if status.Shards == initialShards || status.ToMove == 0 {
		return fmt.Errorf("no split is in progress: %+v", status)
	}
	return nil
}

// killDuringMove kills all nodes while a move task is running, and writes the ledger.
func (w *writer) killDuringMove() {
	source, destination := w.Queues["parked"], w.Queues["retried"]
	_, err := w.sqs().StartMessageMoveTask(w.t.Context(), &sqs.StartMessageMoveTaskInput{
		SourceArn: new(queueARN + "parked"), DestinationArn: new(queueARN + "retried"), MaxNumberOfMessagesPerSecond: new(int32(2)),
	})
	must(w.t, err)
	for _, m := range source.where(isVisible) {
		m.Gone = true
		destination.add(message{Body: m.Body, Kind: m.Kind})
	}

	await(w.t, func() error {
		out, err := w.sqs().ListMessageMoveTasks(w.t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: new(queueARN + "parked")})
		must(w.t, err)
		if task := out.Results[0]; *task.Status != "RUNNING" || task.ApproximateNumberOfMessagesMoved == 0 {
			return fmt.Errorf("the move task is %s, and has moved %d messages", *task.Status, task.ApproximateNumberOfMessagesMoved)
		}
		return nil
	})
	if len(w.nodes) > 1 && w.format >= splitsFormat {
		must(w.t, w.checkSplitting())
	}

	for _, node := range w.nodes {
		must(w.t, node.Kill())
	}
	w.write(w.t, w.dir)
}
