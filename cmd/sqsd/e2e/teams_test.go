//go:build unix

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// team is a user with a prefix, and the messages that the cluster has acknowledged to it.
type team struct {
	name   string
	key    pair
	queues *sqs.Client
	topics *sns.Client

	mu      sync.Mutex
	serial  int
	pending map[string]bool // acknowledged, and not yet consumed
	early   map[string]bool // consumed before the acknowledgement
}

var createdKey = regexp.MustCompile(`(?s)aws_access_key_id = (\S+).*aws_secret_access_key = (\S+)`)

// addTeam follows the manual.
func addTeam(t *testing.T, page runbook, name string, at *child) *team {
	printed := page.replacing(t, "TEAM=shop", "TEAM="+name).follow(t, "Add a team", 1)
	key := createdKey.FindStringSubmatch(printed)
	if key == nil {
		t.Fatalf("no access key in\n%s", printed)
	}
	m := &team{name: name, key: pair{AccessKeyId: key[1], SecretAccessKey: key[2]}, pending: map[string]bool{}, early: map[string]bool{}}
	m.queues = at.by(m.key)
	m.topics = sns.New(sns.Options{BaseEndpoint: &at.endpoint, Region: "us-east-1", Credentials: staticKey(key[1], key[2], "")})
	at.users(t, "quota set "+name+"- --max-bytes 4MB --max-queues 12")
	at.users(t, "queue create "+name+"-jobs --dead-letter-queue "+name+"-failed --max-receives 1")
	createTopic(t, m.topics, name+"-events")
	at.users(t, "topic subscribe "+name+"-events "+name+"-jobs --raw")
	return m
}

// produce sends one message to the team's queue, directly or through its topic.
func (m *team) produce(ctx context.Context, viaTopic bool, padding int) (err error) {
	m.mu.Lock()
	m.serial++
	id := fmt.Sprint(m.name, m.serial)
	m.mu.Unlock()
	body := id + " " + strings.Repeat("x", padding)
	if viaTopic {
		topic := "arn:aws:sns:us-east-1:000000000000:" + m.name + "-events"
		_, err = m.topics.Publish(ctx, &sns.PublishInput{TopicArn: &topic, Message: &body})
	} else {
		_, err = m.queues.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: new(m.name + "-jobs"), MessageBody: &body})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil && !m.early[id] {
		m.pending[id] = true
	}
	return err
}

// consume deletes the visible messages of the team's queue and of its dead-letter queue, and returns how many are still missing.
func (m *team) consume(ctx context.Context) (missing int, err error) {
	for _, queue := range []string{m.name + "-jobs", m.name + "-failed"} {
		out, err := m.queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: 10, VisibilityTimeout: 5})
		if err != nil {
			return 0, err
		}
		for _, message := range out.Messages {
			if _, err := m.queues.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &queue, ReceiptHandle: message.ReceiptHandle}); err != nil {
				return 0, err
			}
			id, _, _ := strings.Cut(*message.Body, " ")
			m.mu.Lock()
			delete(m.pending, id)
			m.early[id] = true
			m.mu.Unlock()
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.pending), nil
}

func (m *team) drain(t *testing.T) {
	t.Helper()
	eventually(t, func() bool {
		for before := -1; ; {
			missing, err := m.consume(t.Context())
			if must(t, err); missing == 0 || missing == before {
				return missing == 0
			}
			before = missing
		}
	})
}

// work runs the team's application until stop is called. It must get no error, and lose nothing.
func (m *team) work(t *testing.T) (stop func()) {
	running, cancel := context.WithCancel(t.Context())
	var working sync.WaitGroup
	working.Go(func() {
		for i := 0; running.Err() == nil; i++ {
			err := m.produce(context.Background(), i%2 == 0, 100)
			if err == nil {
				_, err = m.consume(context.Background())
			}
			if err != nil {
				t.Errorf("team %s: %v", m.name, err)
				return
			}
		}
	})
	t.Cleanup(working.Wait)
	return func() {
		cancel()
		working.Wait()
		m.drain(t)
	}
}

// untilQuota repeats a request in several clients, until the quota has rejected each of them.
func untilQuota(t *testing.T, clients int, request func() error) {
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			var err error
			for err == nil {
				err = request()
			}
			if !strings.Contains(err.Error(), "the quota for shop-* allows") {
				t.Errorf("want a rejection by the quota, got %v", err)
			}
		})
	}
	all.Wait()
}

func TestOneTeamCannotStopTheOthers(t *testing.T) { runIncidents(t, func(string, pair, string) {}) }

// runIncidents lets the team "shop" fill its dead-letter queue and the disks, and reach its quota in five ways, beside two teams that work.
// At the quota it calls inspect with the console's URL, an administrator's key, and the text that names the cause.
func runIncidents(t *testing.T, inspect func(console string, root pair, cause string)) {
	skipIfShort(t)
	cluster, flags := newMembership(t, 3), []string{"--access", "enforce", "--admin-listen", "127.0.0.1:0"}
	for i := range cluster.Dirs {
		cluster.Dirs[i] = filepath.Join(smallDisk(t, "512m"), "data")
	}
	nodes := cluster.start(t, 3, flags...)
	page := openRunbook(t, "operate/shared-clusters.md").on(cluster.Dirs[0])
	shop, mail, billing := addTeam(t, page, "shop", nodes[0]), addTeam(t, page, "mail", nodes[0]), addTeam(t, page, "billing", nodes[1])
	console, root := nodes[0].consoleClient(t), nodes[0].addUser(t, "root", "admin")
	console.sees("login", url.Values{"key": {root.AccessKeyId}, "secret": {root.SecretAccessKey}}, http.StatusOK, "Log out")
	defer mail.work(t)()
	defer billing.work(t)()

	replayFullDeadLetterQueue(t, shop, nodes[0])
	fillDisksThroughSubscriber(t, shop, billing, nodes[0], cluster.Dirs[:3])

	const large = 100_000
	ctx, created := t.Context(), 0
	send := func() error { return shop.produce(ctx, false, large) }
	for _, incident := range []struct {
		name, cause string
		clients     int
		request     func() error
		meanwhile   func()
	}{
		{"dead consumer", "shop-jobs", 1, send, func() {}},
		{"failing consumer", "shop-failed", 1, func() error {
			for range 2 {
				out, err := shop.queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: new("shop-jobs")})
				if err == nil && len(out.Messages) > 0 {
					_, err = shop.queues.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
						QueueUrl: new("shop-jobs"), ReceiptHandle: out.Messages[0].ReceiptHandle,
					})
				}
				if err != nil {
					return err
				}
			}
			return send()
		}, func() {
			nodes[2].end(t, os.Kill)
			nodes[2] = startChild(t, cluster.BootstrapArgs(3, 3, flags...)...)
			nodes[2].waitReady(t)
		}},
		{"runaway producer", "shop-jobs", 8, send, func() {
			waitRegistry(t, cluster.Dirs[0])
			nodes[0].users(t, "shards 6")
		}},
		{"runaway publisher", "shop-jobs", 8, func() error { return shop.produce(ctx, true, large) }, func() {}},
		{"loop that creates queues", " of 12", 1, func() error {
			created++
			_, err := shop.queues.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: new(fmt.Sprint("shop-temporary-", created))})
			return err
		}, func() {}},
	} {
		untilQuota(t, incident.clients, incident.request)
		incident.meanwhile()
		eventually(t, func() bool {
			printed, _ := nodes[0].tryUsers(t, "doctor")
			return strings.Contains(printed, "a quota is reached") && strings.Contains(printed, incident.cause)
		})
		eventually(t, func() bool { return strings.Contains(console.shows("", "Queues"), "A quota is reached") })
		console.shows("clients?prefix=shop-", "127.0.0.1")
		printed := page.follow(t, "Find the cause", 1)
		wantParts(t, printed, "reached", "shop 127.0.0.1")
		t.Logf("%s:\n%s", incident.name, printed)
		inspect(console.console, root, incident.cause)
		shop.drain(t)
		eventually(t, func() bool { return send() == nil })
	}
}

func TestTeamCannotUseTheQuotaOfAnother(t *testing.T) {
	skipIfShort(t)
	p := startChild(t, "--data-dir", shortDir(t), "--access", "enforce")
	p.waitReady(t)
	page := openRunbook(t, "operate/shared-clusters.md").on(p.dir)
	shop, mail := addTeam(t, page, "shop", p), addTeam(t, page, "mail", p)
	p.users(t, "quota set mail- --max-bytes 1 --max-queues 4")
	must(t, mail.produce(t.Context(), false, 1))
	eventually(t, func() bool { return mail.produce(t.Context(), false, 1) != nil })

	_, sending := shop.queues.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("mail-jobs"), MessageBody: new("m")})
	_, redriving := shop.queues.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{
		QueueUrl:   new("shop-jobs"),
		Attributes: map[string]string{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "` + queueARN("mail-failed") + `"}`},
	})
	_, creating := shop.queues.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: new("mail-of-shop")})
	for _, err := range []error{sending, redriving, creating} {
		wantParts(t, fmt.Sprint(err), "is not authorized")
	}
	createQueue(t, p.as(mail.key.AccessKeyId, mail.key.SecretAccessKey, "", withoutRetries), "mail-last")

	useKey(t, shop.key)
	wantParts(t, p.runClient(t, exitOK, "queue", "list"), "shop-jobs", "omits 3 queues")
	wantParts(t, p.runClient(t, exitOK, "topic", "list", "*"), "shop-events", "omits 1 topic")
}

func TestTeamMayDeclareItsExistingDeadLetterQueueAcrossAQuota(t *testing.T) {
	skipIfShort(t)
	p := startChild(t, "--data-dir", shortDir(t), "--access", "enforce")
	p.waitReady(t)
	shop := addTeam(t, openRunbook(t, "operate/shared-clusters.md").on(p.dir), "shop", p)
	p.users(t, "queue create shop-old --dead-letter-queue failed --max-receives 1")
	_, err := shop.queues.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName:  new("shop-old"),
		Attributes: map[string]string{"RedrivePolicy": `{"maxReceiveCount": 1, "deadLetterTargetArn": "` + queueARN("failed") + `"}`},
	})
	must(t, err)
}

func TestImportExceedsAQuota(t *testing.T) {
	first, second, file := startReady(t, 1), startReady(t, 1), filepath.Join(t.TempDir(), "backup")
	for _, name := range []string{"shop-a", "shop-b"} {
		send(t, first.client(), createQueue(t, first.client(), name), "message")
	}
	first.users(t, "backup "+file)
	second.users(t, "quota set shop- --max-bytes 1 --max-queues 1")
	eventually(t, func() bool {
		_, metrics := second.admin(t).get(t, "/metrics/queues")
		return strings.Contains(metrics, `prefix="shop-*"`)
	})
	second.wantOutput(t, "import "+file, exitOK, "2 queues and 2 new messages")
}

func TestQuotasMoveWithTheUsers(t *testing.T) {
	first, second, file := startReady(t, 1), startReady(t, 1), filepath.Join(t.TempDir(), "users.json")
	first.users(t, "quota set shop-* --max-bytes 1GB")
	first.users(t, "quota set mail- --max-queues 1")
	first.users(t, "user export "+file)
	second.users(t, "quota set shop- --max-bytes 2GB")
	second.wantOutput(t, "user import "+file, exitFailed, "quota for mail-*: new",
		"quota for shop-*: exists and is left unchanged; not imported")
	second.wantOutput(t, "quota list", exitOK, "0 of 1", "0 B of 1.9 GiB")
}
