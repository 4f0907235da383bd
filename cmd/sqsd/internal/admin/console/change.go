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
	policy, err := v.redrivePolicy(f.DeadLetters)
	if policy != "" {
		req.Attributes = req.Attributes.With(wire.AttrRedrivePolicy, policy)
	}

	if err == nil {
		_, err = v.do(req)
	}
	p.next = "queue?done=created&name=" + f.Name
	return p.withError(err)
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
	default:
		p.next = "queue?done=purged&name=" + h.Name
		_, err = v.do(&wire.PurgeQueueRequest{QueueRef: ref(h.Name)})
	}
	return p.withError(err)
}
