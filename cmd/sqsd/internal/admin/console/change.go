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

// confirmation is the field in which the user types the name of what is to be deleted.
type confirmation struct {
	wire.Resource
	Typed string
}

func (v *visit) confirmation(r wire.Resource) confirmation {
	return confirmation{r, v.PostFormValue("typed")}
}

func (c confirmation) check() *wire.Error {
	if c.Typed != c.Name {
		return wire.Errorf(wire.InvalidParameterValue, "Nothing was deleted. To confirm, type the %v name: %s.", c.Kind, c.Name)
	}
	return nil
}

// removePage asks for the name of the queue before anything is lost.
type removePage struct {
	queueHead
	Confirmation confirmation
}

func remove(v *visit) page {
	h, err := v.head("remove")
	if err != nil {
		return noQueue(err)
	}
	f := &removePage{*h, v.confirmation(wire.Queue(h.Name))}
	p := page{template: "remove", title: h.Name, data: f}
	switch err = f.Confirmation.check(); {
	case v.Method != http.MethodPost:
		return p
	case err != nil:
	case v.PostFormValue("what") == "queue":
		p.next = "./?done=deleted"
		_, err = v.do(&wire.DeleteQueueRequest{QueueRef: ref(h.Name)})
	default:
		p.next = "queue?done=purged&name=" + h.Name
		_, err = v.do(&wire.PurgeQueueRequest{QueueRef: ref(h.Name)})
	}
	return p.withError(err)
}
