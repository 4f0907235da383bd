package console

import (
	"net/http"

	"sqsd/wire"
)

// createPage is the form for a new queue.
type createPage struct {
	Name        string
	DeadLetters redriveFields
}

func create(v *visit) page {
	f := &createPage{Name: v.PostFormValue("name"), DeadLetters: redriveFields{v.PostFormValue("dead-letters"), v.PostFormValue("receives")}}
	p := page{template: "create", title: "Create queue", data: f}
	if v.Method != http.MethodPost {
		return p
	}

	req := &wire.CreateQueueRequest{QueueName: f.Name}
	if wire.IsFIFO(f.Name) {
		req.Attributes = req.Attributes.With(wire.AttrFIFOQueue, "true")
	}
	policy, err := v.redrivePolicy(f.DeadLetters, redriveFields{})
	if policy != "" {
		req.Attributes = req.Attributes.With(wire.AttrRedrivePolicy, policy)
	}

	if err == nil {
		err = v.doCreate(req, &wire.GetQueueURLRequest{QueueName: f.Name})
	}
	p.next = "queue?done=created&name=" + f.Name
	return p.withError(err)
}

// doCreate creates a queue or topic. Unlike the API, it fails if that exists, which the request read finds out.
func (v *visit) doCreate(create, read wire.Request) *wire.Error {
	existed := v.exists(read)
	_, err := v.do(create)
	if r := create.Resource(); err == nil && existed {
		return wire.Errorf(wire.InvalidParameterValue, "Nothing was created: %v %s already exists.", r.Kind, r.Name)
	}
	return err
}

// removePage asks the user to type the queue's name before it destroys data.
type removePage struct {
	queueHead
	Confirmation confirmation
}

func remove(v *visit, h *queueHead) page {
	f := &removePage{*h, confirmationOf(wire.Queue(h.Name), "", "")}
	p := page{template: "remove", title: h.Name, data: f}

	var err *wire.Error
	switch {
	case v.Method != http.MethodPost:
		return p
	case v.PostFormValue("what") == "queue":
		p.next = "./?done=deleted"
		_, err = v.do(&wire.DeleteQueueRequest{QueueRef: ref(h.Name)})
	case v.PostFormValue("what") == "messages":
		p.next = "queue?done=purged&name=" + h.Name
		_, err = v.do(&wire.PurgeQueueRequest{QueueRef: ref(h.Name)})
	}
	return p.withError(err)
}
