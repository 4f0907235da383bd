package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sns/types"

	"sqsd/node"
	"sqsd/wire/filter"
)

// changedFilters has a policy for each rule that format 5 changed, by queue. All of them treat publishChanged's message differently since.
var changedFilters = map[string]string{
	"arrays": `{"i":{"a":[1],"b":[2]}}`, "escapes": `{"p":[{"wildcard":"C:\\*"}]}`, "addresses": `{"ip":["::1"]}`,
	"numbers": `{"id":[1234567890123456789]}`,
}

// publishChanged publishes a message, and returns the queues that get it.
func publishChanged(t *testing.T, p *process, topic *string) string {
	t.Helper()
	queues, before := []string{"addresses", "arrays", "escapes", "numbers", "single"}, map[string]string{}
	for _, name := range queues {
		before[name] = visible(t, p.client(), name)
	}
	published := visible(t, p.client(), "all")

	_, err := p.topics("x").Publish(t.Context(), &sns.PublishInput{
		TopicArn: topic, Message: new(`{"i":[{"a":1,"b":1},{"a":2,"b":2}],"p":"C:\\f","ip":"0::1","id":1234567890123456790}`),
		MessageAttributes: map[string]types.MessageAttributeValue{"k": {DataType: new("String.Array"), StringValue: new("true")}},
	})
	must(t, err)
	eventually(t, func() bool { return visible(t, p.client(), "all") != published }) // a change of leader delays the copies

	var got []string
	for _, name := range queues {
		if visible(t, p.client(), name) != before[name] {
			got = append(got, name)
		}
	}
	return strings.Join(got, " ")
}

func subscribeChanged(t *testing.T, p *process) *string {
	topic := createTopic(t, p.topics("x"), "t")
	for name, policy := range changedFilters {
		createQueue(t, p.client(), name)
		subscribe(t, p.topics("x"), topic, name, map[string]string{"FilterPolicy": policy, "FilterPolicyScope": "MessageBody"})
	}
	createQueue(t, p.client(), "single")
	subscribe(t, p.topics("x"), topic, "single", map[string]string{"FilterPolicy": `{"k":[true]}`})
	createQueue(t, p.client(), "all")
	subscribe(t, p.topics("x"), topic, "all", nil)
	return topic
}

func TestUpgradeKeepsFilterResultsConsistentAcrossNodes(t *testing.T) {
	eachReleaseSince(t, topicsFormat, func(t *testing.T, r *release) {
		m := newMembership(t, 3)
		nodes := m.bootstrap(t, r.program(), 3, 1)
		eventually(t, func() bool { // a new cluster has topics after its first format upgrade
			_, err := nodes[0].topics("x").CreateTopic(t.Context(), &sns.CreateTopicInput{Name: new("t")})
			return err == nil
		})
		topic := subscribeChanged(t, &nodes[0].process)
		want := publishChanged(t, &nodes[0].process, topic)
		for i := range nodes {
			nodes[i].wantStop(t)
			nodes[i] = startChild(t, m.BootstrapArgs(i+1, 3)...)
			if nodes[i].waitReady(t); i == len(nodes)-1 {
				nodes[i].waitLog(t, fmt.Sprintf("to %d; older binaries", node.NewestFormat))
				want = "addresses single"
			}
			for j, c := range nodes {
				if got := publishChanged(t, &c.process, topic); got != want {
					t.Errorf("with %d nodes upgraded, node %d delivers to %q, want %q", i+1, j+1, got, want)
				}
			}
		}
	})
}

func TestFiltersWithChangedSemanticsAreReportedUntilSetAgain(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	old := start(t, "--data-dir", dir, "--shards", "1", "--max-format", "4")
	topic := subscribeChanged(t, old)
	runCurrent(t, "backup", file, "--data-dir", dir)
	old.stop(t)

	p := start(t, "--data-dir", dir)
	p.waitLog(t, fmt.Sprintf("to %d; older binaries", node.NewestFormat))
	imported, _ := p.archiveCommand(t, "import", file)
	diagnosis, _ := runCLI(t, "doctor", "--data-dir", dir)
	for name, policy := range changedFilters {
		p.waitLog(t, "queue="+name)
		wantParts(t, imported, "queue "+name, filter.WithLegacyMember(policy))
		wantParts(t, diagnosis, "queue "+name, filter.LegacyMember)
		if name != "numbers" {
			policy = filter.WithLegacyMember(policy)
		}
		p.runClient(t, exitOK, "topic", "subscribe", "t", name, "--filter", policy, "--data-dir", dir)
	}
	if got, want := publishChanged(t, p, topic), "arrays escapes single"; got != want {
		t.Errorf("delivered to %q, want %q", got, want)
	}
	if diagnosis, _ = runCLI(t, "doctor", "--data-dir", dir); strings.Contains(diagnosis, "filter") {
		t.Errorf("doctor still names a filter: %s", diagnosis)
	}
}
