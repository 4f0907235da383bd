package console

import (
	"fmt"
	"net/url"
	"strings"

	"sqsd/wire"
)

// An action that destroys something runs only if its form has the name of its target in the field "typed". Otherwise the response is a page
// that asks for the name, and submits the same form again. A page may ask in advance, with the template "confirmation".

const typedField = "typed"

// errCanceled ends the action of a form that the user has submitted with Cancel. That returns to the form with its input.
var errCanceled = wire.Errorf(wire.InvalidParameterValue, "The action was canceled.")

func (v *visit) isCanceled() bool { return v.PostFormValue("cancel") != "" }

// confirmation is a request to type a name.
type confirmation struct {
	Action, Loss string // the label of the button, and what it destroys
	What, Name   string // such as "queue name" and "jobs"
	Typed        string
}

// confirmationOf returns the request to type the name of a queue or topic.
func confirmationOf(r wire.Resource, action, loss string) confirmation {
	return confirmation{Action: action, Loss: loss, What: fmt.Sprint(r.Kind, " name"), Name: r.Name}
}

// confirm returns an error unless the form has the confirmation. The visit then ends with the page that asks for it.
func (v *visit) confirm(c confirmation) *wire.Error {
	if v.isCanceled() {
		return errCanceled
	}
	c.Typed = strings.TrimSpace(v.PostFormValue(typedField))
	if c.Typed == c.Name && c.Name != "" {
		return nil
	}
	v.missingConfirmation = &c
	return wire.Errorf(wire.InvalidParameterValue, "Nothing was changed. To confirm, type the %s: %s.", c.What, c.Name)
}

// confirmRequest is like confirm for the API requests that are always destructive. It accepts all others.
func (v *visit) confirmRequest(req wire.Request) *wire.Error {
	if v.isCanceled() { // even if the action no longer needs a confirmation
		return errCanceled
	}

	var action, loss string
	switch req := req.(type) {
	case *wire.DeleteQueueRequest:
		action = "Delete queue"
		loss = "Queue %s and its messages will be deleted permanently." + v.keptLoss(req.Name)
	case *wire.PurgeQueueRequest:
		action = "Purge messages"
		loss = "All messages in queue %s will be deleted permanently." + v.keptLoss(req.Name)
	case *wire.DiscardRequest:
		action = "Delete messages"
		loss = "The selected messages will be deleted permanently from queue %s."
		if len(req.Messages) == 1 {
			action = "Delete message"
			loss = "The message will be deleted permanently from queue %s."
		}
	case *wire.DeleteTopicRequest:
		action = "Delete topic"
		loss = "Topic %s and its subscriptions will be deleted."
	case *wire.UnsubscribeRequest:
		action = "Unsubscribe"
		loss = "The queue will get no more messages from topic %s, and the subscription's attributes will be deleted."
	default:
		return nil
	}

	return v.confirm(confirmationOf(req.Resource(), action, fmt.Sprintf(loss, req.Resource().Name)))
}

// confirmPage asks for a confirmation.
type confirmPage struct {
	confirmation
	Address string     // of the page that the form was submitted to
	Form    url.Values // its other fields
}

// askToConfirm returns the page for the confirmation that the visit lacks.
func (v *visit) askToConfirm() page {
	f := &confirmPage{*v.missingConfirmation, v.address(), v.PostForm}
	p := page{template: "confirm", title: f.Action, data: f}.withError(v.confirm(f.confirmation))
	f.Form.Del(typedField)
	f.Form.Del(onceField)
	if f.Typed == "" {
		p.problem = "" // the user has not been asked yet
	}
	return p
}

// address returns the relative URL of the request.
func (v *visit) address() string {
	return strings.TrimPrefix(v.URL.Path, "/console/") + "?" + v.URL.Query().Encode()
}
