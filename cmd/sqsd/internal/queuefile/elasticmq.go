package queuefile

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"sqsd/cmd/sqsd/internal/queuefile/hocon"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// readElasticMQ reads an ElasticMQ configuration, or the file in which ElasticMQ persists its queues.
func (r *reader) readElasticMQ() error {
	r.ignoreOptions("an ElasticMQ configuration")
	config, err := hocon.Parse(r.file, r.lookupEnv)
	if err != nil {
		return err
	}

	for key, v := range config.Root.Entries() {
		if key.Name != "queues" {
			r.warnAboutSetting(key, v, config.Referenced[key.Name])
		}
	}

	queues := config.Root.Get("queues")
	if !queues.IsSet() {
		return nil
	}
	if err := queues.Expect(tree.Map, "queues"); err != nil {
		return r.skipUnresolved(err, "all queues")
	}

	for key, settings := range queues.Fields() {
		q := newQueue(key.Pos, key.Name)
		err := r.readElasticQueue(q, settings)
		if err := r.reject(err, q.id().String(), q.id()); err != nil {
			return err
		}
	}
	return nil
}

const noEquivalent = "sqsd has no equivalent"

// serverSettings says what replaces each of ElasticMQ's server settings, or each group of them.
var serverSettings = map[string]string{
	"rest-sqs.bind-port":          "use --listen",
	"rest-sqs.bind-hostname":      "use --listen",
	"rest-sqs.sqs-limits":         "the limits of SQS always apply",
	"rest-sqs.enabled":            "the SQS endpoint is always enabled",
	"aws.region":                  "use --region",
	"aws.accountId":               "use --account",
	"auto-create-queues.enabled":  "use --auto-create-queues",
	"auto-create-queues.template": "--auto-create-queues creates queues with the default attributes",
	"node-address":                "queue URLs use the address that the client used, or --public-url",
	"generate-node-address":       "queue URLs use the address that the client used, or --public-url",
	"rest-stats":                  "use --admin-listen for the console and metrics",
	"queues-storage":              "queues are stored in --data-dir, or in memory with --test",
	"messages-storage":            "messages are stored in --data-dir, or in memory with --test",
	"storage":                     "messages are stored in --data-dir, or in memory with --test",
	"akka":                        noEquivalent,
	"pekko":                       noEquivalent,
	"elasticmq":                   "use --log-level",
}

// warnAboutSetting names a server setting and its replacement, unless sqsd already behaves as the setting says. A referenced setting may
// be a value that the file defines for its own substitutions.
func (r *reader) warnAboutSetting(key tree.Key, v *tree.Value, referenced bool) {
	if slices.Contains([]string{"rest-sqs", "aws", "auto-create-queues"}, key.Name) && v.Kind() == tree.Map {
		for inner, v := range v.Fields() {
			r.warnAboutSetting(tree.Key{Pos: inner.Pos, Name: key.Name + "." + inner.Name}, v, false)
		}
		return
	}

	inEffect := map[string]string{
		"rest-sqs.enabled": "true", "rest-sqs.sqs-limits": "strict", "aws.region": r.account.Region, "aws.accountId": r.account.ID,
	}[key.Name]
	switch advice := serverSettings[key.Name]; {
	case inEffect != "" && v.Text() == inEffect:
	case advice != "":
		key.Warnf("ignoring %s: %s", key.Name, advice)
	case key.Name == "auto-create-queues":
		key.Warnf("ignoring %s: use --auto-create-queues", key.Name)
	case !referenced:
		key.Warnf("ignoring %s, which is not an ElasticMQ setting: queues belong in queues { }", key.Name)
	}
}

// durationSettings maps a queue's durations to SQS attributes.
var durationSettings = map[string]string{
	"defaultVisibilityTimeout": wire.AttrVisibilityTimeout,
	"delay":                    wire.AttrDelaySeconds,
	"receiveMessageWait":       wire.AttrReceiveMessageWaitTime,
}

func (r *reader) readElasticQueue(q *queue, settings *tree.Value) error {
	if settings.Kind() == tree.Null {
		return nil
	}
	if err := settings.Expect(tree.Map, "queue "+q.name); err != nil {
		return err
	}

	if settings.Get("fifo").Kind() == tree.Map {
		return q.Errorf(`write "%s.fifo" in quotes: an unquoted dot nests fifo { } in the queue %s`, q.name, q.name)
	}
	fifo, err := boolOf(settings.Get("fifo"), "fifo")
	if err != nil {
		return err
	}

	if fifo && !wire.IsFIFO(q.name) {
		q.name += ".fifo" // as ElasticMQ does
	}

	for key, v := range settings.Fields() {
		if v.IsSet() {
			if err := r.omitUnresolved(r.readQueueSetting(q, key, v), key.Name, q.id()); err != nil {
				return err
			}
		}
	}
	return r.add(q)
}

func (r *reader) readQueueSetting(q *queue, key tree.Key, v *tree.Value) error {
	switch key.Name {
	case "defaultVisibilityTimeout", "delay", "receiveMessageWait":
		seconds, err := secondsOf(v, key.Name)
		if err == nil {
			q.attributes[durationSettings[key.Name]] = seconds
		}
		return err
	case "contentBasedDeduplication":
		if wire.IsFIFO(q.name) {
			return q.set(wire.AttrContentBasedDedup, v)
		}
		enabled, err := boolOf(v, key.Name)
		if enabled {
			key.Warnf("ignoring %s of queue %s: it needs fifo = true", key.Name, q.name)
		}
		return err
	case "deadLettersQueue":
		return r.readDeadLettersQueue(q, v)
	case "tags":
		if err := v.Expect(tree.Map, key.Name); err != nil {
			return tree.Skip(err, "the tags of queue "+q.name)
		}
		return r.readTags(v, q.id(), q.tag)
	case "copyTo", "moveTo":
		if v.Kind() != tree.Scalar || v.Text() != "" { // the persisted file has both, empty
			key.Warnf("skipping %s of queue %s: SQS has no equivalent", key.Name, q.name)
		}
	case "fifo", "created", "lastModified":
	default:
		key.Warnf("ignoring %s of queue %s, as ElasticMQ does: %s", key.Name, q.name, settingAdvice(key.Name, v))
	}
	return nil
}

// settingAdvice guesses what an unknown queue setting was meant to be.
func settingAdvice(name string, v *tree.Value) string {
	for _, known := range [][2]string{
		{"dead", "deadLettersQueue"}, {"redrive", "deadLettersQueue"}, {"dlq", "deadLettersQueue"},
		{"maxreceive", "deadLettersQueue.maxReceiveCount"}, {"visib", "defaultVisibilityTimeout"}, {"delay", "delay"},
		{"wait", "receiveMessageWait"}, {"content", "contentBasedDeduplication"}, {"fifoq", "fifo"}, {"isfifo", "fifo"},
	} {
		if strings.Contains(strings.ToLower(name), known[0]) {
			return "the setting is called " + known[1]
		}
	}

	if v.Kind() == tree.Map {
		return "check the braces, and note that a queue name cannot contain a dot"
	}
	return "it has no such setting; a queue list or sqsd queue set can set every SQS attribute"
}

func (r *reader) readDeadLettersQueue(q *queue, v *tree.Value) error {
	name := v.Get("name")
	receives := v.Get("maxReceiveCount")
	if name == nil || receives == nil {
		return v.Errorf("deadLettersQueue needs name and maxReceiveCount")
	}
	if err := cmp.Or(name.Expect(tree.Scalar, "name"), receives.Expect(tree.Scalar, "maxReceiveCount")); err != nil {
		return err
	}

	warnAboutUnread(v, "the deadLettersQueue of "+q.name)
	target := name.Text()
	if wire.IsFIFO(q.name) && !wire.IsFIFO(target) {
		target += ".fifo"
		name.Warnf("the dead-letter queue of %s is %s, because a FIFO queue needs a FIFO dead-letter queue", q.name, target)
	}
	return r.redriveTo(q, v.Pos, target, receives.Text())
}

// durationUnits are HOCON's units without their plural s, and three common abbreviations. A number without a unit is in milliseconds.
var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "nano": time.Nanosecond, "nanosecond": time.Nanosecond,
	"us": time.Microsecond, "micro": time.Microsecond, "microsecond": time.Microsecond,
	"": time.Millisecond, "ms": time.Millisecond, "milli": time.Millisecond, "millisecond": time.Millisecond,
	"s": time.Second, "sec": time.Second, "second": time.Second,
	"m": time.Minute, "min": time.Minute, "minute": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour,
}

// secondsOf converts a duration to whole seconds. It rounds down, as ElasticMQ does.
func secondsOf(v *tree.Value, name string) (string, error) {
	if err := v.Expect(tree.Scalar, name); err != nil {
		return "", err
	}

	text := strings.TrimSpace(v.Text())
	digits := strings.TrimRightFunc(text, unicode.IsLetter)
	unitName := strings.ToLower(text[len(digits):])
	if len(unitName) > 2 {
		unitName = strings.TrimSuffix(unitName, "s")
	}

	number, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	unit, known := durationUnits[unitName]
	if err != nil || !known || number < 0 {
		return "", v.Errorf("%s: %q must be a duration, such as 10 seconds", name, text)
	}

	exact := math.Round(number*float64(unit)) / float64(time.Second)
	seconds := strconv.FormatFloat(math.Floor(exact), 'f', 0, 64)
	switch {
	case exact == math.Floor(exact):
	case unitName == "":
		v.Warnf("%s = %s means milliseconds, and is rounded down to %s seconds: add a unit", name, text, seconds)
	default:
		v.Warnf("%s = %s is rounded down to %s seconds", name, text, seconds)
	}
	return seconds, nil
}
