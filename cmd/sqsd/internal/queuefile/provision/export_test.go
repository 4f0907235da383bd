package provision

import (
	"context"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// foreignServer has settings that sqsd rejects. The property tests in package cli cover sqsd itself.
type foreignServer struct {
	Server
	all []*queuefile.Definition
}

func (foreignServer) AtOnce() int { return 2 }

func (s foreignServer) Get(_ context.Context, id queuefile.ID, _ bool) (*queuefile.Definition, error) {
	if i := slices.IndexFunc(s.all, func(d *queuefile.Definition) bool { return d.ID == id }); i >= 0 {
		return s.all[i], nil
	}
	return nil, nil
}

func TestExportWarnsOfOmittedResourcesAndSettings(t *testing.T) {
	server := foreignServer{all: []*queuefile.Definition{
		{ID: queuefile.ID{Queue: "a"}, Tags: wire.Pairs{{Name: "aws:cloudformation:stack-name", Value: "shop"}}},
		{ID: queuefile.ID{Queue: "not.valid"}},
		setting(queuefile.ID{Queue: "b.fifo"}, "RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:r:1:a","maxReceiveCount":1}`),
		setting(queuefile.ID{Topic: "t.fifo"}, "ArchivePolicy", `{"MessageRetentionPeriod":1}`),
		setting(queuefile.ID{Topic: "t.fifo", Queue: "a"}, "FilterPolicy", `{"k":[{"unknown":1}]}`),
		setting(queuefile.ID{Topic: "t.fifo", Queue: "gone"}, "Owner", "1"),
	}}
	var ids []queuefile.ID
	for _, d := range server.all {
		ids = append(ids, d.ID)
	}
	var omitted, warnings []string
	omit := func(text string) { omitted = append(omitted, text) }
	warn := func(text string) { warnings = append(warnings, text) }
	list, err := Export(t.Context(), server, iam.Account{ID: "1", Region: "r"}, ids, omit, warn, nil)
	if err != nil {
		t.Fatal(err)
	}
	const want = "- name: a\n- name: b.fifo\n- topic: t.fifo\n  subscriptions:\n    - queue: gone\n      grant: false\n"
	if got, err := list.YAML(); got != want || err != nil {
		t.Errorf("got\n%s%v", got, err)
	}
	if named := []string{"not.valid", "subscription of a"}; !slices.EqualFunc(omitted, named, strings.Contains) {
		t.Errorf("omitted %q, want %q", omitted, named)
	}
	named := []string{"tag aws:cloudformation", "RedrivePolicy", "ArchivePolicy", "does not exist"}
	if !slices.EqualFunc(warnings, named, strings.Contains) {
		t.Errorf("got %q, want warnings about %q", warnings, named)
	}
}

func TestExportWarnsOfManagedSSEBesideAKMSKey(t *testing.T) {
	for managed, want := range map[string][]string{"true": {"omitting " + wire.AttrManagedSSE}, "false": nil} {
		q := setting(queuefile.ID{Queue: "q"}, wire.AttrKMSMasterKeyID, "alias/orders")
		q.Attributes = q.Attributes.With(wire.AttrManagedSSE, managed)
		var warnings []string
		server, warn := foreignServer{all: []*queuefile.Definition{q}}, func(text string) { warnings = append(warnings, text) }
		list, err := Export(t.Context(), server, iam.Account{ID: "1", Region: "r"}, []queuefile.ID{q.ID}, nil, warn, nil)
		if err != nil || !slices.EqualFunc(warnings, want, strings.Contains) {
			t.Fatalf("managed SSE %s: got the warnings %q (%v), want %q", managed, warnings, err, want)
		}
		if got, err := list.YAML(); err != nil || !strings.Contains(got, "alias/orders") || strings.Contains(got, "true") {
			t.Errorf("managed SSE %s: want only the KMS key, got\n%s%v", managed, got, err)
		}
	}
}

func TestExportOmitsASettingThatDoesNotApplyToItsQueue(t *testing.T) {
	q := &queuefile.Definition{ID: queuefile.ID{Queue: "a.fifo"}, Tags: wire.Pairs{{Name: wire.MaxDelayTag, Value: "30d"}}}
	warning := ""
	if kept := portable(q, func(text string) { warning = text }); len(kept.Tags) > 0 || !strings.Contains(warning, wire.MaxDelayTag) {
		t.Errorf("kept the tags %v, with the warning %q", kept.Tags, warning)
	}
}

func TestExportWritesOnlyTagsThatAFileMayHave(t *testing.T) {
	q := &queuefile.Definition{
		ID:   queuefile.ID{Queue: "q"},
		Tags: wire.Pairs{{Name: wire.SizeLimitTag, Value: "1.500MiB"}, {Name: "sqsd:max-inflight", Value: "1"}},
	}
	var warning string
	kept := portable(q, func(text string) { warning = text })
	if !slices.Equal(kept.Tags, wire.Pairs{{Name: wire.SizeLimitTag, Value: "1572864"}}) || !strings.Contains(warning, "sqsd:max-inflight") {
		t.Errorf("the tags are %v, and the warning is %q", kept.Tags, warning)
	}
}

func TestExportKeepsAnOversizedPolicyThatRestrictsAccess(t *testing.T) {
	for effect, isKept := range map[string]bool{"Allow": false, "Deny": true} {
		statement := `{"Effect":"` + effect + `","Principal":"*","Action":"*"}`
		policy := `{"Id":"` + strings.Repeat("x", wire.MaxPolicyBytes) + `","Statement":` + statement + `}`
		warning := ""
		kept := portable(setting(queuefile.ID{Queue: "q"}, wire.AttrPolicy, policy), func(text string) { warning = text })
		if (kept.Get(wire.AttrPolicy) == policy) != isKept || !strings.Contains(warning, wire.AttrPolicy) {
			t.Errorf("%s: kept %d attributes, with the warning %.200q", effect, len(kept.Attributes), warning)
		}
	}
}
