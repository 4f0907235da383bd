package e2e

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/internal/system"
)

// startUsers starts three nodes with replicated users, an admin and a queue "q".
func startUsers(t *testing.T) (nodes []*process, admin pair, queue *string) {
	t.Helper()
	nodes = startCluster(t, "--access", "enforce")
	nodes[0].users(t, "user add root")
	nodes[0].users(t, "user policy root admin")
	admin = nodes[1].makeKey(t, "key create root")
	return nodes, admin, createQueue(t, nodes[2].by(admin), "q")
}

// refuses checks that a node denies SendMessage and ListQueues.
func (p *process) refuses(t *testing.T, k pair, code string) {
	t.Helper()
	_, err := p.by(k).SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("q"), MessageBody: new("a")})
	wantRefused(t, err, code)
	_, err = p.by(k).ListQueues(t.Context(), &sqs.ListQueuesInput{})
	wantRefused(t, err, code)
}

func TestKeyLastUseIsTrackedAcrossNodes(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	var nodes []*process
	begin := func(id int) *process {
		return start(t, m.BootstrapArgs(id, 3, "--shards", "1", "--access", "enforce")...)
	}
	for id := range 3 {
		nodes = append(nodes, begin(id+1))
	}
	nodes[0].waitReady(t)
	nodes[0].users(t, "user add shop")
	nodes[0].users(t, "user policy shop admin")
	used, wrong, unused := nodes[0].makeKey(t, "key create shop"), nodes[0].makeKey(t, "key create shop"),
		nodes[0].makeKey(t, "key create shop")
	_, err := nodes[2].by(used).ListQueues(t.Context(), &sqs.ListQueuesInput{})
	must(t, err)
	_, err = nodes[2].as(wrong.AccessKeyId, used.SecretAccessKey, "").ListQueues(t.Context(), &sqs.ListQueuesInput{})
	wantRefused(t, err, "SignatureDoesNotMatch")
	wants := func(when string) {
		t.Helper()
		list := nodes[0].users(t, "key list")
		for key, use := range map[pair]string{used: `\d{4}-\d\d-\d\d`, wrong: "never", unused: "never"} {
			if !regexp.MustCompile(key.AccessKeyId + ` .* ` + use + `\n`).MatchString(list) {
				t.Errorf("%s: %s must have %s in\n%s", when, key.AccessKeyId, use, list)
			}
		}
	}
	wants("after a call to another node")
	nodes[2].stop(t)
	nodes[0].stop(t)
	nodes[0] = begin(1)
	nodes[0].waitReady(t)
	wants("after a restart, while the other node is away")
	nodes[0].consoleClient(t).sees("login", url.Values{"key": {used.AccessKeyId}, "secret": {used.SecretAccessKey}}, http.StatusOK, "Log out")
}

func TestKeyIsValidOnEveryNodeFromCreationToRevocation(t *testing.T) {
	skipIfShort(t)
	m := newMembership(t, 3)
	var nodes []*process
	startAll := func() {
		nodes = m.startInProcess(t, "--access", "enforce")
	}
	startAll()
	nodes[0].users(t, "user add shop")
	nodes[1].users(t, "user policy shop operator")
	kept := nodes[2].makeKey(t, "key create shop")
	queue := createQueue(t, nodes[0].by(kept), "q")
	var revoked pair
	for round := range 6 {
		revoked = nodes[round%3].makeKey(t, "key create shop")
		for _, p := range nodes {
			send(t, p.by(revoked), queue, "a")
		}
		nodes[round%3].users(t, "key revoke "+revoked.AccessKeyId)
		for _, p := range nodes {
			p.refuses(t, revoked, "InvalidClientTokenId")
		}
	}
	for _, p := range nodes {
		p.cancel()
	}
	for _, p := range nodes {
		p.stop(t)
	}
	startAll()
	for _, p := range nodes {
		p.refuses(t, revoked, "InvalidClientTokenId")
		send(t, p.by(kept), queue, "a")
	}
	wantCounters(t, nodes[1].by(kept), queue, 21, 0)
}

func TestPermissionChangesApplyOnAllNodesAtOnce(t *testing.T) {
	skipIfShort(t)
	nodes, admin, queue := startUsers(t)
	nodes[0].users(t, "user add shop")
	k := nodes[0].makeKey(t, "key create shop")
	for i, p := range nodes {
		p.refuses(t, k, "AccessDenied") // it has no policies
		nodes[i].users(t, "user policy shop operator")
		for _, p := range nodes {
			send(t, p.by(k), queue, "a")
			_, err := p.by(k).ListQueues(t.Context(), &sqs.ListQueuesInput{})
			must(t, err)
		}
		p.users(t, "user disable shop")
		for _, p := range nodes {
			p.refuses(t, k, "InvalidClientTokenId")
		}
		p.users(t, "user enable shop")
		for _, p := range nodes {
			send(t, p.by(k), queue, "a")
		}
		p.users(t, "user policy shop")
	}
	nodes[2].users(t, "user remove shop")
	for _, p := range nodes {
		p.refuses(t, k, "InvalidClientTokenId")
	}
	wantCounters(t, nodes[1].by(admin), queue, 18, 0)
}

func TestKeyRevocationRejectsPendingLongPolls(t *testing.T) {
	skipIfShort(t)
	nodes, admin, queue := startUsers(t)
	nodes[0].users(t, "user add worker")
	nodes[0].users(t, "user policy worker consumer")
	k := nodes[0].makeKey(t, "key create worker")
	ended := make(chan error, len(nodes))
	for _, p := range nodes {
		go func() {
			_, err := p.by(k).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20})
			ended <- err
		}()
	}
	eventually(t, func() bool { // all wait at the leader
		return slices.ContainsFunc(nodes, func(p *process) bool {
			_, metrics := p.admin(t).get(t, "/metrics/queues")
			return strings.Contains(metrics, `sqsd_queue_receives_waiting{queue="q"} 3`)
		})
	})
	nodes[1].users(t, "key revoke worker")
	for range nodes {
		send(t, nodes[2].by(admin), queue, "secret")
	}
	for range nodes {
		wantRefused(t, <-ended, "InvalidClientTokenId")
	}
	wantCounters(t, nodes[1].by(admin), queue, 3, 0)
}

func TestKeyExpires(t *testing.T) {
	skipIfShort(t)
	nodes, _, queue := startUsers(t)
	nodes[0].users(t, "user add ci")
	nodes[0].users(t, "user policy ci producer")
	short, long := nodes[0].makeKey(t, "key create ci --for 3s"), nodes[0].makeKey(t, "key create ci --for 1h")
	send(t, nodes[1].by(long), queue, "a")
	_, err := nodes[1].as(long.AccessKeyId, long.SecretAccessKey, "").ListQueues(t.Context(), &sqs.ListQueuesInput{})
	wantRefused(t, err, "InvalidClientTokenId") // its session token is missing
	eventually(t, func() bool {
		_, err = nodes[2].by(short).SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: new("a")})
		return err != nil
	})
	wantRefused(t, err, "ExpiredToken")
}

func TestFileUsersAndClusterUsersCoexist(t *testing.T) {
	p, queue := startTeam(t)
	p.users(t, "user add shop")
	p.users(t, "user policy shop producer")
	k := p.makeKey(t, "key create shop")
	for _, c := range []*sqs.Client{p.by(k), p.member("producer")} {
		send(t, c, queue, "a")
		_, err := c.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: queue})
		wantRefused(t, err, "AccessDenied")
	}
	must(t, setPolicy(t, p.member("admin"), queue,
		`{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::000000000000:user/shop"},"Action":"sqs:SendMessage"}`))
	_, err := p.by(k).SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: queue, MessageBody: new("a")})
	wantRefused(t, err, "AccessDenied")
	wantCounters(t, p.member("admin"), queue, 2, 0)
}

func TestServerWithoutUsersExplainsHowToCreateTheFirstKey(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "2", "--access", "enforce")
	p.waitReady(t)
	g := p.consoleClient(t)
	g.sees("login", nil, http.StatusOK, "sqsd key create root")
	said := regexp.MustCompile(`(?m)^  sqsd (user add .+)\n  sqsd (user policy .+)\n  sqsd (key create .+)$`).
		FindStringSubmatch(p.stdout.String())
	if said == nil {
		t.Fatalf("the server says only: %s", p.stdout)
	}
	p.users(t, said[1])
	p.users(t, said[2])
	createQueue(t, p.by(p.makeKey(t, said[3])), "q")
	g.misses("login", "sqsd key create root")
}

func TestUsersKeepTheirKeysWhenImportedIntoANewCluster(t *testing.T) {
	skipIfShort(t)
	old, admin, _ := startUsers(t)
	file := filepath.Join(t.TempDir(), "users.json")
	old[1].users(t, "user add gone")
	for _, lost := range []*process{old[0], old[2]} {
		lost.stop(t)
	}
	old[1].wantOutput(t, "user export "+file, exitFailed, "wrote 2 users", "may lack recent changes") // the others are lost
	info, err := os.Stat(file)
	must(t, err)
	if system.HasFileModes && info.Mode().Perm() != 0o600 {
		t.Errorf("the file has mode %v", info.Mode())
	}
	p := start(t, "--data-dir", shortDir(t), "--shards", "2", "--access", "enforce")
	p.waitReady(t)
	p.users(t, "user add gone")
	p.users(t, "user disable gone")
	for range 2 { // the import is idempotent
		p.wantOutput(t, "user import "+file, exitFailed, "was imported except for gone")
	}
	createQueue(t, p.by(admin), "q")
	if said := p.users(t, "user list"); !strings.Contains(said, "gone  disabled") {
		t.Errorf("somebody who existed has changed: %s", said)
	}
}

func TestAdminsChangeUsersInTheConsole(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "2", "--access", "enforce")
	p.waitReady(t)
	p.users(t, "user add root")
	p.users(t, "user policy root admin")
	admin := p.makeKey(t, "key create root")
	queue := createQueue(t, p.by(admin), "q")
	g := p.consoleClient(t)
	g.sees("login", url.Values{"key": {admin.AccessKeyId}, "secret": {admin.SecretAccessKey}}, http.StatusOK, `href="users"`)
	g.sees("users", formOf(t, "do=AddUser&user=shop"), http.StatusOK, "The changes were saved.")
	g.sees("users", formOf(t, "do=AddUser&user=a+b"), http.StatusBadRequest, "a user name must be")
	g.sees("users", formOf(t, "do=SetPolicies&user=shop&policy=producer"), http.StatusOK, "<b>producer</b>")
	resp, err := g.PostForm(g.console+"users", formOf(t, "do=CreateKey&user=shop&for="))
	must(t, err)
	made := regexp.MustCompile(`aws_access_key_id = (\w+)\naws_secret_access_key = (\w+)`).FindStringSubmatch(body(t, resp))
	if made == nil {
		t.Fatal("the page does not show the new key")
	}
	shop := pair{AccessKeyId: made[1], SecretAccessKey: made[2]}
	send(t, p.by(shop), queue, "a")
	g.misses("users", shop.SecretAccessKey)
	g.sees("users?action=PurgeQueue&queue=q&key="+shop.AccessKeyId, nil, http.StatusOK, "<b>Denied</b>: no policy allows sqs:PurgeQueue")
	other := p.consoleClient(t)
	other.sees("login", url.Values{"key": {shop.AccessKeyId}, "secret": {shop.SecretAccessKey}}, http.StatusOK, "Log out")
	other.sees("users", formOf(t, "do=SetPolicies&user=shop&policy=admin"), http.StatusForbidden, "Only administrators")
	g.sees("users", formOf(t, "do=RevokeKey&key="+shop.AccessKeyId+"&typed="+shop.AccessKeyId), http.StatusOK, "The changes were saved.")
	p.refuses(t, shop, "InvalidClientTokenId")
	other.sees("", nil, http.StatusOK, "Log in")
}
