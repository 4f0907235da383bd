package queuefile

import (
	"cmp"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// lastPart returns the name in an ARN or a queue URL.
func lastPart(text string) string { return text[strings.LastIndexAny(text, ":/")+1:] }

// nameIn returns the name of the queue or topic that an ARN or a queue URL refers to. It may belong to another stack.
func (t *template) nameIn(at tree.Pos, kind wire.Kind, v *tree.Value) (string, error) {
	text := v.Text()
	parse := wire.ParseARN
	example := t.arn("NAME")
	if kind == wire.TopicKind {
		parse = wire.ParseTopicARN
		example = wire.TopicARN(t.account.Region, t.account.ID, "NAME")
	}

	r := wire.Resource{Kind: kind, Name: lastPart(text)}
	region, account, _, isARN := parse(text)
	isURL := kind == wire.QueueKind && strings.Contains(text, "://") && wire.IsQueueName(r.Name)
	switch d, declared := t.defined[idOf(r)]; {
	case !v.IsSet():
		return "", at.Errorf("it names no %s; check the spelling and indentation of its properties", kind)
	case declared && d == nil:
		return "", at.Errorf("%s is skipped", r.String())
	case !isARN && !isURL && (!declared || (kind == wire.QueueKind && strings.HasPrefix(text, "arn:"))):
		return "", cmp.Or(v.Err(), at.Errorf("%q does not refer to a %s, whose ARN has the form %s", text, kind, example))
	case isARN && (region != t.account.Region || account != t.account.ID), isURL && !strings.Contains(text, "/"+t.account.ID+"/"):
		at.Warnf("%s is in another account or region: using this server's %s", text, r)
	}
	return r.Name, nil
}

// refer adds a queue or topic of another stack, unless the file declares it.
func (t *template) refer(at tree.Pos, r wire.Resource) (err error) {
	switch {
	case t.defined[idOf(r)] != nil:
		return nil
	case r.Kind == wire.TopicKind:
		err = t.addTopic(at, r.Name, settings{}, nil)
	default:
		err = t.imply(at, r.Name)
	}

	if err == nil {
		t.defined[idOf(r)].External = true
	}
	return err
}
