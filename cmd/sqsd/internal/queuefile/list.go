package queuefile

import (
	"cmp"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// defaultMaxReceives applies to a queue with deadLetters but without maxReceives.
const defaultMaxReceives = "5"

// readList reads a queue list. Nothing in a list comes from outside, so an entry with any problem is invalid.
func (r *reader) readList(list *tree.Value) error {
	r.ignoreOptions("a queue list")
	if len(r.file.Duplicates) > 0 {
		return r.file.Duplicates[0]
	}

	var subscribed []tree.Key
	for _, item := range list.Items() {
		var named []tree.Key
		var err error
		id := ID{Queue: item.Get("name").Text()}
		switch {
		case item.Kind() != tree.Map:
			err = cmp.Or(item.Err(), item.Errorf(`expected a queue, such as "name: jobs", with a space after the colon`))
		case item.Peek("topic") != nil:
			id = ID{Topic: item.Get("topic").Text()}
			named, err = r.readListTopic(item)
		default:
			err = r.readListItem(item)
		}

		if err != nil && !r.SkipInvalid {
			return err
		}

		what := id.String()
		if id == (ID{}) {
			what = "an entry"
		}
		r.skip(err, what, id)
		subscribed = append(subscribed, named...)
	}

	for _, q := range subscribed {
		if err := r.imply(q.Pos, q.Name); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) readListItem(item *tree.Value) error {
	q := newQueue(item.Pos, item.Get("name").Text())
	for key, v := range item.Fields() {
		var err error
		switch key.Name {
		case "name", "deadLetters", "maxReceives":
			err = v.Expect(tree.Scalar, key.Name)
		case "attributes":
			err = eachField(v, key.Name, func(name string, v *tree.Value) error {
				r.checkMembers(q.id(), name, v)
				return q.setWithUnits(name, v)
			})
		case "tags":
			err = eachField(v, key.Name, func(name string, v *tree.Value) error {
				text, err := textOf(v, name)
				return cmp.Or(err, q.tag(name, text))
			})
		default:
			err = key.Errorf("unknown key %q: use name, attributes, tags, deadLetters or maxReceives", key.Name)
		}
		if err != nil {
			return err
		}
	}

	target := item.Get("deadLetters")
	receives := item.Get("maxReceives")
	_, hasPolicy := q.attributes[wire.AttrRedrivePolicy]
	switch {
	case q.name == "":
		return item.Errorf("the queue has no name")
	case target.Text() == "" && receives.Text() != "":
		return receives.Errorf("maxReceives requires deadLetters, the name of the dead-letter queue")
	case target.Text() == "":
	case hasPolicy:
		return target.Errorf("deadLetters conflicts with the RedrivePolicy attribute: remove one of them")
	default:
		if err := r.redriveTo(q, target.Pos, target.Text(), cmp.Or(receives.Text(), defaultMaxReceives)); err != nil {
			return err
		}
	}

	if err := r.add(q); err != nil {
		return err
	}
	q.definition.OmitsMaxReceives = target.Text() != "" && receives.Text() == ""
	return nil
}

// eachField calls visit for the entries of an optional mapping, until it fails.
func eachField(m *tree.Value, name string, visit func(name string, v *tree.Value) error) error {
	if !m.IsSet() {
		return nil
	}
	if err := m.Expect(tree.Map, name); err != nil {
		return err
	}

	for key, v := range m.Fields() {
		if err := visit(key.Name, v); err != nil {
			return err
		}
	}
	return nil
}

// setWithUnits sets an attribute whose number may have a unit, such as 14d or 256KiB.
func (q *queue) setWithUnits(name string, v *tree.Value) error {
	if err := q.set(name, v); err != nil {
		return err
	}

	plain, err := value.NormalizeAttribute(name, q.attributes[name])
	if err != nil {
		return v.Errorf("%s: %q: %v", name, q.attributes[name], err)
	}
	q.attributes[name] = plain
	return nil
}
