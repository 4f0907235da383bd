package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

// Server reads and writes queues, topics and subscriptions.
type Server interface {
	// Get returns nil if there is no such thing. It may omit the tags unless withTags is set.
	Get(ctx context.Context, id queuefile.ID, withTags bool) (*queuefile.Definition, error)
	Create(ctx context.Context, d *queuefile.Definition) error
	// Update sets attributes and tags: those of a queue at once, and the others in order.
	Update(ctx context.Context, change *queuefile.Definition) error
	// AtOnce is how many calls of the other methods may overlap.
	AtOnce() int
}

// Reporter tells the user what [Apply] does, or would do.
type Reporter interface {
	Created(id queuefile.ID)
	Differs(d Difference)
	Granted(queue string, topics []string)
	Warn(text string)
	// Failed returns nil to skip the definition, or the error that ends Apply.
	Failed(d *queuefile.Definition, err error) error
}

// Options modify [Apply].
type Options struct {
	DryRun bool
	// KeepExisting reports differences without updating them. Grants are still added.
	KeepExisting bool
	// Withhold, if set with KeepExisting, is called instead of adding a grant or subscription for a topic that already existed, or a
	// grant to a queue that did. A new topic that needs such a grant is withheld too, because its copies would be dropped.
	Withhold func(what string, id queuefile.ID)
	// Exclusive is set if no other client can change the server meanwhile.
	Exclusive bool
	Rules     copies.Rules
	// AllSubscriptions lists those of the server, which an update may affect. It may be nil.
	AllSubscriptions func(context.Context) ([]queuefile.ID, error)
}

type applier struct {
	Options
	file   *queuefile.File
	server Server
	report Reporter

	state    map[queuefile.ID]*queuefile.Definition // what the server has, or would have after a dry run
	created  map[queuefile.ID]bool                  // includes the topics that wait for [applier.createTopic]
	skipped  map[queuefile.ID]bool
	withheld map[queuefile.ID]bool                  // grants
	updated  map[queuefile.ID]bool                  // in a way that may make subscriptions refuse copies
	risks    map[queuefile.ID][]string              // of those updates, for a caller who may not read subscriptions
	liftable map[string]bool                        // queues whose RedriveAllowPolicy the file controls
	redrives map[queuefile.ID]*queuefile.Definition // changes that wait for their dead-letter queues

	subscriptions map[string][]*queuefile.Definition // those of the file, by topic
	grantors      map[string][]string                // the queues that must allow a topic
}

// Apply makes a server match a file, which it does not modify. It is idempotent, and deletes only what a [Difference] announces.
func Apply(ctx context.Context, file *queuefile.File, server Server, report Reporter, options Options) error {
	a := newApplier(file, server, report, options)
	if err := a.each(ctx, file.Queues, server.AtOnce(), (*applier).ensure); err != nil {
		return err
	}

	var redrives []*queuefile.Definition
	for _, q := range file.Queues {
		if change := a.redrives[q.ID]; change != nil {
			redrives = append(redrives, change)
		}
	}
	if err := a.each(ctx, redrives, 1, (*applier).setRedrive); err != nil { // one by one, because they change each other's targets
		return err
	}

	if err := a.each(ctx, file.Topics, server.AtOnce(), (*applier).ensure); err != nil {
		return err
	}
	if err := a.grant(ctx); err != nil { // before the subscriptions, so that no copy is refused in between
		return err
	}
	if err := a.each(ctx, file.Topics, server.AtOnce(), (*applier).createTopic); err != nil {
		return err
	}
	if err := a.each(ctx, file.Subscriptions, server.AtOnce(), (*applier).ensure); err != nil {
		return err
	}

	a.predictRefusals(ctx)
	return nil
}

func newApplier(file *queuefile.File, server Server, report Reporter, options Options) *applier {
	a := &applier{
		Options: options, file: file, server: server, report: report, state: map[queuefile.ID]*queuefile.Definition{},
		created: map[queuefile.ID]bool{}, skipped: map[queuefile.ID]bool{}, updated: map[queuefile.ID]bool{}, liftable: map[string]bool{},
		withheld: map[queuefile.ID]bool{}, risks: map[queuefile.ID][]string{}, redrives: map[queuefile.ID]*queuefile.Definition{},
		subscriptions: map[string][]*queuefile.Definition{}, grantors: map[string][]string{},
	}

	for _, s := range file.Subscriptions {
		a.subscriptions[s.Topic] = append(a.subscriptions[s.Topic], s)
	}
	for _, q := range file.Queues {
		for _, topic := range file.Grants[q.Queue] {
			a.grantors[topic] = append(a.grantors[topic], q.Queue)
		}
	}
	return a
}

// checkNeeds fails if something that a definition needs has been skipped.
func (a *applier) checkNeeds(d *queuefile.Definition) error {
	for _, id := range d.Needs() {
		if a.skipped[id] {
			return fmt.Errorf("%s is skipped", id)
		}
	}
	return nil
}

// skipIncomplete skips a new topic if one of its subscriptions is skipped, or will be. It reports whether it has.
func (a *applier) skipIncomplete(topic *queuefile.Definition) bool {
	isSkipped := func(s *queuefile.Definition) bool { return a.checkNeeds(s) != nil }
	if !topic.LacksSubscription && !slices.ContainsFunc(a.subscriptions[topic.Topic], isSkipped) {
		return false
	}
	a.skipped[topic.ID] = true
	a.report.Warn(fmt.Sprintf("skipping new %s, because it would accept messages that a skipped subscription never gets", topic.ID))
	return true
}

// createTopic creates a topic that [applier.ensure] has found missing. It follows the grants, because a rejected one skips subscriptions.
func (a *applier) createTopic(ctx context.Context, topic *queuefile.Definition) error {
	if !a.created[topic.ID] || a.skipIncomplete(topic) {
		return nil
	}
	return a.create(ctx, new(*topic))
}

// ensure creates or updates a queue or subscription, or updates a topic.
func (a *applier) ensure(ctx context.Context, declared *queuefile.Definition) error {
	current, err := a.server.Get(ctx, declared.ID, declared.IsQueue() || len(declared.Tags) > 0)
	if err != nil {
		return err
	}

	if declared.HasPartialPolicy && current != nil {
		if declared, err = withoutPartialPolicy(declared, current); err != nil {
			return err
		}
	}

	wanted := a.withGrants(declared, current)
	if wanted.Get(wire.AttrRedriveAllowPolicy) != "" {
		a.liftable[wanted.Queue] = current == nil || !a.KeepExisting
	}

	if current == nil {
		isSubscription := !wanted.IsQueue() && !wanted.IsTopic()
		if isSubscription && a.isProtected(queuefile.ID{Topic: wanted.Topic}) {
			a.Withhold("subscription", wanted.ID)
			return nil
		}
		if wanted.IsTopic() && a.skipIncomplete(wanted) { // already now, so that it gets no grants
			return nil
		}
		if wanted.IsTopic() && a.needsProtectedGrant(wanted.Topic) {
			a.skipped[wanted.ID] = true
			a.Withhold("topic", wanted.ID)
			return nil
		}
		if wanted.IsTopic() {
			a.created[wanted.ID] = true
			return nil
		}
		return a.create(ctx, wanted)
	}

	a.state[current.ID] = current
	differences, change := Compare(current, wanted)
	for _, d := range differences {
		a.report.Differs(d)
	}

	if a.KeepExisting || len(differences) == 0 {
		return nil
	}

	for _, d := range differences {
		if d.affectsCopies() {
			a.updated[d.Of] = true
			a.risks[d.Of] = append(a.risks[d.Of], a.riskOf(d))
		}
	}

	if err := a.postponeRedrive(change); err != nil {
		return err
	}
	return a.update(ctx, change)
}

// withoutPartialPolicy leaves the policy of an existing queue or topic alone, which may have the statements that the file could not
// resolve. It fails if that policy lacks one of the others.
func withoutPartialPolicy(declared, current *queuefile.Definition) (*queuefile.Definition, error) {
	if lostStatements(declared.Get(wire.AttrPolicy), current.Get(wire.AttrPolicy)) != "" {
		return nil, errors.New("its Policy lacks statements of the file, and cannot be replaced while others are unresolved: " +
			"supply the values that the warnings name")
	}

	rest := *declared
	rest.Attributes = rest.Attributes.Without(wire.AttrPolicy)
	return &rest, nil
}

// isProtected reports whether Withhold applies to a queue or topic.
func (a *applier) isProtected(id queuefile.ID) bool { return a.Withhold != nil && !a.created[id] }

func (a *applier) create(ctx context.Context, d *queuefile.Definition) error {
	for _, p := range d.Initial {
		d.Attributes = d.Attributes.With(p.Name, p.Value)
	}

	err := a.postponeRedrive(d)
	if err == nil && !a.DryRun {
		err = a.server.Create(ctx, d)
	}
	if err != nil {
		return err
	}

	a.state[d.ID] = d
	a.created[d.ID] = true
	a.report.Created(d.ID)
	if d.External {
		a.report.Warn(fmt.Sprintf("%s is neither declared nor on the server, so it lacks its settings: apply its own stack to set them", d.ID))
	}
	return nil
}

func (a *applier) update(ctx context.Context, change *queuefile.Definition) error {
	if !a.DryRun {
		if err := a.server.Update(ctx, change); err != nil {
			return err
		}
	}

	d := a.state[change.ID]
	d.Attributes = wire.SetAttributes(d.Attributes, change.Attributes...)
	d.Tags, _ = wire.MergeTags(d.Tags, change.Tags) // the server checks the limit
	return nil
}

func setting(id queuefile.ID, name, value string) *queuefile.Definition {
	return &queuefile.Definition{ID: id, Attributes: wire.Pairs{{Name: name, Value: value}}}
}

// postponeRedrive takes the redrive policy out of a queue's change if the server would reject it now.
func (a *applier) postponeRedrive(change *queuefile.Definition) error {
	name := change.DeadLetterQueue()
	if !change.IsQueue() || name == "" {
		return nil
	}

	switch target := a.state[queuefile.ID{Queue: name}]; {
	case target == nil || name == change.Queue: // a cycle
	case target.AllowsSource(a.queueARN(change.Queue)):
		return nil
	case !a.liftable[name]:
		return a.errExcluded(target, change.Queue)
	}

	a.redrives[change.ID] = setting(change.ID, wire.AttrRedrivePolicy, change.Get(wire.AttrRedrivePolicy))
	change.Attributes = change.Attributes.Without(wire.AttrRedrivePolicy)
	return nil
}

// restoreTimeout bounds the request that an interrupted [Apply] still makes.
const restoreTimeout = 10 * time.Second

// setRedrive sets a postponed redrive policy. A RedriveAllowPolicy can be narrowed later, so a server, and thus its export, can have a
// source that it excludes. That state is reached by admitting the one source for a moment.
func (a *applier) setRedrive(ctx context.Context, change *queuefile.Definition) error {
	target := a.state[queuefile.ID{Queue: change.DeadLetterQueue()}]
	switch {
	case a.skipped[change.ID]:
		return nil
	case target == nil || target.AllowsSource(a.queueARN(change.Queue)):
		return a.update(ctx, change)
	case !a.liftable[target.Queue]:
		return a.errExcluded(target, change.Queue)
	}

	restore := setting(target.ID, wire.AttrRedriveAllowPolicy, target.Get(wire.AttrRedriveAllowPolicy))
	sources := a.sourcesWith(target, change.Queue)
	err := a.update(ctx, setting(target.ID, wire.AttrRedriveAllowPolicy, allowing(sources[:min(len(sources), wire.MaxSourceQueueARNs)])))
	if err == nil {
		err = a.update(ctx, change)
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreTimeout)
	defer cancel()
	failed := a.update(ctx, restore) // also after an error, whose request may have taken effect
	if failed != nil {
		a.report.Warn(fmt.Sprintf("the RedriveAllowPolicy of %s may still allow %s: apply the file again", target.ID, change.Queue))
	}
	return cmp.Or(err, failed)
}

// sourcesWith returns the ARN of a source, followed by those that a dead-letter queue allows.
func (a *applier) sourcesWith(target *queuefile.Definition, source string) []string {
	policy, _ := wire.ParseRedriveAllowPolicy(target.Get(wire.AttrRedriveAllowPolicy)) // the attribute has been validated
	return append([]string{a.queueARN(source)}, policy.Sources...)
}

// allowing returns the narrowest RedriveAllowPolicy that allows some queue ARNs.
func allowing(sources []string) string {
	if len(sources) > wire.MaxSourceQueueARNs {
		return `{"redrivePermission":"allowAll"}`
	}
	return `{"redrivePermission":"byQueue","sourceQueueArns":["` + strings.Join(sources, `","`) + `"]}`
}

func (a *applier) errExcluded(target *queuefile.Definition, source string) error {
	return fmt.Errorf("its dead-letter queue %s has a RedriveAllowPolicy on the server that excludes it; apply a file that declares "+
		"another, or run sqsd queue set %[1]s 'RedriveAllowPolicy=%s'", target.Queue, allowing(a.sourcesWith(target, source)))
}

func (a *applier) queueARN(name string) string {
	return wire.QueueARN(a.file.Account.Region, a.file.Account.ID, name)
}

func (a *applier) topicARN(name string) string {
	return wire.TopicARN(a.file.Account.Region, a.file.Account.ID, name)
}
