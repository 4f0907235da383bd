package queuecmd

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json"
	"pgregory.net/rapid"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// A few names and values, so that states and files overlap. Each value is in the form that the server reports, apart from account IDs.
var (
	someQueues = []string{"a", "null", "007", "a.fifo", "b.fifo"}
	someTopics = []string{"a", "t.fifo"}

	queueValues = map[string][]string{
		"VisibilityTimeout": {"0", "30"}, "MaximumMessageSize": {"1024", "1048576"}, "KmsMasterKeyId": {"", "key"},
		"KmsDataKeyReusePeriodSeconds": {"60"}, "SqsManagedSseEnabled": {"true", "false"},
		"RedriveAllowPolicy": {
			"", `{"redrivePermission":"denyAll"}`, `{"redrivePermission":"byQueue","sourceQueueArns":["` + localQueue + `a"]}`,
		},
		"Policy": {
			"", "{\n\t" + `"Statement":[{"Sid":"own","Effect":"Allow","Principal":{"AWS":"111111111111"},"Action":"sqs:*"}]}`,
			`{"Statement":[{"Sid":"sns","Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"}]}`,
			`{"Statement":[{"Sid":"none","Effect":"Deny","Principal":"*","Action":"sqs:SendMessage"}]}`,
		},
	}
	fifoQueueValues = map[string][]string{
		"ContentBasedDeduplication": {"true", "false"}, "DeduplicationScope": {"messageGroup", "queue"},
		"FifoThroughputLimit": {"perMessageGroupId", "perQueue"},
	}
	topicValues = map[string][]string{
		"DisplayName": {"", "true", "\n a\tb\u202e"}, "MaximumMessageSize": {"1024", "1048576"}, "DeliveryPolicy": {"", `{"http":{}}`},
		"Policy": {"", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sns:Publish"}]}`},
	}
	// A topic's scope cannot change back from MessageGroup.
	fifoTopicValues    = map[string][]string{"ContentBasedDeduplication": {"true", "false"}, "FifoThroughputScope": {"MessageGroup"}}
	subscriptionValues = map[string][]string{
		"RawMessageDelivery": {"true", "false"}, "FilterPolicyScope": {"MessageBody", "MessageAttributes"},
		"FilterPolicy": {nestedFilter, "", `{"id":[1234567890123456789]}`, `{"id":[1234567890123456790]}`},
	}
	tagValues = map[string][]string{
		"team": {"", "- x: \n\ty", "True", "\u212b\u2028", "null"}, "TagPolicy": {"1", "1.0"}, " 1": {"é"}, wire.SizeLimitTag: {"1MiB", "0"},
	}

	// dependents lists the undeclared attributes that a declared one may change.
	dependents = map[string][]string{
		"KmsMasterKeyId":       {"SqsManagedSseEnabled", "KmsDataKeyReusePeriodSeconds"},
		"SqsManagedSseEnabled": {"KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds"},
		"DeduplicationScope":   {"FifoThroughputLimit"}, "FilterPolicy": {"FilterPolicyScope"}, "FilterPolicyScope": {"FilterPolicy"},
	}
)

const nestedFilter = `{"a":{"b":[1]}}`

// listItem is a queue, topic or subscription of a generated list.
type listItem struct {
	Name          string            `json:"name,omitempty"`
	Topic         string            `json:"topic,omitempty"`
	Queue         string            `json:"queue,omitempty"`
	Attributes    map[string]string `json:"attributes"`
	Tags          map[string]string `json:"tags,omitempty"`
	Subscriptions []listItem        `json:"subscriptions,omitempty"`
}

func drawSome(t *rapid.T, names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return rapid.IntRange(0, 3).Draw(t, name) == 0 })
}

func drawValues(t *rapid.T, values map[string][]string) map[string]string {
	drawn := map[string]string{}
	for _, name := range drawSome(t, slices.Sorted(maps.Keys(values))) {
		drawn[name] = rapid.SampledFrom(values[name]).Draw(t, name)
	}
	return drawn
}

// drawRedrive may add a redrive policy whose target is of the same type as a queue.
func drawRedrive(t *rapid.T, attributes map[string]string, queue, rest string) {
	policies := []string{""}
	for _, target := range someQueues {
		if wire.IsFIFO(target) == wire.IsFIFO(queue) {
			policies = append(policies, `{"deadLetterTargetArn":"`+localQueue+target+`"`+rest+`}`)
		}
	}
	maps.Copy(attributes, drawValues(t, map[string][]string{"RedrivePolicy": policies}))
}

// drawList returns a valid list.
func drawList(t *rapid.T) (list []listItem) {
	for _, name := range drawSome(t, someQueues) {
		a := drawValues(t, queueValues)
		if drawRedrive(t, a, name, `,"maxReceiveCount":3`); wire.IsFIFO(name) {
			maps.Copy(a, drawValues(t, fifoQueueValues))
		}
		if a["FifoThroughputLimit"] == "perMessageGroupId" {
			a["DeduplicationScope"] = "messageGroup"
		}
		if a["KmsMasterKeyId"] != "" {
			delete(a, "SqsManagedSseEnabled")
		}
		list = append(list, listItem{Name: name, Attributes: a, Tags: drawValues(t, tagValues)})
	}
	for _, name := range drawSome(t, someTopics) {
		topic := listItem{Topic: name, Attributes: drawValues(t, topicValues), Tags: drawValues(t, tagValues)}
		if wire.IsFIFO(name) {
			maps.Copy(topic.Attributes, drawValues(t, fifoTopicValues))
		}
		for _, queue := range drawSome(t, someQueues) {
			a := drawValues(t, subscriptionValues)
			if drawRedrive(t, a, queue, ""); a["FilterPolicy"] == nestedFilter {
				a["FilterPolicyScope"] = "MessageBody"
			}
			if wire.IsFIFO(name) || !wire.IsFIFO(queue) {
				topic.Subscriptions = append(topic.Subscriptions, listItem{Queue: queue, Attributes: a})
			}
		}
		list = append(list, topic)
	}
	return list
}

// drawListFor returns a valid list and its JSON. The list declares each RedriveAllowPolicy that the server has, because apply obeys others.
func drawListFor(t *rapid.T, state serverState) ([]listItem, string) {
	list := drawList(t)
	for _, name := range someQueues {
		policy := state["queue "+name]["RedriveAllowPolicy"]
		i := slices.IndexFunc(list, func(q listItem) bool { return q.Name == name })
		if policy != "" && i < 0 {
			list = append(list, listItem{Name: name, Attributes: map[string]string{"RedriveAllowPolicy": policy}})
		} else if policy != "" {
			if _, declared := list[i].Attributes["RedriveAllowPolicy"]; !declared {
				list[i].Attributes["RedriveAllowPolicy"] = policy
			}
		}
	}
	return list, string(succeeded(json.Marshal(list, json.Deterministic(true))))
}

// checkFewer is [rapid.Check] with a lower default for -rapid.checks, because each case makes hundreds of requests.
func checkFewer(t *testing.T, property func(*rapid.T)) {
	if checks := flag.Lookup("rapid.checks").Value; checks.String() == "100" {
		checks.Set("40")
		defer checks.Set("100")
	}
	rapid.Check(t, property)
}

func TestApplyConvergesFromAnyStateToAnyFile(t *testing.T) {
	s := startFileServer(t)
	checkFewer(t, func(t *rapid.T) {
		s.build(drawList(t))
		before := s.state()
		list, file := drawListFor(t, before)
		planned, predicted := s.apply(t, file, "--dry-run")
		s.state().want(t, before)
		if done, warned := s.apply(t, file); done != planned || warned != predicted {
			t.Fatalf("the dry run printed\n%s%s\nbut apply printed\n%s%s", planned, predicted, done, warned)
		}
		after := s.state()
		declared, subscribed := map[string]listItem{}, map[string][]string{}
		for _, item := range list {
			declared[stateKey(item.Topic, item.Name)] = item
			for _, sub := range item.Subscriptions {
				declared[stateKey(item.Topic, sub.Queue)] = sub
				for _, queue := range []string{sub.Queue, lastPart(wire.DeadLetterARN(pairsOf(sub.Attributes)))} {
					subscribed[queue] = append(subscribed[queue], item.Topic)
				}
			}
		}
		for _, key := range slices.Concat(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(declared))) {
			want := expectedSettings(before[key], declared[key], after[key])
			if queue, isQueue := strings.CutPrefix(key, "queue "); isQueue {
				checkGrants(t, queue, want["Policy"], after[key]["Policy"], subscribed[queue])
				delete(want, "Policy")
			}
			for _, name := range slices.Sorted(maps.Keys(want)) {
				if got, found := after[key][name]; got != want[name] || (!found && strings.HasPrefix(name, "tag ")) {
					t.Fatalf("%s: %s is %q (found: %t), want %q", key, name, got, found, want[name])
				}
			}
			if after[key] == nil {
				t.Fatalf("%s is missing", key)
			}
		}
		if again, _ := s.apply(t, file); again != "" {
			t.Fatalf("a second apply printed\n%s", again)
		}
	})
}

// expectedSettings returns the declared settings, and the earlier ones that must remain.
func expectedSettings(before map[string]string, declared listItem, after map[string]string) map[string]string {
	want := map[string]string{}
	maps.Copy(want, before)
	for name := range declared.Attributes {
		for _, dependent := range dependents[name] {
			delete(want, dependent)
		}
	}
	if declared.Attributes["FilterPolicy"] != "" {
		want["FilterPolicyScope"] = "MessageAttributes"
	}
	if maps.Copy(want, declared.Attributes); after["FilterPolicy"] == "" {
		delete(want, "FilterPolicyScope") // SNS hides it
	}
	for key, value := range declared.Tags {
		want["tag "+key] = value
	}
	return want
}

// checkGrants verifies that a policy keeps the statements of base, and allows exactly the given further topics unless it denies them.
func checkGrants(t *rapid.T, queue, base, policy string, topics []string) {
	for _, sid := range []string{`"own"`, `"sns"`, `"none"`} {
		if strings.Contains(base, sid) != strings.Contains(policy, sid) {
			t.Fatalf("queue %s has the policy %s, want the statements of %s", queue, policy, base)
		}
	}
	policies := iam.NewCache(iam.Account{ID: wire.DefaultAccount, Region: cmdkit.DefaultRegion})
	for _, topic := range someTopics {
		want := strings.Contains(base, `"sns"`) || (slices.Contains(topics, topic) && !strings.Contains(base, "Deny"))
		if got := policies.AllowsCopy(topic, queue, policy, time.Now()); got != want {
			t.Fatalf("queue %s allows topic %s: %t, want %t; its policy is %s", queue, topic, got, want, policy)
		}
	}
}

func TestExportAndApplyReproduceAServer(t *testing.T) {
	s := startFileServer(t)
	checkFewer(t, func(t *rapid.T) {
		if s.build(drawList(t)); rapid.Bool().Draw(t, "with grants") {
			_, file := drawListFor(t, s.state())
			s.apply(t, file)
		}
		original := s.state()
		file, warnings := s.run(t, "export", "--output", rapid.SampledFrom([]string{"text", "json"}).Draw(t, "format"))
		s.build(nil)
		s.apply(t, file)
		copied := s.state()
		for _, name := range someQueues {
			if strings.Contains(warnings, "uses queue "+name+", which does not exist") {
				delete(copied, "queue "+name)
			}
			if q := original["queue "+name]; q != nil && q["KmsMasterKeyId"] == "" { // an export never turns encryption off
				q["SqsManagedSseEnabled"] = "true"
			}
		}
		copied.want(t, original)
	})
}
