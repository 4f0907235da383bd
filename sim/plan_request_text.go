package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/model/spec"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// parseRequest reads a request of a script and refuses what the front end would refuse. It is the JSON of the API, with the name
// of a queue as its URL and as the token of a listing, and with references instead of handles.
func parseRequest(action, text string) (wire.Request, error) {
	req, ok := newRequest(action, text)
	if !ok {
		return nil, fmt.Errorf("unknown action %q", action)
	}
	if err := json.Unmarshal([]byte(text), inspect.WithPositions(req), json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("%s %s: %w", action, text, err)
	}
	if err := completeRequest(req); err != nil {
		return nil, fmt.Errorf("%s %s: %w", action, text, err)
	}
	if _, err := parseValidated(action, text); err != nil {
		return nil, fmt.Errorf("%s %s: %w", action, text, err)
	}
	return req, nil
}

// newRequest returns an empty request for the text of one. An action that both services have is that of SNS if it names a topic.
func newRequest(action, text string) (wire.Request, bool) {
	if discard := new(wire.DiscardRequest); action == discard.Action() {
		return discard, true
	}
	req, inSQS := wire.NewRequest(action)
	if a, inSNS := wire.LookUpAction(wire.TopicKind, action); inSNS && (!inSQS || strings.Contains(text, `"TopicArn"`)) {
		return a.NewRequest(), true
	}
	return req, inSQS
}

// parseValidated returns a request as validation leaves it.
func parseValidated(action, text string) (wire.Request, error) {
	req, _ := newRequest(action, text)
	if err := json.Unmarshal([]byte(text), inspect.WithPositions(req)); err != nil {
		return nil, err
	}
	return req, validateRequest(req)
}

// validated returns a copy of a valid SNS request in the form that backends expect. A script keeps the client's form.
func validated(req wire.Request) wire.Request {
	canonical, err := parseValidated(req.Action(), inspect.JSON(req))
	if err != nil {
		panic(fmt.Sprintf("invalid request %s: %v", inspect.Request(req), err))
	}
	return canonical
}

// validateRequest refuses what the front end refuses.
func validateRequest(req wire.Request) error {
	if err := completeRequest(req); err != nil {
		return err
	}
	if page := inspect.Page(req); page != nil {
		page.After, page.Size = page.NextToken, wire.Int(page.Size.Or(wire.TopicPageSize))
		return nil
	}
	switch r := req.(type) {
	case *wire.DiscardRequest:
		req, _ = mapHandles(r, func(id string) (string, bool) {
			if _, refers := parseReference(id); refers {
				id = "00000000-0000-4000-8000-000000000000"
			}
			return id, true
		})
	case *wire.ListQueuesRequest:
		r.NextToken = ""
	case *wire.ListDeadLetterSourceQueuesRequest:
		r.NextToken = ""
	case *wire.PublishRequest:
		for i := range r.Entries {
			takeSubject(&r.Entries[i])
		}
	case *wire.CancelMessageMoveTaskRequest:
		if _, ok := parseReference(r.TaskHandle); ok {
			return nil
		}
	}
	if err := wire.Validate(req); err != nil {
		return err
	}
	return nil
}

// takeSubject turns the attribute that stands for a subject in a script into the parameter.
func takeSubject(e *wire.PublishEntry) {
	if i := slices.IndexFunc(e.MessageAttributes, func(a wire.MessageAttribute) bool { return a.Name == spec.SubjectAttribute }); i >= 0 {
		e.SetSubject(e.MessageAttributes[i].StringValue)
		e.MessageAttributes = slices.Delete(e.MessageAttributes, i, i+1)
	}
}

// completeRequest fills in what the front end adds to a request.
func completeRequest(req wire.Request) error {
	if r, ok := req.(wire.QueueRequest); ok {
		ref := r.Ref()
		if !wire.IsQueueName(ref.QueueURL) {
			return fmt.Errorf("QueueUrl is %q, want a queue name", ref.QueueURL)
		}
		ref.Name = ref.QueueURL
	}
	switch r := req.(type) {
	case wire.TopicRequest:
		ref, ok := r.Ref(), false
		if _, _, ref.Name, ok = wire.ParseTopicARN(ref.TopicARN); !ok {
			return fmt.Errorf("TopicArn is %q, want the ARN of a topic", ref.TopicARN)
		}
	case *wire.ListQueuesRequest:
		r.After = r.NextToken
	case *wire.ListDeadLetterSourceQueuesRequest:
		r.After = r.NextToken
	case *wire.SendMessageBatchRequest:
		validateEntries(r)
	case *wire.StartMessageMoveTaskRequest:
		return errors.Join(completeARN(r.SourceARN, &r.Source), completeARN(r.DestinationARN, &r.Destination))
	case *wire.ListMessageMoveTasksRequest:
		return completeARN(r.SourceARN, &r.Source)
	case *wire.CancelMessageMoveTaskRequest:
		completeTask(r)
	}
	return nil
}

func completeARN(arn string, name *string) error {
	var ok bool
	if _, _, *name, ok = wire.ParseARN(arn); arn != "" && !ok {
		return fmt.Errorf("%q is not a queue ARN", arn)
	}
	return nil
}
