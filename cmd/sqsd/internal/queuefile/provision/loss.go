package provision

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

// lossOf describes what a new value of an attribute deletes, or returns "".
func lossOf(current *queuefile.Definition, wanted wire.Pair) string {
	switch is := current.Get(wanted.Name); {
	case wanted.Name == wire.AttrMessageRetentionPeriod:
		return expiredMessages(current, wanted.Value)
	case wanted.Name == wire.AttrPolicy && (is == "" || hasDefaultPolicy(current)):
		return ""
	case wanted.Value == "" && is != "":
		return "its " + wanted.Name
	case wanted.Name == wire.AttrPolicy:
		return lostStatements(is, wanted.Value)
	case wanted == wire.Pair{Name: wire.AttrManagedSSE, Value: "true"} && current.Get(wire.AttrKMSMasterKeyID) != "":
		return "its " + wire.AttrKMSMasterKeyID // one kind of encryption turns off the other
	}
	return ""
}

// expiredMessages describes what a new retention period deletes, or returns "". It gives only an upper bound, because the SQS API does not
// reveal the ages of messages.
func expiredMessages(current *queuefile.Definition, retention string) string {
	number := func(text string) int {
		n, _ := strconv.Atoi(text)
		return n
	}

	if number(retention) >= number(current.Get(wire.AttrMessageRetentionPeriod)) {
		return ""
	}

	stored := 0
	for _, state := range []string{"", "NotVisible", "Delayed"} {
		stored += number(current.Get("ApproximateNumberOfMessages" + state))
	}
	return fmt.Sprintf("every message older than %s seconds (the queue has %s in all)", retention, english.Plural(stored, "message", ""))
}

// lostStatements names the statements of a policy that its replacement lacks or changes, by their Sid or position.
func lostStatements(is, wanted string) string {
	before, err := wire.ReadPolicy(wire.WithRoots(is))
	after, invalid := wire.ReadPolicy(wire.WithRoots(wanted))
	if err != nil || invalid != nil {
		return "its current " + wire.AttrPolicy
	}

	var lost []string
	for i, s := range before.Statement {
		isKept := slices.ContainsFunc(after.Statement, func(other wire.PolicyStatement) bool {
			other.Sid = s.Sid
			return reflect.DeepEqual(other, s)
		})
		if !isKept {
			lost = append(lost, s.Effect+" "+cmp.Or(s.Sid, "#"+strconv.Itoa(i+1)))
		}
	}

	if len(lost) == 0 {
		return ""
	}
	return fmt.Sprintf("%s of its current %s (%s)", english.Plural(len(lost), "statement", ""), wire.AttrPolicy, strings.Join(lost, ", "))
}
