package queuefile

import (
	"slices"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// skip records a fault, which leaves the given entries out of the result, even if they have been added. err may be nil.
func (r *reader) skip(err error, what string, ids ...ID) {
	if err == nil {
		return
	}

	tree.Fault(err, what)
	for _, id := range ids {
		r.skipped[id] = true
	}
}

// someSubscription stands for a subscription that cannot be read, and whose queue may thus be unknown.
func someSubscription(topic string) ID { return ID{Topic: topic, Queue: "*"} }

// MaySkipSubscription reports whether the file may declare a subscription that it skips. An unreadable one may also lack its topic.
func (f *File) MaySkipSubscription(topic, queue string) bool {
	ids := []ID{{Topic: topic}, {Topic: topic, Queue: queue}, someSubscription(topic), someSubscription("")}
	return slices.ContainsFunc(ids, func(id ID) bool { return f.Skipped[id] })
}

// skipUnresolved is like skip for an unresolved value. It returns any other error.
func (r *reader) skipUnresolved(err error, what string, ids ...ID) error {
	if !tree.IsUnresolved(err) {
		return err
	}
	r.skip(err, what, ids...)
	return nil
}

// reject handles an entry that cannot be read. It returns the error of an invalid one, unless SkipInvalid is set.
func (r *reader) reject(err error, what string, ids ...ID) error {
	if !r.SkipInvalid {
		return r.skipUnresolved(err, what, ids...)
	}
	r.skip(err, what, ids...)
	return nil
}

// dispensable lists the properties that affect neither messages nor access in sqsd. It encrypts with its own keys instead of KMS.
var dispensable = []string{
	wire.AttrKMSMasterKeyID, wire.AttrKMSReusePeriod, wire.AttrManagedSSE,
	"ArchivePolicy", "DeliveryStatusLogging", "DisplayName", "SignatureVersion", "TracingConfig",
}

// omit handles a setting that cannot be read. The entry is skipped, because the default in the setting's place could lose messages or
// admit other clients. err may be nil.
func (r *reader) omit(err error, setting string, id ID) {
	if r.OmitSettings || slices.Contains(dispensable, setting) {
		tree.Warn(err, setting+" of "+id.String())
	} else {
		r.skip(err, id.String()+", which needs its "+setting, id)
	}
}

// omitUnresolved is like omit for an unresolved value. It returns any other error.
func (r *reader) omitUnresolved(err error, setting string, id ID) error {
	if !tree.IsUnresolved(err) {
		return err
	}
	r.omit(err, setting, id)
	return nil
}

// omitKey handles a misspelled or misplaced key of a declaration like a setting that cannot be read.
func (r *reader) omitKey(key tree.Key, what string, ids ...ID) {
	if r.OmitSettings {
		warnAboutKey(key, what)
	} else {
		r.skip(key.Errorf("%s has no meaning here; check its spelling and indentation", key.Name), what, ids...)
	}
}

// checkMembers looks for unknown keys in an attribute that the server takes as JSON, and in which it would overlook them.
func (r *reader) checkMembers(id ID, attribute string, v *tree.Value) {
	var known []string
	switch {
	case attribute == wire.AttrRedriveAllowPolicy:
		known = []string{"redrivePermission", "sourceQueueArns"}
	case attribute == wire.AttrRedrivePolicy && id.IsQueue():
		known = []string{"deadLetterTargetArn", "maxReceiveCount"}
	case attribute == wire.AttrRedrivePolicy:
		known = []string{"deadLetterTargetArn"}
	default:
		return
	}

	for key := range v.Fields() {
		if !slices.Contains(known, key.Name) {
			r.omitKey(key, id.String(), id)
		}
	}
}

// skipDependents skips whatever needs a skipped entry, directly or indirectly.
func (r *reader) skipDependents(all []*Definition) {
	var pending []ID
	dependents := map[ID][]ID{}
	for _, d := range all {
		if r.skipped[d.ID] {
			pending = append(pending, d.ID)
		}
		for _, needed := range d.Needs() {
			dependents[needed] = append(dependents[needed], d.ID)
		}
	}

	for ; len(pending) > 0; pending = pending[1:] {
		for _, id := range dependents[pending[0]] {
			if !r.skipped[id] {
				r.skip(r.defined[id].at.Errorf("%s is skipped", pending[0].String()), id.String(), id)
				pending = append(pending, id)
			}
		}
	}
}

// removeSkipped takes the skipped entries and their dependents out of a result.
func (r *reader) removeSkipped(f *File) {
	r.skipDependents(slices.Concat(f.Queues, f.Topics, f.Subscriptions))
	for id := range r.skipped {
		if topic := r.defined[ID{Topic: id.Topic}]; topic != nil && !r.OmitSettings {
			topic.LacksSubscription = true
		}
	}

	isSkipped := func(d *Definition) bool { return r.skipped[d.ID] }
	f.Queues = slices.DeleteFunc(f.Queues, isSkipped)
	f.Topics = slices.DeleteFunc(f.Topics, isSkipped)
	f.Subscriptions = slices.DeleteFunc(f.Subscriptions, isSkipped)
	for queue, topics := range f.Grants {
		f.Grants[queue] = slices.DeleteFunc(topics, func(topic string) bool {
			return r.skipped[ID{Topic: topic}] || r.skipped[ID{Topic: topic, Queue: queue}]
		})
	}
}
