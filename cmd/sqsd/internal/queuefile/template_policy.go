package queuefile

import (
	"cmp"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// policyTargets returns the references to the queues or topics of a policy resource.
func policyTargets(resource *tree.Value) (wire.Kind, []*tree.Value) {
	kind := wire.QueueKind
	many, one := "Queues", "Queue"
	if strings.HasPrefix(resource.Get("Type").Text(), topicType) {
		kind = wire.TopicKind
		many, one = "Topics", "TopicArn"
	}

	properties := resource.Get("Properties")
	return kind, append(oneOrMore(properties.Get(many)), oneOrMore(properties.Get(one))...)
}

// protectedBy returns the queues or topics of a policy resource, as far as they are known.
func protectedBy(resource *tree.Value) (ids []ID) {
	kind, targets := policyTargets(resource)
	for _, target := range targets {
		if name := lastPart(target.Text()); name != "" {
			ids = append(ids, idOf(wire.Resource{Kind: kind, Name: name}))
		}
	}
	return ids
}

// linkPolicy reads a policy resource. If that fails, its queues or topics lack a setting.
func (t *template) linkPolicy(id tree.Key, resource *tree.Value) {
	protected := protectedBy(resource)
	err := t.readIfCreated(id, resource, t.readPolicy, protected...)
	if len(protected) == 0 {
		t.skip(err, "policy "+id.Name)
	}
	for _, target := range protected {
		t.omit(err, "policy "+id.Name, target)
	}
}

// readPolicy attaches a policy resource to its queues or topics.
func (t *template) readPolicy(id tree.Key, resource *tree.Value) error {
	kind, targets := policyTargets(resource)
	document := resource.Get("Properties", "PolicyDocument")
	if !document.IsSet() || len(targets) == 0 {
		return id.Errorf("the policy needs a PolicyDocument, and Queues or Topics")
	}

	text, isPartial, err := policyText(id, kind, document)
	if err != nil {
		return err
	}

	for _, target := range targets {
		r := wire.Resource{Kind: kind}
		if r.Name, err = t.nameIn(target.Pos, kind, target); err == nil {
			err = t.refer(target.Pos, r)
		}
		if err != nil {
			t.skip(err, "a "+kind.String()+" of policy "+id.Name)
			continue
		}

		d := t.defined[idOf(r)]
		if earlier := d.Get(wire.AttrPolicy); earlier != "" && earlier != text {
			id.Warnf("policy %s replaces an earlier policy of %s", id.Name, r)
		}
		if text != "" || !isPartial {
			d.Attributes = d.Attributes.With(wire.AttrPolicy, text)
			d.HasPartialPolicy = isPartial
		}
	}
	return nil
}

// policyText validates a policy document. It leaves out the Allow statements with an unresolved value: those usually name a role or a
// service that does not exist here, and a policy grants less without them. The text is empty if no statement remains.
func policyText(id tree.Key, kind wire.Kind, document *tree.Value) (text string, isPartial bool, err error) {
	kept := document.NewList()
	for _, statement := range oneOrMore(document.Get("Statement")) {
		if _, err := statement.JSON(); tree.IsUnresolved(err) && statement.Get("Effect").Text() == "Allow" {
			tree.Warn(err, "an Allow statement of policy "+id.Name)
			isPartial = true
		} else {
			kept.Append(statement)
		}
	}

	if isPartial {
		resolved := document.NewMap()
		for key, v := range document.Fields() {
			resolved.Set(key, v)
		}
		resolved.Set(tree.Key{Pos: document.Pos, Name: "Statement"}, kept)
		document = resolved
	}
	if isPartial && kept.Len() == 0 {
		return "", true, nil
	}

	text, err = textOf(document, "PolicyDocument")
	text, invalid := idOf(wire.Resource{Kind: kind, Name: "any"}).Canonical(wire.AttrPolicy, text)
	if invalid != nil {
		err = cmp.Or(err, document.Errorf("%s", invalid.Text))
	}
	return text, isPartial, err
}
