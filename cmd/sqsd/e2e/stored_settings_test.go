package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

// wantNoStart starts a server that must fail, and returns what it says.
func wantNoStart(t *testing.T, part string, args ...string) string {
	t.Helper()
	code, said := try(t, onAnyPort(args)...)
	if code != exitUsage || !strings.Contains(said, part) {
		t.Fatalf("sqsd %v exits with %d, want an error with %q: %s", args, code, part, said)
	}
	return said
}

func TestAuthenticationStaysOnUntilItIsTurnedOff(t *testing.T) {
	dir := shortDir(t)
	start(t, "--data-dir", dir, "--shards", "1", "--access", "enforce").stop(t)

	p := start(t, "--data-dir", dir)
	p.call(t, "Query", "SendMessage", wiretest.Calls["SendMessage"]).wantError(t, wire.AccessDenied)
	wantParts(t, p.stdout.String(), "start with --access off")
	p.stop(t)

	start(t, "--data-dir", dir, "--access", "off").stop(t)
	createQueue(t, start(t, "--data-dir", dir).client(), "open")
}

func TestQueueFileUsesTheStoredAccountAndRegion(t *testing.T) {
	dir := shortDir(t)
	start(t, "--data-dir", dir, "--shards", "1", "--account", "111111111111", "--region", "eu-west-1").stop(t)

	file := privateFile(t, "[{name: jobs}, {topic: news, subscriptions: [{queue: jobs}]}]")
	p := start(t, "--data-dir", dir, "--queues", file)
	p.waitReady(t)
	wantParts(t, p.stdout.String(), "--region eu-west-1")
	p.wantQueueOutput(t, []string{":111111111111:news"}, "show", "jobs", "--output", "json")
}

func TestDenyOutlastsAChangeOfAccount(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "1", "--access", "enforce")
	root, shop := p.addUser(t, "root", "admin"), p.addUser(t, "shop", "operator")
	deny := `{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/shop"},"Action":"sqs:*","Resource":"` + queueARN("q") + `"}`
	must(t, setPolicy(t, p.by(root), createQueue(t, p.by(root), "q"), deny))

	for _, flags := range [][]string{{"--account", "111111111111"}, nil} {
		p.stop(t)
		p = start(t, append(flags, "--data-dir", p.dir)...)
		send(t, p.by(shop), createQueue(t, p.by(shop), "other"), "a")
		_, err := p.by(shop).SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("q"), MessageBody: new("a")})
		wantParts(t, fmt.Sprint(err), "explicit deny")
	}
	p.wantOutput(t, "doctor", exitFailed, "has a former account or region")
}

func TestStoredAuthenticationNeedsPeerSecurity(t *testing.T) {
	m := newMembership(t, 1)
	p := start(t, m.BootstrapArgs(1, 1, "--shards", "1", "--access", "enforce")...)
	p.waitReady(t)
	p.stop(t)
	wantNoStart(t, "--insecure-peers", m.Args(1, "--peer-address", m.Peers[0])...)
}

var forgetAdvice = regexp.MustCompile(`--forget-encryption-keys [0-9a-f,]+`)

func TestServerWithLostKeysStartsAsItsErrorAdvises(t *testing.T) {
	p, _, id := startEncrypting(t, newEncryptionKey()+newEncryptionKey())
	p.stop(t)
	_, ids, _ := strings.Cut(forgetAdvice.FindString(wantNoStart(t, id, "--data-dir", p.dir)), " ")

	book := openRunbook(t, "operate/encryption.md").replacing(t, "1f0c6a52d9e4b773,8b21e07c55aa3d10", ids)
	flags := strings.Fields(book.quote(t, "Missing keys", "sqsd --forget"))[1:]
	start(t, append(flags, "--data-dir", p.dir)...).wantMissingKey(t, id)
}

// The previous release is killed, so that its settings may be only in the log.
func TestUpgradeWithoutFlagsKeepsTheProtectionOfASingleNode(t *testing.T) {
	r := previousRelease(t)
	dir, keys := shortDir(t), privateFile(t, newEncryptionKey())
	old := startProgram(t, r.program, "--data-dir", dir, "--shards", "2", "--account", "111111111111", "--encryption-keys", keys)
	send(t, old.client(), createQueue(t, old.client(), "jobs"), "a")
	old.users(t, "user add shop")
	old.users(t, "key create shop")
	must(t, old.Kill())

	wantNoStart(t, "--access off", "--data-dir", dir, "--encryption-keys", keys)
	wantNoStart(t, "--forget-encryption-keys", "--data-dir", dir, "--access", "off")
	p := startProgram(t, os.Args[0], "--data-dir", dir, "--access", "off", "--encryption-keys", keys)
	wantParts(t, *createQueue(t, p.client(), "jobs"), "/111111111111/")
}
