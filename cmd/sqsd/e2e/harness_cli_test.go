package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/server/admin"
)

// runCLI runs a command of this version, and returns its combined output and exit code.
func runCLI(t *testing.T, args ...string) (printed string, code int) {
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	out := newOutput()
	code = cli.Run(ctx, args, out, out)
	return out.String(), code
}

// runShards runs "sqsd shards" at a node.
func runShards(t *testing.T, dir string, words ...string) (code int, printed string) {
	printed, code = runCLI(t, append([]string{"shards", "--data-dir", dir}, words...)...)
	return code, printed
}

// try runs sqsd with arguments that it should reject, and returns its exit code and standard error.
func try(t *testing.T, args ...string) (code int, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	out := newOutput()
	return cli.Run(ctx, args, io.Discard, out), out.String()
}

// runCurrent is the commandRunner for this version.
func runCurrent(t *testing.T, words ...string) string {
	t.Helper()
	printed, code := runCLI(t, words...)
	if code != exitOK {
		t.Fatalf("sqsd %s: exit code %d: %s", strings.Join(words, " "), code, printed)
	}
	return printed
}

func (p *process) tryUsers(t *testing.T, words string) (printed string, code int) {
	t.Helper()
	return runCLI(t, append(strings.Fields(words), "--data-dir", p.dir)...)
}

// users runs "sqsd user" or "sqsd key" against a node, and returns the output. The command must succeed.
func (p *process) users(t *testing.T, words string) string {
	t.Helper()
	printed, code := p.tryUsers(t, words)
	if code != exitOK {
		t.Fatalf("sqsd %s: exit code %d: %s", words, code, printed)
	}
	return printed
}

// wantOutput runs an admin command at a node, and checks its exit code and parts of its output, which it returns.
func (p *process) wantOutput(t *testing.T, words string, wantCode int, parts ...string) string {
	t.Helper()
	printed, code := p.tryUsers(t, words)
	if missing := slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(printed, part) }); missing || code != wantCode {
		t.Fatalf("sqsd %s: want exit code %d and %q, got %d and:\n%s", words, wantCode, parts, code, printed)
	}
	return printed
}

// wantHealthy requires that doctor finds nothing but a slow disk, which a busy test machine can really have.
func (p *process) wantHealthy(t *testing.T) {
	t.Helper()
	printed, code := p.tryUsers(t, "doctor")
	lines := strings.Split(strings.TrimSpace(printed), "\n")
	if onlySlowDisk := len(lines) == 2 && strings.HasPrefix(lines[0], "a slow disk"); code != exitOK && !onlySlowDisk {
		t.Fatalf("sqsd doctor: exit code %d:\n%s", code, printed)
	}
}

// queueCommand runs "sqsd queue" against a server and returns what it prints and its exit code.
func (p *process) queueCommand(t *testing.T, words ...string) (printed string, code int) {
	t.Helper()
	t.Setenv("AWS_ENDPOINT_URL_SQS", p.endpoint)
	return runCLI(t, append([]string{"queue", "--admin", p.admin(t).endpoint}, words...)...)
}

func (p *process) wantQueueOutput(t *testing.T, parts []string, words ...string) {
	t.Helper()
	printed, code := p.queueCommand(t, words...)
	if code != exitOK {
		t.Errorf("sqsd queue %s: exit code %d\n%s", strings.Join(words, " "), code, printed)
	}
	for _, part := range parts {
		if !strings.Contains(printed, part) {
			t.Errorf("sqsd queue %s: want %q in\n%s", strings.Join(words, " "), part, printed)
		}
	}
}

// archiveCommand runs a command that uses a node's admin endpoint.
func (p *process) archiveCommand(t *testing.T, command, file string, flags ...string) (printed string, code int) {
	t.Helper()
	return runCLI(t, append([]string{command, "--admin", p.admin(t).endpoint, file}, flags...)...)
}

// wantImport imports a file, and checks the numbers of added and skipped messages.
func (p *process) wantImport(t *testing.T, file string, queues, added, skipped int, flags ...string) {
	t.Helper()
	want := fmt.Sprintf("restored %s and %s from %s\n", english.Plural(queues, "queue", ""), english.Plural(added, "new message", ""), file)
	if skipped > 0 {
		want += english.Plural(skipped, "message", "") + english.PluralWord(skipped, " was", " were") + " skipped"
	}
	printed, code := p.archiveCommand(t, "import", file, flags...)
	if code != exitOK || !strings.Contains(printed, want) || strings.Contains(printed, "skipped") != (skipped > 0) {
		t.Errorf("sqsd import %v: exit code %d, want %q in\n%s", flags, code, want, printed)
	}
}

// runClient runs a command that is a client of the SQS endpoint, and returns its output.
func (p *process) runClient(t *testing.T, wantCode int, args ...string) string {
	t.Helper()
	printed, code := runCLI(t, append(args, "--endpoint", p.endpoint)...)
	if code != wantCode {
		t.Fatalf("sqsd %v: exit code %d: %s", args, code, printed)
	}
	return printed
}

// shardList runs "sqsd shards" with flags that list shards.
func (p *process) shardList(t *testing.T, flags ...string) (shards []admin.ShardStatus) {
	t.Helper()
	out := runCurrent(t, append([]string{"shards", "--admin", p.admin(t).endpoint, "-o", "json"}, flags...)...)
	must(t, json.Unmarshal([]byte(out), &shards))
	return shards
}

// recoveryPlan waits until the lost nodes have been down long enough for a recovery, and returns its plan.
func (p *process) recoveryPlan(t *testing.T) (plan admin.RecoveryPlan) {
	t.Helper()
	var out, stderr strings.Builder
	defer func() {
		if t.Failed() {
			t.Logf("sqsd recover: %s%s", &out, &stderr)
		}
	}()
	eventually(t, func() bool {
		out.Reset()
		stderr.Reset()
		return cli.Run(t.Context(), []string{"recover", "-o", "json", "--data-dir", p.dir}, &out, &stderr) == exitUnhealthy
	})
	must(t, json.Unmarshal([]byte(out.String()), &plan))
	return plan
}

// makeKey runs a command that creates an access key.
func (p *process) makeKey(t *testing.T, words string) (k pair) {
	t.Helper()
	must(t, json.Unmarshal([]byte(p.users(t, words+" --output json")), &k))
	return k
}

// useKey makes the commands of a test sign their requests with a key.
func useKey(t *testing.T, k pair) {
	t.Setenv("AWS_ACCESS_KEY_ID", k.AccessKeyId)
	t.Setenv("AWS_SECRET_ACCESS_KEY", k.SecretAccessKey)
}

// addUser adds a user with some policies, and returns its key.
func (p *process) addUser(t *testing.T, name, policies string) pair {
	t.Helper()
	p.users(t, "user add "+name)
	p.users(t, "user policy "+name+" "+policies)
	return p.makeKey(t, "key create "+name)
}

func wantParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			t.Errorf("%q is missing from\n%s", part, text)
		}
	}
}
