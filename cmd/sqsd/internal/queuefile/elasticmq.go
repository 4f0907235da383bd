package queuefile

import (
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"sqsd/wire"
)

// durations are the settings of a queue of ElasticMQ that are times, as SQS calls them.
var durations = map[string]string{
	"defaultVisibilityTimeout": wire.AttrVisibilityTimeout,
	"delay":                    wire.AttrDelaySeconds,
	"receiveMessageWait":       wire.AttrReceiveMessageWaitTime,
}

// readElasticMQ reads the queues of an ElasticMQ configuration, or of the file in which ElasticMQ keeps queues.
func (r *reader) readElasticMQ(content string) error {
	root, err := parseHOCON(content, func(line int, what string) {
		if !strings.HasPrefix(what, "classpath(") { // that is ElasticMQ's own
			r.warn(line, "skipping include: %s", what)
		}
	})
	if err != nil {
		return err
	}
	queues := member(root, "queues")
	if queues == nil {
		r.warn(1, "the file declares no queues")
		return nil
	}
	for name, n := range members(queues) {
		if n.Kind != yaml.MappingNode {
			return at(n, "%s must be a queue, with its settings in { }", name.Value)
		}
		if err := r.readElasticQueue(name.Value, n); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) readElasticQueue(name string, n *yaml.Node) error {
	if fifo := member(n, "fifo"); fifo != nil && fifo.Value == "true" && !wire.IsFIFO(name) {
		name += ".fifo" // as ElasticMQ does
	}
	q := &wire.CreateQueueRequest{QueueName: name}
	for key, value := range members(n) {
		if strings.Contains(value.Value, "${") {
			r.warn(value.Line, "skipping %s of queue %s: replace %s with a literal value", key.Value, name, value.Value)
			continue
		}
		switch key.Value {
		case "defaultVisibilityTimeout", "delay", "receiveMessageWait":
			seconds, err := secondsOf(value)
			if err != nil {
				return err
			}
			q.Attributes = q.Attributes.With(durations[key.Value], seconds)
		case "contentBasedDeduplication":
			if wire.IsFIFO(name) { // ElasticMQ writes it for all
				q.Attributes = q.Attributes.With(wire.AttrContentBasedDedup, value.Value)
			}
		case "deadLettersQueue":
			if err := r.linkElasticDeadLetters(q, value); err != nil {
				return err
			}
		case "tags":
			for tag, text := range members(value) {
				q.Tags = q.Tags.With(tag.Value, text.Value)
			}
		case "fifo", "created", "lastModified":
		default:
			r.warn(value.Line, "skipping %s of queue %s: SQS has no equivalent", key.Value, name)
		}
	}
	return r.add(n.Line, q)
}

// linkElasticDeadLetters reads where dead letters go. In SQS those of a FIFO queue need a FIFO queue.
func (r *reader) linkElasticDeadLetters(q *wire.CreateQueueRequest, n *yaml.Node) error {
	name, receives := member(n, "name"), member(n, "maxReceiveCount")
	if name == nil || receives == nil {
		return at(n, "deadLettersQueue needs name and maxReceiveCount")
	}
	target := name.Value
	if wire.IsFIFO(q.QueueName) && !wire.IsFIFO(target) {
		target += ".fifo"
		r.warn(name.Line, "the dead-letter queue of %s is %s, because a FIFO queue needs a FIFO dead-letter queue", q.QueueName, target)
	}
	return r.linkDeadLetters(n, q, target, receives.Value)
}

// units are those of HOCON by their first letters.
var units = []struct {
	name string
	unit time.Duration
}{
	{"ns", time.Nanosecond}, {"nano", time.Nanosecond}, {"us", time.Microsecond}, {"micro", time.Microsecond},
	{"ms", time.Millisecond}, {"milli", time.Millisecond}, {"s", time.Second}, {"m", time.Minute}, {"h", time.Hour}, {"d", 24 * time.Hour},
}

// secondsOf reads "10 seconds", and a number of milliseconds.
func secondsOf(n *yaml.Node) (string, error) {
	digits := strings.TrimRight(n.Value, "abcdefghijklmnopqrstuvwxyz ")
	number, err := strconv.ParseFloat(digits, 64)
	unit := strings.TrimSpace(n.Value[len(digits):])
	if unit == "" {
		unit = "ms"
	}
	for _, u := range units {
		if err == nil && strings.HasPrefix(unit, u.name) {
			return strconv.Itoa(int(number * float64(u.unit) / float64(time.Second))), nil
		}
	}
	return "", at(n, "%q must be a duration, such as 10 seconds", n.Value)
}
