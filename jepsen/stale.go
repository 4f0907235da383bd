package jepsen

import (
	"fmt"

	"sqsd/model"
	"sqsd/wire"
)

// tagged is the interval in which a tag certainly existed: from the response to TagQueue until the first UntagQueue request.
type tagged struct{ from, to int64 }

// staleLists finds stale reads: tag listings that lack a tag which certainly existed. Clients use each key once. A linearizability search
// would find them too, but gives up when many outcomes are unknown.
func staleLists(attempts []*Attempt) (wrong []error) {
	tags := map[string]map[string]*tagged{} // by queue and key
	tag := func(queue, key string) *tagged {
		if tags[queue] == nil {
			tags[queue] = map[string]*tagged{}
		}
		if tags[queue][key] == nil {
			tags[queue][key] = &tagged{model.Never, model.Never}
		}
		return tags[queue][key]
	}

	for _, a := range attempts {
		switch r := a.Request.(type) {
		case *wire.TagQueueRequest:
			for _, pair := range r.Tags {
				if t := tag(r.Name, pair.Name); a.Outcome == Succeeded {
					t.from = min(t.from, a.Return)
				}
			}
		case *wire.UntagQueueRequest:
			for _, key := range r.TagKeys {
				t := tag(r.Name, key)
				t.to = min(t.to, a.Call)
			}
		}
	}

	for _, a := range attempts {
		list, ok := a.Response.(*wire.ListQueueTagsResponse)
		if !ok || a.Outcome != Succeeded {
			continue
		}
		queue := a.Request.(*wire.ListQueueTagsRequest).Name
		for key, t := range tags[queue] {
			if _, has := list.Tags.Get(key); !has && t.from < a.Call && a.Return < t.to {
				wrong = append(wrong, fmt.Errorf("%s violated, client %d, node %d, operation %d: the tags of queue %s lack %s, which was there",
					model.Linearizable, a.Client, a.Node, a.ID, queue, key))
				break
			}
		}
	}
	return wrong
}
