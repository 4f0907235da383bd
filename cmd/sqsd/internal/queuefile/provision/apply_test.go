package provision

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

var testAccount = iam.Account{ID: wire.DefaultAccount, Region: "us-east-1"}

const denyAll = `{"redrivePermission":"denyAll"}`

// closedServer has the queue "dead", which allows no source. It interrupts the caller at its first update.
type closedServer struct {
	Reporter
	interrupt func()
	policies  []string // that the caller has set
}

func (s *closedServer) Get(_ context.Context, id queuefile.ID, _ bool) (*queuefile.Definition, error) {
	if id.Queue == "dead" {
		return setting(id, wire.AttrRedriveAllowPolicy, denyAll), nil
	}
	return nil, nil
}

func (s *closedServer) Update(ctx context.Context, change *queuefile.Definition) error {
	if ctx.Err() == nil {
		s.policies = append(s.policies, change.Get(wire.AttrRedriveAllowPolicy))
	}
	s.interrupt()
	return ctx.Err()
}

func (*closedServer) AtOnce() int                                         { return 1 }
func (*closedServer) Create(context.Context, *queuefile.Definition) error { return nil }
func (*closedServer) Created(queuefile.ID)                                {}
func (*closedServer) Failed(_ *queuefile.Definition, err error) error     { return err }

func applyToClosedServer(t *testing.T, list string) (policies []string, _ error) {
	file, err := queuefile.Parse("queues.yaml", list, testAccount, queuefile.Options{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	s := &closedServer{interrupt: cancel}
	err = Apply(ctx, file, s, s, Options{})
	return s.policies, err
}

const onlyJobs = `{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:us-east-1:000000000000:jobs"]}`

func TestInterruptedApplyRestoresTheRedriveAllowPolicy(t *testing.T) {
	got, err := applyToClosedServer(t, "[{name: jobs, deadLetters: dead}, {name: dead, attributes: {RedriveAllowPolicy: '"+denyAll+"'}}]")
	if err == nil || len(got) != 2 || got[0] != onlyJobs || got[1] != denyAll {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestApplyObeysAnUndeclaredRedriveAllowPolicy(t *testing.T) {
	got, err := applyToClosedServer(t, "- {name: jobs, deadLetters: dead}")
	if err == nil || len(got) > 0 || !strings.Contains(err.Error(), "sqsd queue set dead 'RedriveAllowPolicy="+onlyJobs) {
		t.Errorf("got %q, %v", got, err)
	}
}

// grantedServer has queues that allow the topic "news".
type grantedServer struct {
	closedServer
	warnings string
}

func (*grantedServer) Get(_ context.Context, id queuefile.ID, _ bool) (*queuefile.Definition, error) {
	policy, _ := wire.GrantTopics("", "*", []string{wire.TopicARN(testAccount.Region, testAccount.ID, "news")})
	return setting(id, wire.AttrPolicy, policy), nil
}

func (*grantedServer) Differs(Difference) {}
func (s *grantedServer) Warn(text string) { s.warnings += text }

func TestApplyWarnsIfListingSubscriptionsIsDenied(t *testing.T) {
	options := Options{DryRun: true, AllSubscriptions: func(context.Context) ([]queuefile.ID, error) { return nil, fs.ErrPermission }}
	options.Rules.Policies = iam.NewCache(testAccount)
	mail := queuefile.ID{Queue: "mail"}
	for want, d := range map[string]*queuefile.Definition{
		"no longer allows topic news": setting(mail, wire.AttrPolicy, ""),
		"not checked":                 {ID: mail, Tags: wire.Pairs{{Name: wire.SizeLimitTag, Value: "1024"}}},
	} {
		s, file := &grantedServer{}, &queuefile.File{Queues: []*queuefile.Definition{d}}
		if err := Apply(t.Context(), file, s, s, options); err != nil || !strings.Contains(s.warnings, want) {
			t.Errorf("got %q, %v, want a warning with %q", s.warnings, err, want)
		}
	}
}

// fakeServer stores definitions, and does not create the queue "refused" or update "locked". As a reporter, it skips what fails.
type fakeServer struct {
	Reporter
	stored map[queuefile.ID]*queuefile.Definition
	failed []string
}

func (s *fakeServer) Get(_ context.Context, id queuefile.ID, _ bool) (*queuefile.Definition, error) {
	return s.stored[id], nil
}

func (s *fakeServer) Create(_ context.Context, d *queuefile.Definition) error {
	if d.Queue == "refused" {
		return fs.ErrPermission
	}
	s.stored[d.ID] = d
	return nil
}

func (s *fakeServer) Update(_ context.Context, change *queuefile.Definition) error {
	if change.Queue == "locked" {
		return fs.ErrPermission
	}
	s.stored[change.ID].Attributes = wire.SetAttributes(s.stored[change.ID].Attributes, change.Attributes...)
	return nil
}

func (s *fakeServer) Failed(d *queuefile.Definition, _ error) error {
	s.failed = append(s.failed, d.ID.String())
	return nil
}

func (*fakeServer) AtOnce() int              { return 1 }
func (*fakeServer) Created(queuefile.ID)     {}
func (*fakeServer) Differs(Difference)       {}
func (*fakeServer) Warn(string)              {}
func (*fakeServer) Granted(string, []string) {}

func applyToFakeServer(t *testing.T, content string, existing ...*queuefile.Definition) *fakeServer {
	t.Helper()
	s := &fakeServer{stored: map[queuefile.ID]*queuefile.Definition{}}
	for _, d := range existing {
		s.stored[d.ID] = d
	}

	file, err := queuefile.Parse("queues.yaml", content, testAccount, queuefile.Options{SkipInvalid: true})
	if err == nil {
		err = Apply(t.Context(), file, s, s, Options{Rules: copies.Rules{Policies: iam.NewCache(testAccount)}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRejectedQueueSkipsWhatNeedsIt(t *testing.T) {
	s := applyToFakeServer(t, "[{name: jobs, deadLetters: refused}, {name: mail}, {topic: news, subscriptions: [jobs]}]",
		&queuefile.Definition{ID: queuefile.ID{Topic: "news"}})
	if got := strings.Join(s.failed, ", "); got != "queue refused, queue jobs, subscription of jobs to news" || len(s.stored) != 2 {
		t.Errorf("skipped %s, and created %v", got, s.stored)
	}
}

func TestRejectedGrantSkipsTheSubscription(t *testing.T) {
	s := applyToFakeServer(t, "- {topic: news, subscriptions: [locked]}", &queuefile.Definition{ID: queuefile.ID{Topic: "news"}})
	if got := strings.Join(s.failed, ", "); got != "queue locked, subscription of locked to news" {
		t.Errorf("skipped %s", got)
	}
}

// stoppingReporter ends at the first failure.
type stoppingReporter struct{ *fakeServer }

func (stoppingReporter) Failed(_ *queuefile.Definition, err error) error { return err }

func TestApplyThatStopsAtAGrantCreatesNoTopic(t *testing.T) {
	const list = "[{topic: news, subscriptions: [mail, locked]}, {topic: orders, subscriptions: [mail]}]"
	file, err := queuefile.Parse("queues.yaml", list, testAccount, queuefile.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := &fakeServer{stored: map[queuefile.ID]*queuefile.Definition{}}
	if err := Apply(t.Context(), file, s, stoppingReporter{s}, Options{}); err == nil || len(s.stored) != len(file.Queues) {
		t.Errorf("created %v: %v", s.stored, err)
	}
}

func TestPartialPolicyNeverReplacesAnExistingOne(t *testing.T) {
	const (
		deny     = `{"Effect":"Deny","Principal":"*","Action":"sqs:PurgeQueue"}`
		allow    = `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}`
		template = `Resources: {Q: {Type: AWS::SQS::Queue}, P: {Type: AWS::SQS::QueuePolicy, Properties: {Queues: [!Ref Q], ` +
			`PolicyDocument: {Statement: [` + deny + `, {Effect: Allow, Principal: !ImportValue Role}]}}}}`
	)
	id := queuefile.ID{Queue: "Q"}
	for statements, wantFailure := range map[string]bool{deny + "," + allow: false, allow: true} {
		policy := `{"Statement":[` + statements + `]}`
		s := applyToFakeServer(t, template, setting(id, wire.AttrPolicy, policy))
		if got := s.stored[id].Get(wire.AttrPolicy); got != policy || (len(s.failed) > 0) != wantFailure {
			t.Errorf("%s became %s, and %v failed", policy, got, s.failed)
		}
	}
}

func TestOnlyANewImpliedDeadLetterQueueGetsTheLongestRetention(t *testing.T) {
	existing := setting(queuefile.ID{Queue: "old"}, wire.AttrMessageRetentionPeriod, "60")
	s := applyToFakeServer(t, "[{name: a, deadLetters: old}, {name: b, deadLetters: new}]", existing)
	for name, want := range map[string]string{"old": "60", "new": "1209600", "b": ""} {
		if got := s.stored[queuefile.ID{Queue: name}].Get(wire.AttrMessageRetentionPeriod); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestSkippedSubscriptionSkipsOnlyANewTopic(t *testing.T) {
	const (
		resources = "Resources: {mail: {Type: AWS::SQS::Queue}, news: {Type: AWS::SNS::Topic"
		function  = resources + "}, F: {Type: AWS::Serverless::Function, Properties: {Events: {E: {Type: SNS, Properties: {Topic: !Ref news, "
	)
	topic := queuefile.ID{Topic: "news"}
	for _, content := range []string{
		`[{name: mail, tags: {"sqsd:max-inflight": "5"}}, {topic: news, subscriptions: [mail]}]`,
		"[{topic: news, subscriptions: [refused]}]",
		"[{topic: news, subscriptions: [mail, locked]}]",
		"[{topic: news, subscriptions: [{queu: mail}]}]",
		resources + ", Properties: {Subscription: [{Protocol: sqs, Endpoint: !ImportValue Mail}]}}}",
		resources + "}, S: {Type: AWS::SNS::Subscription, Properties: {TopicArn: !Ref news, Protocol: sqs, Endpoint: !ImportValue Mail}}}",
		function + "SqsSubscription: !ImportValue Mail}}}}}}",
		function + "SqsSubscription: true, FilterPolicy: !ImportValue Filter}}}}}}",
	} {
		if s := applyToFakeServer(t, content); s.stored[topic] != nil {
			t.Errorf("%s: the topic was created", content)
		}
	}

	s := applyToFakeServer(t, "[{topic: news, subscriptions: [{queu: mail}, jobs]}]", &queuefile.Definition{ID: topic})
	if s.stored[queuefile.ID{Topic: "news", Queue: "jobs"}] == nil {
		t.Errorf("the existing topic lacks its valid subscription: %v", s.stored)
	}
}

func TestOmittedMaxReceivesKeepsTheStoredCount(t *testing.T) {
	policy := func(target string, count int) string {
		return wire.RedrivePolicy{TargetARN: wire.QueueARN(testAccount.Region, testAccount.ID, target), MaxReceiveCount: count}.String()
	}
	id := queuefile.ID{Queue: "jobs"}
	for _, c := range []struct{ stored, keys, want string }{
		{policy("old", 10), "deadLetters: old", policy("old", 10)},
		{policy("old", 10), "deadLetters: new", policy("new", 10)},
		{policy("old", 10), "deadLetters: old, maxReceives: 5", policy("old", 5)},
		{"", "deadLetters: new", policy("new", 5)},
	} {
		s := applyToFakeServer(t, "- {name: jobs, "+c.keys+"}", setting(id, wire.AttrRedrivePolicy, c.stored))
		if got := s.stored[id].Get(wire.AttrRedrivePolicy); got != c.want {
			t.Errorf("%s: %q became %s, want %s", c.keys, c.stored, got, c.want)
		}
	}
}

func TestUnreadableSubscriptionKeepsItsGrant(t *testing.T) {
	const list = `[{name: audit, attributes: {Policy: {Statement: [{Effect: Deny, Principal: "*", Action: "sqs:PurgeQueue"}]}}},
		{topic: news, subscriptions: [{queue: audit, filter: 5}]}]`
	id, topic := queuefile.ID{Queue: "audit"}, wire.TopicARN(testAccount.Region, testAccount.ID, "news")
	policy, _ := wire.GrantTopics("", wire.QueueARN(testAccount.Region, testAccount.ID, id.Queue), []string{topic})
	s := applyToFakeServer(t, list, setting(id, wire.AttrPolicy, policy), &queuefile.Definition{ID: queuefile.ID{Topic: "news"}})
	if got := s.stored[id].Get(wire.AttrPolicy); strings.Join(wire.GrantedTopics(got), " ") != topic || !strings.Contains(got, "Deny") {
		t.Errorf("the policy became %s", got)
	}
}

func TestSkippedSubscriptionKeepsItsGrantButGetsNone(t *testing.T) {
	const list = `[{name: audit, attributes: {Policy: {Statement: [{Effect: Deny, Principal: "*", Action: "sqs:PurgeQueue"}]}}},
		{name: failed, tags: {"sqsd:max-inflight": "5"}}, {topic: news, subscriptions: [{queue: audit, deadLetters: failed}]}]`
	id := queuefile.ID{Queue: "audit"}
	arn := func(topic string) string { return wire.TopicARN(testAccount.Region, testAccount.ID, topic) }
	grant := func(topic string) string {
		policy, _ := wire.GrantTopics("", wire.QueueARN(testAccount.Region, testAccount.ID, id.Queue), []string{arn(topic)})
		return policy
	}
	const own = `{"Statement": [{"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"}, "Action": "sqs:*", "Resource": "*"}]}`
	for policy, want := range map[string]string{grant("news"): arn("news"), own: arn("news"), grant("undeclared"): ""} {
		s := applyToFakeServer(t, list, setting(id, wire.AttrPolicy, policy), &queuefile.Definition{ID: queuefile.ID{Topic: "news"}})
		if got := s.stored[id].Get(wire.AttrPolicy); strings.Join(wire.GrantedTopics(got), " ") != want || !strings.Contains(got, "Deny") {
			t.Errorf("the policy %s became %s", policy, got)
		}
	}
}

func TestUnreadableSubscriptionKeepsItsAccess(t *testing.T) {
	const template = `{Transform: AWS::Serverless-2016-10-31, Resources: {%s,
		News: {Type: AWS::SNS::Topic, Properties: {TopicName: news}}, Audit: {Type: AWS::SQS::Queue, Properties: {QueueName: audit}},
		Rules: {Type: AWS::SQS::QueuePolicy, Properties: {Queues: [{Ref: Audit}],
			PolicyDocument: {Statement: [{Effect: Deny, Principal: "*", Action: "sqs:PurgeQueue"}]}}}}}`
	const (
		unknown  = `{"Fn::ImportValue": elsewhere}`
		function = `Worker: {Type: AWS::Serverless::Function, Properties: `
		event    = `Topic: {Ref: News}, SqsSubscription: {QueueArn: {"Fn::GetAtt": [Audit, Arn]}}`
		own      = `{"Statement": [{"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"}, "Action": "sqs:*", "Resource": "*"}]}`
	)
	id := queuefile.ID{Queue: "audit"}
	news := wire.TopicARN(testAccount.Region, testAccount.ID, "news")
	grant, _ := wire.GrantTopics("", wire.QueueARN(testAccount.Region, testAccount.ID, id.Queue), []string{news})

	for _, c := range []struct{ name, resource, policy string }{
		{"filter", function + `{Events: {E: {Type: SNS, Properties: {` + event + `, FilterPolicy: ` + unknown + `}}}}}`, own},
		{"events", function + `{Events: ` + unknown + `}}`, grant},
		{"event", function + `{Events: {E: ` + unknown + `}}}`, grant},
		{"misplaced event", function + `{E: {Type: SNS, Properties: {` + event + `}}}}`, grant},
		{"misplaced subscription", function + `{S: {Type: AWS::SNS::Subscription, Properties: {}}}}`, grant},
		{"connector", `C: {Type: AWS::Serverless::Connector, Properties: {Source: {Type: AWS::SNS::Topic, Arn: ` + unknown + `},
			Destination: {Id: Audit}, Permissions: [Write]}}`, grant},
	} {
		s := applyToFakeServer(t, fmt.Sprintf(template, c.resource), setting(id, wire.AttrPolicy, c.policy))
		if got := s.stored[id].Get(wire.AttrPolicy); strings.Join(wire.GrantedTopics(got), " ") != news || !strings.Contains(got, "Deny") {
			t.Errorf("%s: the policy became %s", c.name, got)
		}
	}
}

func TestUnresolvedConnectorSkipsNoTopic(t *testing.T) {
	s := applyToFakeServer(t, `{Transform: AWS::Serverless-2016-10-31, Resources: {
		News: {Type: AWS::SNS::Topic, Properties: {TopicName: news}},
		C: {Type: AWS::Serverless::Connector, Properties: {Source: {Id: News}, Permissions: [Write],
			Destination: {Type: AWS::SQS::Queue, Arn: {"Fn::ImportValue": elsewhere}}}}}}`)
	if s.stored[queuefile.ID{Topic: "news"}] == nil {
		t.Errorf("skipped %v", s.failed)
	}
}
