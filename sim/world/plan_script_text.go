package world

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/node/topology"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// A script is one line for each step and fault:
//
//	12.031s #17 client 3 -> n2 SendMessage {"QueueUrl":"q0","MessageBody":"m-3-5"}
//	12.4s #18 client 3 -> n1 attempt 2 of #17 SendMessage {"QueueUrl":"q0","MessageBody":"m-3-5"}
//	12.5s #19 client 0 -> n1 loses response timeout 300ms DeleteMessage {"QueueUrl":"q0","ReceiptHandle":"#12/1"}
//	13s #20 client 5 -> lb slow 2s size 16384 SendMessage {"QueueUrl":"q0","MessageBody":"m-5-1"}
//	14.2s fault crash n1 for 800ms
//	15s admin add-shards n2 count 4

// longest is the longest time in a script.
const longest = 24 * time.Hour

// lossNames has the keyword of each bit of a Loss.
var lossNames = []string{"request", "response", "hang-up"}

// loadBalancer replaces the node name in a step that uses the load balancer.
const loadBalancer = "lb"

func entryText(id topology.NodeID) string {
	if id == 0 {
		return loadBalancer
	}
	return nodeText(id)
}

// text formats the step without its time.
func (s *Step) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "#%d client %d -> %s ", s.Number, s.Client, entryText(s.Node))

	if s.Loses != 0 {
		fmt.Fprintf(&b, "loses %s ", strings.Join(s.lost(), ","))
	}
	for _, o := range s.options() {
		if !o.isLeftOut() {
			fmt.Fprintf(&b, "%s %s ", o.name, o.text())
		}
	}
	if s.Replay {
		b.WriteString("replays ")
	}
	if s.Attempt != 0 {
		fmt.Fprintf(&b, "attempt %d of #%d ", s.Attempt, s.Of)
	}

	b.WriteString(inspect.Request(s.Request))
	return b.String()
}

// options are the optional values of a step, in the order of its text.
func (s *Step) options() []setting {
	return []setting{
		omitEmpty(duration("timeout", &s.Timeout, 1, longest)),
		omitEmpty(duration("slow", &s.Slow, 1, longest)),
		omitEmpty(number("size", &s.Size, 1, largestMessage)),
	}
}

func (s *Step) lost() []string {
	return lists.Filter(lossNames, func(name string) bool { return s.Loses&(1<<slices.Index(lossNames, name)) != 0 })
}

// parseStep is the inverse of text.
func parseStep(line string) (s Step, err error) {
	word := func() (word string) {
		word, line, _ = strings.Cut(strings.TrimLeft(line, " "), " ")
		return word
	}

	first := word()
	number, hash := strings.CutPrefix(first, "#")
	s.Number, err = strconv.Atoi(number)
	if !hash || err != nil || s.Number < 0 {
		return s, fmt.Errorf("%q: want fault, admin, or a step number such as #17", first)
	}

	if got := word(); got != "client" {
		return s, fmt.Errorf("step #%d: %q: want client and a client number after the step number", s.Number, got)
	}
	client := word()
	if s.Client, err = strconv.Atoi(client); err != nil || s.Client < 0 {
		return s, fmt.Errorf("step #%d: client %q: want a number", s.Number, client)
	}

	if got := word(); got != "->" {
		return s, fmt.Errorf("step #%d: %q: want -> and a node after the client", s.Number, got)
	}
	called := word()
	if s.Node, err = parseNode(called); err != nil && called != loadBalancer {
		return s, fmt.Errorf("step #%d: %q: %w, or %s", s.Number, called, err, loadBalancer)
	}

	action, err := s.parseOptions(word)
	if err == nil {
		s.Request, err = parseRequest(action, line)
	}
	if err != nil {
		return s, fmt.Errorf("step #%d: %w", s.Number, err)
	}
	return s, nil
}

// parseOptions reads a step's options, in any order, and returns the word that follows them.
func (s *Step) parseOptions(word func() string) (next string, err error) {
	options := s.options()
	for err == nil {
		next = word()
		switch i := slices.IndexFunc(options, func(o setting) bool { return o.name == next }); {
		case i >= 0:
			err = options[i].parse(word())
		case next == "loses":
			s.Loses, err = parseLosses(word())
		case next == "replays":
			s.Replay = true
		case next == "attempt":
			err = s.parseAttempt(strings.Join([]string{word(), word(), word()}, " "))
		default:
			return next, nil
		}
	}
	return "", err
}

func (s *Step) parseAttempt(text string) error {
	if _, err := fmt.Sscanf(text, "%d of #%d", &s.Attempt, &s.Of); err != nil || s.Attempt < 1 || s.Attempt > mostAttempts || s.Of < 0 {
		return fmt.Errorf("attempt %s: want a number up to %d, and a step such as 2 of #12", text, mostAttempts)
	}
	return nil
}

func parseLosses(text string) (ways Loss, err error) {
	for name := range strings.SplitSeq(text, ",") {
		bit := slices.Index(lossNames, name)
		if bit < 0 {
			return 0, fmt.Errorf("unknown loss %q: want request, response or hang-up", name)
		}
		ways |= 1 << bit
	}
	return ways, nil
}

// text formats the script's lines in chronological order.
func (s *Script) text() string {
	type line struct {
		at   time.Duration
		text string
	}

	lines := lists.Map(s.Faults, func(e FaultEvent) line { return line{e.At, e.line()} })
	for i := range s.Steps {
		lines = append(lines, line{s.Steps[i].At, s.Steps[i].text()})
	}
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.at, b.at) })

	var b strings.Builder
	for _, l := range lines {
		fmt.Fprintf(&b, "%v %s\n", l.at, l.text)
	}
	return b.String()
}

// parseLine adds a line's step or fault to the script, and returns its key for a [lineError].
func (s *Script) parseLine(line string) (key any, err error) {
	instant, rest, _ := strings.Cut(line, " ")
	var at time.Duration
	if err := duration("time", &at, 0, longest).parse(instant); err != nil {
		return nil, err
	}

	if words := strings.Fields(rest); len(words) > 0 && (words[0] == "fault" || words[0] == "admin") {
		e, err := parseFault(words[1:])
		if err != nil {
			return nil, err
		}
		e.At = at
		s.Faults = append(s.Faults, e)
		return e.lineKey(), nil
	}

	step, err := parseStep(rest)
	step.At = at
	s.Steps = append(s.Steps, step)
	return step.Number, err
}

func (s *Script) sort() {
	slices.SortStableFunc(s.Steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(s.Faults, func(a, b FaultEvent) int { return cmp.Compare(a.At, b.At) })
}

// check rejects steps and faults that are invalid in the plan.
func (s *Script) check(p *Plan) error {
	earlier := map[int]bool{}
	for i := range s.Steps {
		step := &s.Steps[i]
		if err := step.check(p, earlier); err != nil {
			return lineError{fmt.Errorf("step #%d: %w", step.Number, err), step.Number}
		}
		earlier[step.Number] = true
	}

	for _, e := range s.Faults {
		if err := e.check(p); err != nil {
			return lineError{fmt.Errorf("%s %s at %v: %w", e.class(), e.Kind.word(), e.At, err), e.lineKey()}
		}
	}
	return nil
}

func (s *Step) check(p *Plan, earlier map[int]bool) error {
	switch {
	case earlier[s.Number]:
		return fmt.Errorf("there are two steps #%d", s.Number)
	case s.Client >= p.work.clients:
		return fmt.Errorf("there is no client %d, clients are numbered from 0 to %d", s.Client, p.work.clients-1)
	case int(s.Node) > p.cluster.nodes+p.cluster.spares:
		return fmt.Errorf("there is no node n%d, the cluster has %d", s.Node, p.cluster.nodes+p.cluster.spares)
	case p.faultFree && s.Loses != 0 && !(p.work.targeted && s.Loses == LoseResponse): // see straddlesSplit
		return errors.New("loses is not allowed in a fault-free run")
	}
	return checkReferences(s.Request, earlier)
}

// checkReferences rejects references to steps that are not earlier in the script.
func checkReferences(req wire.Request, earlier map[int]bool) (err error) {
	mapHandles(req, func(text string) (string, bool) {
		if step, ok := parseReference(text); ok && !earlier[step] {
			err = fmt.Errorf("%s refers to no earlier step", text)
		} else if !ok && strings.HasPrefix(text, "#") {
			err = fmt.Errorf("%s: want a step and one of its results, such as #12/1", text)
		}
		return text, true
	})
	return err
}

// parseRequest parses and validates a script's request as the front end would. The text is the API's JSON, with queue names in place of
// URLs and listing tokens, and references in place of handles.
func parseRequest(action, text string) (wire.Request, error) {
	req, ok := newRequest(action, text)
	if !ok {
		return nil, unknownWord("action or option", action,
			slices.Concat([]string{"loses", "timeout", "slow", "size", "replays", "attempt"}, wire.Actions(), wire.TopicActions()), strings.Clone)
	}

	malformed := explainJSON(json.Unmarshal([]byte(text), inspect.WithPositions(req), json.RejectUnknownMembers(true)))
	_, invalid := parseValidated(action, text)
	if err := cmp.Or(malformed, completeRequest(req), invalid); err != nil {
		return nil, fmt.Errorf("%s %s: %w", action, text, err)
	}
	return req, nil
}

// newRequest returns an empty request for an action. An action that both services have belongs to SNS if the text names a topic.
func newRequest(action, text string) (wire.Request, bool) {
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

// validateRequest rejects the requests that the front end rejects.
func validateRequest(req wire.Request) error {
	if err := completeRequest(req); err != nil {
		return err
	}
	if page := inspect.Page(req); page != nil {
		page.After = page.NextToken
		page.Size = wire.Int(page.Size.Or(wire.TopicPageSize))
		return nil
	}

	switch r := req.(type) {
	case *wire.DiscardRequest, *wire.UndeleteRequest:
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

	return asError(wire.Validate(req))
}

// takeSubject converts the attribute that represents a subject in a script into the Subject parameter.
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
		ref := r.Ref()
		ok := false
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
