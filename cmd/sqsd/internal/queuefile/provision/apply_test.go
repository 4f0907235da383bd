package provision

import (
	"context"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/iam"
	"sqsd/wire"
)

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

func (*closedServer) Create(context.Context, *queuefile.Definition) error { return nil }
func (*closedServer) Created(queuefile.ID)                                {}
func (*closedServer) Failed(_ *queuefile.Definition, err error) error     { return err }

func applyToClosedServer(t *testing.T, list string) (policies []string, _ error) {
	file, err := queuefile.Parse("queues.yaml", list, iam.Account{ID: wire.DefaultAccount, Region: "us-east-1"}, queuefile.Options{})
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
