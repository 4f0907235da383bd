package queuecmd

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
)

const tenSeconds = "initial=10s factor=2 max=15m jitter=0.2"

// say runs a command against the server alone, and returns its exit code and all output.
func (s *fileServer) say(args ...string) (int, string) {
	var out strings.Builder
	code := Run(s.ctx, append(args, "--admin", s.Endpoint), &out, &out)
	return code, strings.Join(strings.Fields(out.String()), " ")
}

// wantSaid checks a command's success and a part of its output, which must be absent if it starts with "!". FILE in the command
// stands for the queue file, whose path may have spaces.
func (s *fileServer) wantSaid(t *testing.T, succeeds bool, command, part string) {
	t.Helper()
	part, isAbsent := strings.CutPrefix(part, "!")
	args := strings.Fields(command)
	if i := slices.Index(args, "FILE"); i >= 0 {
		args[i] = s.file
	}
	if code, said := s.say(args...); (code == 0) != succeeds || strings.Contains(said, part) == isAbsent {
		t.Errorf("sqsd %s: exit code %d, expected %q (absent: %v) in: %s", command, code, part, isAbsent, said)
	}
}

func TestEmptySettingIsRejected(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --max-bytes=1kB", "!Warning")
	s.wantSaid(t, false, "queue set jobs --max-bytes=", "is empty")
	s.wantSaid(t, false, "queue set jobs --tag sqsd:max-bytes=", "--untag sqsd:max-bytes")
}

func TestMisspelledTagsAreRejected(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --tag team=a --tag sqsd:max-bytes=1GiB", "!no effect")
	s.wantSaid(t, false, "queue set jobs --tag SQSD:Retry-Backoff=10s", "sqsd:retry-backoff")
}

func TestCommandsShowAPauseUntilItIsResumed(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs", "jobs")
	s.wantSaid(t, true, "queue pause jobs", "jobs is paused until resumed")
	views := map[string]string{
		"queue list": "- paused until resumed", "queue list -o json": `"paused": true`, "queue show jobs": "sqsd:paused true",
		"status": "jobs: paused until resumed", "status -o json": `"pausedQueues"`, "doctor": "notice: a queue is paused",
	}
	for command, part := range views {
		s.wantSaid(t, true, command, part)
	}
	s.wantSaid(t, true, "queue resume jobs", "jobs delivers messages")
	for command, part := range views {
		s.wantSaid(t, true, command, "!"+part)
	}
}

func TestCommandsShowTheBackoffUntilItIsOff(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --retry-backoff 10s", "!Warning")
	views := map[string]string{
		"queue list": tenSeconds, "queue list -o json": tenSeconds, "queue show jobs": tenSeconds, "status": "1 with retry backoff",
	}
	for command, part := range views {
		s.wantSaid(t, true, command, part)
	}
	s.wantSaid(t, true, "queue set jobs --retry-backoff off", "!Warning")
	for command, part := range views {
		s.wantSaid(t, true, command, "!"+part)
	}
}

func TestPausingWarnsOnlyIfMessagesCanExpire(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --set MessageRetentionPeriod=1h", "jobs")
	s.wantSaid(t, true, "queue pause jobs", "!Warning")
	s.wantSaid(t, true, "queue pause jobs --for 2h", "1h0m0s after they were sent")
	s.wantSaid(t, true, "queue send jobs m", "-")
	succeeded(http.Post(s.Endpoint+"/_sqsd/advance?seconds=1200", "", nil)).Body.Close()
	s.wantSaid(t, true, "queue pause jobs --for 30m", "!Warning")
	s.wantSaid(t, true, "queue pause jobs --for 50m", "messages expire during a pause, the oldest at")
	s.wantSaid(t, false, "doctor", "will expire during the pause")
	s.wantSaid(t, true, "queue pause jobs", "messages expire during a pause, the oldest at")
}

func TestInvalidPausesAndSchedulesAreRejected(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, false, "queue pause jobs", "does not exist")
	s.wantSaid(t, false, "queue pause jobs --for 0s", "from 1ms to 365d")
	s.wantSaid(t, false, "queue create jobs --retry-backoff 13h", "from 1ms to 12h")
	for content, want := range map[string]string{
		"- {name: jobs, tags: {'sqsd:retry-backoff': soon}}": "neither a duration nor off",
		"- {name: jobs, attributes: {'sqsd:paused': true}}":  "Only SetQueueAttributes can pause",
	} {
		succeeded(0, os.WriteFile(s.file, []byte(content), 0o600))
		s.wantSaid(t, false, "queue apply --dry-run FILE", want)
	}
}

func TestExportOmitsPauseAndApplyPreservesIt(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --retry-backoff 10s", "jobs")
	s.wantSaid(t, true, "queue pause jobs", "paused")
	const list = "- name: jobs\n  tags:\n    sqsd:retry-backoff: 10s\n"
	if got, warnings := s.run(t, "export", "--admin", s.Endpoint); got+warnings != list {
		t.Errorf("exported %q with %q", got, warnings)
	}
	if got, warnings := s.apply(t, list, "--admin", s.Endpoint); got+warnings != "" {
		t.Errorf("applying the export said %q and %q", got, warnings)
	}
	s.apply(t, "- {name: jobs, attributes: {DelaySeconds: 5}}", "--admin", s.Endpoint)
	s.wantSaid(t, true, "queue list", "paused until resumed")
}

// rejectAttribute puts a proxy before the server, which then does not know an attribute.
func (s *fileServer) rejectAttribute(t *testing.T, name string) {
	proxy := httputil.NewSingleHostReverseProxy(succeeded(url.Parse(s.Endpoint)))
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := succeeded(io.ReadAll(r.Body))
		r.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(name), bytes.Repeat([]byte("x"), len(name)))))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	s.Endpoint = front.URL
	for _, name := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SQS", "AWS_ENDPOINT_URL_SNS"} {
		t.Setenv(name, front.URL)
	}
}

func TestCommandsWorkWithAServerThatLacksTheExtensions(t *testing.T) {
	s := startFileServer(t)
	s.rejectAttribute(t, wire.AttrPaused)
	succeeded(0, os.WriteFile(s.file, []byte("- {name: jobs, tags: {'sqsd:retry-backoff': 10s}}"), 0o600))
	s.wantSaid(t, true, "queue apply FILE", "it has no effect")
	s.wantSaid(t, true, "queue apply FILE", "!the file specifies")
	s.wantSaid(t, true, "queue list", "jobs 0 0 0")
	s.wantSaid(t, true, "queue show jobs", "VisibilityTimeout 30")
	s.wantSaid(t, false, "queue pause jobs", "cannot pause queues: it is not sqsd")
	s.wantSaid(t, false, "queue retry jobs", "cannot retry messages in backoff: it is not sqsd")
	s.wantSaid(t, false, "queue set jobs --retry-backoff 5s", "cannot apply it: it is not sqsd")
}

func TestSettingThatIsTooNewForTheServerFails(t *testing.T) {
	s := startFileServer(t)
	s.rejectAttribute(t, wire.KeepDeletedTag)
	succeeded(0, os.WriteFile(s.file, []byte("- {name: jobs, tags: {'sqsd:keep-deleted': 1h}}"), 0o600))
	s.wantSaid(t, false, "queue apply FILE", "runs an older release: upgrade all nodes")
	s.wantSaid(t, false, "queue set jobs --keep-deleted 1h", "runs an older release: upgrade all nodes")
	s.wantSaid(t, true, "queue set jobs --retry-backoff 5s", "!no effect")
}

func TestUnsupportedPauseChangesNothing(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs", "jobs")
	direct := s.Endpoint
	s.rejectAttribute(t, wire.FairShareTag)
	s.wantSaid(t, false, "queue pause jobs", "cannot pause queues")
	s.wantSaid(t, true, "queue list --endpoint "+direct, "!paused")
}
