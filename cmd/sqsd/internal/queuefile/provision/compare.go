package provision

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// Difference is an attribute or tag whose current value differs from the queue file.
type Difference struct {
	Of         queuefile.ID
	Name       string // of the attribute or tag
	IsTag      bool
	Is, Wanted string
	Deletes    string // what the update would delete, if anything
}

// What names the attribute or tag for display.
func (d Difference) What() string {
	if d.IsTag {
		return "tag " + d.Name
	}
	return d.Name
}

func (d Difference) affectsCopies() bool {
	return d.Name == wire.AttrPolicy || d.Name == wire.SizeLimitTag
}

func (d Difference) String() string {
	return fmt.Sprintf("%s is %q, but the file specifies %q", d.What(), d.Is, d.Wanted)
}

const scopeBody = "MessageBody"

// snsDefaults are the values that validation has replaced by the empty one.
var snsDefaults = map[string]string{
	wire.AttrContentBasedDedup: "false", wire.AttrRawDelivery: "false", wire.AttrFilterPolicyScope: "MessageAttributes",
}

// Compare returns the differences between what a server has and a validated definition, and the change that removes them. It ignores
// attributes and tags that the definition omits, unless they conflict with it.
func Compare(current, wanted *queuefile.Definition) (all []Difference, change *queuefile.Definition) {
	change = &queuefile.Definition{ID: wanted.ID}
	for _, p := range withDependents(current, wanted) {
		is := cmp.Or(current.Get(p.Name), snsDefaults[p.Name])
		p.Value = cmp.Or(p.Value, snsDefaults[p.Name])
		if !agrees(current, is, p) {
			all = append(all, Difference{wanted.ID, p.Name, false, is, p.Value, lossOf(current, p)})
			change.Attributes = append(change.Attributes, p)
		}
	}
	if period := wanted.Get(wire.AttrKMSReusePeriod); period != "" && len(all) > 0 { // turning KMS off would reset it
		change.Attributes = change.Attributes.With(wire.AttrKMSReusePeriod, period)
	}
	orderFilter(current, wanted, change)

	for _, p := range wanted.Tags {
		is, found := current.Tags.Get(p.Name)
		if slices.Contains(current.InactiveTags, p.Name) {
			is += " (not in effect)"
		}

		if !found || !wire.SameTagValue(p.Name, is, p.Value) {
			all = append(all, Difference{wanted.ID, p.Name, true, is, p.Value, ""})
			change.Tags = append(change.Tags, p)
		}
	}
	return all, change
}

func agrees(current *queuefile.Definition, is string, wanted wire.Pair) bool {
	switch one := (wire.Pairs{wanted}); {
	case is == wanted.Value:
		return true
	case wanted.Name == wire.AttrPolicy && wanted.Value == "":
		return hasDefaultPolicy(current)
	case wanted.Name == wire.AttrPolicy:
		return wire.SamePolicyText(is, wanted.Value)
	case current.IsQueue():
		return wire.DifferingAttribute(current.Attributes, one) == ""
	case wanted.Name == wire.AttrFilterPolicy:
		return filter.Equal(is, wanted.Value)
	case wanted.Name == wire.AttrDeliveryPolicy && !current.IsTopic(): // the server reports it completed
		return wire.CompleteDeliveryPolicy(is) == wire.CompleteDeliveryPolicy(wanted.Value)
	default:
		return wire.Agrees(current.Attributes, one)
	}
}

func hasDefaultPolicy(d *queuefile.Definition) bool {
	return d.IsTopic() && wire.SamePolicyText(d.Get(wire.AttrPolicy), wire.DefaultTopicPolicy(d.Get("TopicArn")))
}

// withDependents returns the wanted attributes, with the defaults of those whose current values would contradict them.
func withDependents(current, wanted *queuefile.Definition) wire.Pairs {
	all := wanted.Attributes
	policy, hasPolicy := all.Get(wire.AttrFilterPolicy)
	scope, hasScope := all.Get(wire.AttrFilterPolicyScope)
	switch {
	case wanted.IsQueue():
		if wanted.OmitsMaxReceives && current.DeadLetterQueue() != "" {
			all = withStoredMaxReceives(current, wanted)
		}
		if wire.CheckAttributes(wire.MergeAttributes(current.Attributes, all)) != nil {
			return all.With(wire.AttrFIFOThroughputLimit, "perQueue")
		}
	case policy != "": // it must mean the same as on a new subscription
		return all.With(wire.AttrFilterPolicyScope, scope)
	case hasPolicy || current.Get(wire.AttrFilterPolicy) == "": // SNS hides the scope without a policy
		return all.Without(wire.AttrFilterPolicyScope)
	case hasScope && scope != scopeBody:
		if p, err := filter.Parse(current.Get(wire.AttrFilterPolicy)); err == nil && p.IsNested() {
			return all.With(wire.AttrFilterPolicy, "")
		}
	}
	return all
}

// withStoredMaxReceives returns a queue's wanted attributes, with the count of its current RedrivePolicy.
func withStoredMaxReceives(current, wanted *queuefile.Definition) wire.Pairs {
	stored, _ := wire.ParseRedrivePolicy(current.Get(wire.AttrRedrivePolicy)) // both have been validated
	policy, _ := wire.ParseRedrivePolicy(wanted.Get(wire.AttrRedrivePolicy))
	policy.MaxReceiveCount = cmp.Or(stored.MaxReceiveCount, policy.MaxReceiveCount)
	return wanted.Attributes.With(wire.AttrRedrivePolicy, policy.String())
}

// orderFilter arranges a change of a filter, whose policy and scope take a request each. A nested policy needs the scope MessageBody at all
// times, and a subscription without a policy may hide either scope.
func orderFilter(current, wanted, change *queuefile.Definition) {
	scope := change.Get(wire.AttrFilterPolicyScope)
	isNew := current.Get(wire.AttrFilterPolicy) == "" && change.Get(wire.AttrFilterPolicy) != ""
	if isNew {
		scope = cmp.Or(wanted.Get(wire.AttrFilterPolicyScope), snsDefaults[wire.AttrFilterPolicyScope])
	}
	if isNew || scope == scopeBody { // otherwise the order of the names is right
		first := wire.Pairs{{Name: wire.AttrFilterPolicyScope, Value: scope}}
		change.Attributes = slices.Concat(first, change.Attributes.Without(wire.AttrFilterPolicyScope))
	}
}
