package linearize

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/model/spec"
	"sqsd/wire"
)

// nameState is the porcupine state of a queue name: a register that is empty or holds a queue's attributes.
type nameState struct {
	exists     bool
	attributes wire.Pairs // settable attributes; extensions depend on time, so only spec checks them
	tags       wire.Pairs
	wasDeleted bool
	// deletedFrom and deletedBy bound the time of the latest deletion.
	deletedFrom, deletedBy int64
	earliest               int64 // lower bound on the time of the latest linearized change
}

func (s nameState) equal(other nameState) bool {
	hasSameTimes := s.earliest == other.earliest && s.deletedFrom == other.deletedFrom && s.deletedBy == other.deletedBy
	return hasSameTimes && s.exists == other.exists && s.wasDeleted == other.wasDeleted &&
		slices.Equal(s.attributes, other.attributes) && slices.Equal(s.tags, other.tags)
}

// nameInput is an operation on a queue name.
type nameInput struct {
	op        *model.Operation
	window    int64 // the deleted-queue window, in ns
	tolerance int64
	arn       string // the queue's ARN, which appears in its policy; empty if the history has no account
	listed    bool   // for a listing, whether it includes the name
	addsID    bool   // for an edit of a permission, whether it gives the policy an Id
}

// nameModel is nondeterministic, because an operation of unknown outcome may have had no effect.
var nameModel = porcupine.NondeterministicModel{
	Init:  func() []any { return []any{nameState{}} },
	Equal: func(a, b any) bool { return a.(nameState).equal(b.(nameState)) },
	Step: func(state, input, _ any) []any {
		s := state.(nameState)
		in := input.(nameInput)
		next := s.next(&in)

		switch in.op.Request.(type) {
		case *wire.AddPermissionRequest, *wire.RemovePermissionRequest: // a client cannot tell the data format, so only spec checks it
			in.addsID = true
			next = append(next, s.next(&in)...)
		}
		return next
	},
	DescribeOperation: func(input, _ any) string { in := input.(nameInput); return in.String() },
	DescribeState:     func(state any) string { s := state.(nameState); return s.String() },
}

// next returns the states that may follow an operation.
func (s nameState) next(in *nameInput) []any {
	if in.changes() {
		s.earliest = max(s.earliest, in.op.Call)
	}

	if in.op.Unknown {
		return s.possibleStates(in)
	}
	if !s.step(in) {
		return nil
	}
	return []any{s}
}

// changes reports whether an operation may be a command. A command's time never precedes its call, whereas a read's time may.
func (in *nameInput) changes() bool {
	switch in.op.Request.(type) {
	case *wire.CreateQueueRequest, *wire.DeleteQueueRequest, *wire.SetQueueAttributesRequest, *wire.PurgeQueueRequest:
		return in.op.Err == nil
	}
	return in.op.Err == nil && isEdit(in.op.Request)
}

// isRead reports whether an operation leaves every state unchanged, as reads and rejected requests do.
func (in *nameInput) isRead() bool { return !in.op.Unknown && !in.changes() }

// possibleStates returns the states that may follow an operation of unknown outcome.
func (s nameState) possibleStates(in *nameInput) []any {
	after := s
	switch r := in.op.Request.(type) {
	case *wire.CreateQueueRequest:
		if !s.exists {
			after.create(r)
		}
	case *wire.DeleteQueueRequest:
		after.remove(in)
	case *wire.SetQueueAttributesRequest:
		after.set(r.Attributes)
	default:
		after.edit(in)
	}

	return []any{after, s} // porcupine merges equal states
}

// step checks a response and advances the state.
func (s *nameState) step(in *nameInput) bool {
	if in.op.Err != nil {
		return s.rejects(in)
	}

	switch r := in.op.Request.(type) {
	case *wire.CreateQueueRequest:
		if s.exists {
			return slices.Contains(s.differences(r), "")
		}
		early := s.wasDeleted && in.op.Return+in.tolerance < s.deletedFrom+in.window
		s.create(r)
		return !early
	case *wire.DeleteQueueRequest:
		existed := s.exists
		s.remove(in)
		return existed
	case *wire.SetQueueAttributesRequest:
		s.set(r.Attributes)
		return s.exists
	case *wire.GetQueueAttributesRequest:
		return s.exists && s.shows(in)
	case *wire.ListQueuesRequest:
		return s.exists == in.listed
	case *wire.ListQueueTagsRequest:
		got, ok := in.op.Response.(*wire.ListQueueTagsResponse)
		return s.exists && ok && slices.Equal(got.Tags, s.tags)
	}
	return s.exists && s.edit(in) == nil
}

func (s *nameState) rejects(in *nameInput) bool {
	switch in.op.Err.Code {
	case wire.QueueDoesNotExist:
		return !s.exists
	case wire.QueueNameExists:
		r, ok := in.op.Request.(*wire.CreateQueueRequest)
		return ok && s.exists && slices.ContainsFunc(s.differences(r), func(d string) bool { return d != "" })
	case wire.QueueDeletedRecently:
		return !s.exists && s.wasDeleted && in.op.Call-in.window-in.tolerance <= s.deletedBy
	}

	if edited := *s; s.exists && isEdit(in.op.Request) {
		err := edited.edit(in)
		return err != nil && err.Code == in.op.Err.Code
	}
	return true
}

// differences compares a request with the queue in each way that may apply. The state has no extensions, so it does not show which settings
// are in effect, and those of an import's request may or may not match.
func (s *nameState) differences(r *wire.CreateQueueRequest) []string {
	tags := s.tags
	plain := *r
	plain.Attributes = wire.WithoutExtensions(r.Attributes)
	for _, name := range wire.SettingTags() {
		if _, found := r.Tags.Get(name); !found {
			tags = tags.Without(name)
		}
	}

	return []string{plain.Difference(s.attributes, tags, false),
		plain.Difference(s.attributes, spelledAs(tags, r.Tags), false), r.Difference(s.attributes, s.tags, false)}
}

// spelledAs returns a queue's tags, with the request's spelling of each setting that has the same value.
func spelledAs(tags, requested wire.Pairs) wire.Pairs {
	for _, tag := range requested {
		text, found := tags.Get(tag.Name)
		own, ownErr := wire.CanonicalSetting(tag.Name, text)
		wanted, wantedErr := wire.CanonicalSetting(tag.Name, tag.Value)
		if found && ownErr == nil && wantedErr == nil && own == wanted {
			tags = tags.With(tag.Name, tag.Value)
		}
	}
	return tags
}

func (s *nameState) create(r *wire.CreateQueueRequest) {
	s.exists = true
	s.attributes = wire.MergeAttributes(wire.DefaultAttributes(wire.IsFIFO(r.QueueName)), wire.WithoutExtensions(r.Attributes))
	s.tags, _ = wire.MergeTags(nil, r.Tags)
}

func (s *nameState) remove(in *nameInput) {
	if s.exists {
		*s = nameState{wasDeleted: true, deletedFrom: s.earliest, deletedBy: in.op.End(), earliest: s.earliest}
	}
}

func (s *nameState) set(attributes wire.Pairs) {
	if s.exists {
		s.attributes = wire.MergeAttributes(s.attributes, wire.WithoutExtensions(attributes))
	}
}

// optionalAttributes are returned only if they were set.
var optionalAttributes = []string{wire.AttrPolicy, wire.AttrRedrivePolicy, wire.AttrRedriveAllowPolicy, wire.AttrKMSMasterKeyID,
	wire.AttrKMSReusePeriod}

// shows reports whether the settable attributes in a response match the register.
func (s *nameState) shows(in *nameInput) bool {
	got, ok := in.op.Response.(*wire.GetQueueAttributesResponse)
	if !ok {
		return false
	}

	for _, pair := range got.Attributes {
		if pair.Name == wire.AttrPolicy && in.arn == "" {
			continue
		}
		value, ok := s.attributes.Get(pair.Name)
		if (ok && value != pair.Value) || (!ok && slices.Contains(optionalAttributes, pair.Name)) {
			return false
		}
	}
	return true
}

// String describes the operation for the visualization.
func (in *nameInput) String() string {
	o := in.op
	if _, listing := o.Request.(*wire.ListQueuesRequest); listing {
		return fmt.Sprintf("listed: %t", in.listed)
	}
	if o.Unknown {
		return describe.Request(o.Request) + ": unknown"
	}
	return describe.Request(o.Request) + ": " + describe.Result(o.Response, o.Err)
}

// String describes the state for the visualization.
func (s *nameState) String() string {
	switch {
	case s.exists:
		return "exists:" + describe.Pairs(s.attributes)
	case s.wasDeleted:
		return fmt.Sprintf("deleted between %s and %s", describe.Seconds(s.deletedFrom), describe.Seconds(s.deletedBy))
	}
	return "never created"
}

// catalogPartitions returns one partition for each queue name that may have been created. Sends and receives are included only if they
// failed with QueueDoesNotExist.
func catalogPartitions(h *model.History) (all []*Partition) {
	register := nameModel.ToModel()
	byName := map[string]*Partition{}

	for i := range h.Operations {
		o := &h.Operations[i]
		if r, ok := o.Request.(*wire.CreateQueueRequest); ok && (o.Unknown || o.Err == nil) && byName[r.QueueName] == nil {
			byName[r.QueueName] = &Partition{Queue: r.QueueName, model: register}
			all = append(all, byName[r.QueueName])
		}
	}

	for i := range h.Operations {
		o := &h.Operations[i]
		in := nameInput{op: o, window: h.Config.DeletedQueueWindow * 1e6, tolerance: h.Tolerance}
		if h.Config.Account != "" {
			in.arn = wire.QueueARN(h.Config.Region, h.Config.Account, o.Request.Resource().Key())
		}

		if req, ok := o.Request.(*wire.ListQueuesRequest); ok {
			for _, p := range all {
				if in.listed, ok = listedName(req, o, p.Queue); ok {
					p.add(o, in)
				}
			}
		} else if p := byName[o.Request.Resource().Key()]; p != nil && concernsCatalog(o) {
			p.add(o, in)
		}
	}
	return all
}

// concernsCatalog reports whether an operation changes or observes the state of a queue name.
func concernsCatalog(o *model.Operation) bool {
	switch o.Request.(type) {
	case *wire.CreateQueueRequest, *wire.DeleteQueueRequest, *wire.SetQueueAttributesRequest:
		return true
	case *wire.GetQueueURLRequest, *wire.GetQueueAttributesRequest, *wire.ListQueueTagsRequest:
		return !o.Unknown
	case *wire.DeleteMessageRequest, *wire.ChangeMessageVisibilityRequest:
		return false // QueueDoesNotExist may refer to the handle's queue, an earlier one of the same name
	}

	return isEdit(o.Request) || (!o.Unknown && o.Err != nil && o.Err.Code == wire.QueueDoesNotExist)
}

// listedName reports whether a listing includes a name; ok is false if the name is outside the range of the page.
func listedName(req *wire.ListQueuesRequest, o *model.Operation, name string) (listed, ok bool) {
	resp, hasResponse := o.Response.(*wire.ListQueuesResponse)
	if o.Unknown || !hasResponse || !strings.HasPrefix(name, req.QueueNamePrefix) || (name <= req.After && req.After != "") {
		return false, false
	}
	if (resp.NextToken != "" && name > resp.NextToken) || len(resp.QueueURLs) >= spec.MaxListed {
		return false, false
	}
	return slices.Contains(resp.QueueURLs, name), true
}
