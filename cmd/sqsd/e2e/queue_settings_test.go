package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/node/topology"
	"sqsd/wire"
)

// runQueue runs a subcommand of sqsd queue, with access to the admin socket.
func (p *process) runQueue(t *testing.T, wantCode int, args ...string) string {
	t.Helper()
	return p.runClient(t, wantCode, append([]string{"queue", "--data-dir", p.dir}, args...)...)
}

// queueFor names the queue that has only the given setting. A split into two shards moves it.
func queueFor(s wire.QueueSetting) string {
	suffix := ""
	if s.FIFOOnly {
		suffix = ".fifo"
	}

	name := s.Flag() + suffix
	for i := 0; topology.ShardOf(name, 2) == 0; i++ {
		name = fmt.Sprint(s.Flag(), i, suffix)
	}
	return name
}

// wantSetting checks that the setting's example is in effect, or else its default.
func (p *process) wantSetting(t *testing.T, s wire.QueueSetting, isOn bool, after string) {
	t.Helper()
	p.wantSettingOf(t, queueFor(s), s, isOn, after)
}

func (p *process) wantSettingOf(t *testing.T, name string, s wire.QueueSetting, isOn bool, after string) {
	t.Helper()
	want := ""
	if isOn {
		want, _ = s.Parse(name, s.Example)
	}
	listed, err := p.client().ListQueueTags(t.Context(), &sqs.ListQueueTagsInput{QueueUrl: &name})
	must(t, err)
	attribute, tag := attributesOf(t, p.client(), name, types.QueueAttributeName(s.Name))[s.Name], listed.Tags[s.Name]
	if got := s.InEffect(attribute, tag); got != want {
		t.Errorf("after %s, %s is %q with the tag %q, want %q", after, s.Name, got, tag, want)
	}
}

func (p *process) wantAllSettings(t *testing.T, after string) {
	t.Helper()
	for s := range wire.QueueSettings() {
		p.wantSetting(t, s, true, after)
	}
}

func TestEveryQueueSettingSurvives(t *testing.T) {
	skipIfShort(t)
	args := []string{"--data-dir", shortDir(t), "--shards", "1", "--listen", freeAddresses(t, 1)[0]}
	dir, backup, file := args[1], filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "queues.yaml")
	c := startChild(t, args...)
	for s := range wire.QueueSettings() {
		c.runQueue(t, exitOK, "create", queueFor(s), "--"+s.Flag(), s.Example)
		c.wantSetting(t, s, true, "its flag")
		c.runQueue(t, exitOK, "set", queueFor(s), "--untag", s.Name)
		c.wantSetting(t, s, false, "untagging")
		c.runQueue(t, exitOK, "set", queueFor(s), "--tag", s.Name+"="+s.Example)
		c.wantSetting(t, s, true, "tagging")
		c.waitLog(t, fmt.Sprintf(`action=TagQueue queue=%s changes="[%s=%s]"`, queueFor(s), s.Name, s.Example))
	}
	eventually(t, func() bool { // a new node takes a moment to initialize its registry
		_, code := runCLI(t, "shards", "2", "--data-dir", dir)
		return code == exitOK
	})
	c.wantAllSettings(t, "a split")
	runCurrent(t, "backup", backup, "--data-dir", dir)
	must(t, os.WriteFile(file, []byte(c.runQueue(t, exitOK, "export")), 0o600))
	wantParts(t, c.runQueue(t, exitOK, "apply", file), "No changes")

	bodies := sendLargeMessages(t, c.client(), createQueue(t, c.client(), "orders"))
	ofStandardQueue := slices.DeleteFunc(slices.Collect(wire.QueueSettings()), func(s wire.QueueSetting) bool { return s.FIFOOnly })
	for _, s := range ofStandardQueue {
		c.runQueue(t, exitOK, "set", "orders", "--"+s.Flag(), s.Example)
	}
	c.wantStop(t)
	corruptBody(t, dir, bodies)
	c = startChild(t, args...)
	c.wantAllSettings(t, "a restart")
	drainAll(t, c, "orders")
	c.waitLog(t, "queue orders: corrupt data on disk")
	c.wantAllSettings(t, "a repair")
	for _, s := range ofStandardQueue {
		c.wantSettingOf(t, "orders", s, true, "the repair of its queue")
	}

	imported := start(t, "--data-dir", shortDir(t), "--shards", "1")
	runCurrent(t, "import", backup, "--data-dir", imported.dir)
	imported.wantAllSettings(t, "an import")
	start(t, "--data-dir", shortDir(t), "--shards", "1", "--queues", file).wantAllSettings(t, "loading a queue file")
}

func TestConsoleHasAFieldForEveryQueueSetting(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	g := p.consoleClient(t)
	for s := range wire.QueueSettings() {
		p.runQueue(t, exitOK, "create", queueFor(s))
		save := func(before, now string, status int, text string) string {
			return g.sees("settings?name="+queueFor(s), url.Values{s.Name: {now}, "was-" + s.Name: {before}}, status, text)
		}
		save("", s.Example, http.StatusOK, s.Label+"</label>")
		if page := save(s.Example, "unlimited", http.StatusBadRequest, "use off"); !strings.Contains(page, `value="unlimited"`) {
			t.Errorf("the form has lost the rejected value of %s", s.Name)
		}
		p.wantSetting(t, s, true, "an invalid value")
		save(s.Example, "", http.StatusOK, "The changes were saved.")
		p.wantSetting(t, s, false, "clearing its field")
	}
}

// The previous release rejects a request for the attributes of newer settings.
func TestCLIUsesTheSettingsOfThePreviousRelease(t *testing.T) {
	old := startProgram(t, previousRelease(t).program, "--data-dir", shortDir(t), "--shards", "1")
	old.waitReady(t)
	old.wantQueueOutput(t, nil, "create", "q", "--delivery-rate", "14/s")
	old.wantQueueOutput(t, []string{"paused"}, "pause", "q")
}

func TestInvalidSettingChangesNoAttribute(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	p.wantQueueOutput(t, nil, "create", "q")
	if said, code := p.queueCommand(t, "set", "q", "VisibilityTimeout=777", "--tag", "sqsd:keep-deleted=20d"); code != exitFailed {
		t.Errorf("exit code %d: %s", code, said)
	}
	if said, _ := p.queueCommand(t, "show", "q", "-o", "json"); strings.Contains(said, `"777"`) {
		t.Errorf("the attribute has changed: %s", said)
	}
}
