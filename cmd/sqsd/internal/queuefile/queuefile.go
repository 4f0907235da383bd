package queuefile

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/wire"
)

const (
	// maxBytes is four times what CloudFormation takes.
	maxBytes  = 4 << 20
	maxQueues = 10_000
)

// noWord is what names of queues do not have.
var noWord = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

// File is a parsed queue file.
type File struct {
	// Queues are validated. A dead-letter queue precedes its source queues.
	Queues []*wire.CreateQueueRequest
	// Warnings describe what was skipped, with line numbers.
	Warnings []string
}

// Read parses a queue file. ARNs in the result belong to account.
func Read(name string, account iam.Account) (*File, error) {
	content, err := text.ReadFile(name, maxBytes)
	if err != nil {
		return nil, err
	}
	return parse(name, content, account)
}

func parse(name, content string, account iam.Account) (_ *File, err error) {
	r := &reader{account: account, lines: map[string]int{}}
	content = text.LineEnds(content)
	for i, r := range content {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return nil, fmt.Errorf("%s: line %d contains the control character %U: remove it", name, 1+strings.Count(content[:i], "\n"), r)
		}
	}
	if kind := strings.ToLower(filepath.Ext(name)); kind == ".conf" || kind == ".hocon" {
		err = r.readElasticMQ(content)
	} else {
		err = r.readYAML(content, noWord.ReplaceAllString(strings.TrimSuffix(filepath.Base(name), filepath.Ext(name)), "-"))
	}
	if err == nil {
		err = r.complete()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for i, note := range r.Warnings {
		r.Warnings[i] = name + ": " + note
	}
	return &r.File, nil
}

// reader reads one file.
type reader struct {
	File
	account iam.Account
	lines   map[string]int // where each queue is
}

// readYAML reads a list or a template. JSON is YAML.
func (r *reader) readYAML(content, name string) error {
	var document, second yaml.Node
	documents := yaml.NewDecoder(strings.NewReader(content))
	switch err := documents.Decode(&document); {
	case err == io.EOF:
		return errors.New("the file is empty: expected a list of queues")
	case err != nil:
		return explain(err)
	}
	if err := documents.Decode(&second); err == nil {
		return at(&second, "a second YAML document starts here: move all queues into the first")
	} else if err != io.EOF {
		return explain(err)
	}
	root := document.Content[0]
	if root.Kind == yaml.SequenceNode {
		var all any
		if err := root.Decode(&all); err != nil { // it finds names that are there twice, and aliases of aliases without end
			return explain(err)
		}
		return r.readList(root)
	}
	if root.Kind == yaml.MappingNode {
		if inner := member(root, "resources"); inner != nil { // as the Serverless Framework has it
			root = inner
		}
		if resources := member(root, "Resources"); resources != nil {
			return r.readTemplate(root, resources, name)
		}
	}
	return at(root, "expected a list of named queues, or a CloudFormation template with Resources; "+
		"an ElasticMQ configuration must have the extension .conf")
}

// explain says what is wrong with YAML, without what the module says around it, and where the module does not say that.
func explain(err error) error {
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		return errors.New(strings.Join(wrong.Errors, ", "))
	}
	says := strings.Replace(strings.TrimPrefix(err.Error(), "yaml: "), "mapping values are not allowed in this context",
		"unexpected key: check this line and the previous one for wrong indentation, a missing space after a colon, or a comment "+
			"without #", 1)
	if !strings.HasPrefix(says, "line ") {
		says = "line 1: " + says
	}
	return errors.New(says)
}

// add takes a queue that stands at a line.
func (r *reader) add(line int, q *wire.CreateQueueRequest) error {
	if first, twice := r.lines[q.QueueName]; twice {
		return fmt.Errorf("line %d: queue %s is already declared on line %d", line, q.QueueName, first)
	}
	if len(r.Queues) == maxQueues {
		return fmt.Errorf("line %d: the file declares more than %d queues", line, maxQueues)
	}
	if wire.IsFIFO(q.QueueName) {
		q.Attributes = q.Attributes.With(wire.AttrFIFOQueue, "true")
	}
	if err := wire.Validate(q); err != nil {
		return fmt.Errorf("line %d: queue %q: %s", line, q.QueueName, err.Text)
	}
	r.lines[q.QueueName] = line
	r.Queues = append(r.Queues, q)
	return nil
}

// warn records a warning.
func (r *reader) warn(line int, format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf("line %d: ", line)+fmt.Sprintf(format, args...))
}

// complete adds dead-letter queues that only their sources name, and puts all in order.
func (r *reader) complete() error {
	named := map[string]*wire.CreateQueueRequest{}
	for _, q := range r.Queues {
		named[q.QueueName] = q
	}
	var ordered []*wire.CreateQueueRequest
	var place func(q *wire.CreateQueueRequest, sources int) error
	place = func(q *wire.CreateQueueRequest, sources int) error {
		if named[q.QueueName] == nil { // it has its place
			return nil
		}
		line := r.lines[q.QueueName]
		if sources > len(r.Queues) {
			return fmt.Errorf("line %d: the dead-letter queues of %s form a cycle", line, q.QueueName)
		}
		if target := r.home(q); target != "" {
			if wire.IsFIFO(target) != wire.IsFIFO(q.QueueName) {
				return fmt.Errorf("line %d: %s cannot use %s as its dead-letter queue: either both or neither must be "+
					"FIFO queues, whose names end in .fifo", line, q.QueueName, target)
			}
			if r.lines[target] == 0 {
				if err := r.add(line, &wire.CreateQueueRequest{QueueName: target}); err != nil {
					return err
				}
				named[target] = r.Queues[len(r.Queues)-1]
			}
			if next := named[target]; next != nil {
				if err := place(next, sources+1); err != nil {
					return err
				}
			}
		}
		delete(named, q.QueueName)
		ordered = append(ordered, q)
		return nil
	}
	for _, q := range r.Queues {
		if err := place(q, 0); err != nil {
			return err
		}
	}
	r.Queues = ordered
	return nil
}

// home is the queue that takes the dead letters of another one, which is in the same account whatever the file says; empty if there is none.
func (r *reader) home(q *wire.CreateQueueRequest) string {
	value, _ := q.Attributes.Get(wire.AttrRedrivePolicy)
	if value == "" {
		return ""
	}
	policy, _ := wire.ParseRedrivePolicy(value) // which is valid
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	policy.TargetARN = r.arn(name)
	q.Attributes = q.Attributes.With(wire.AttrRedrivePolicy, policy.String())
	return name
}

func (r *reader) arn(queue string) string {
	return wire.QueueARN(r.account.Region, r.account.ID, queue)
}
