package spec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// Matches reports whether a filter policy accepts a message. An empty policy accepts all.
//
// The matcher shares no code with the server's, so that it can tell which filter was applied. It knows flat policies with plain values and
// the operators prefix, anything-but and exists, and panics on others.
func Matches(f wire.Filter, m *wire.NewMessage) bool {
	if f.Policy == "" {
		return true
	}
	var policy map[string][]any
	if err := json.Unmarshal([]byte(f.Policy), &policy); err != nil {
		panic(fmt.Sprintf("spec: filter policy %s: %v", f.Policy, err))
	}
	values := filterInput(f.OnBody, m)
	for key, conditions := range policy { // order: all must hold
		if !slices.ContainsFunc(conditions, func(c any) bool { return len(values) > 0 && holds(c, values[key]) }) {
			return false
		}
	}
	return true
}

func filterInput(onBody bool, m *wire.NewMessage) map[string]any {
	values := map[string]any{}
	if onBody {
		if json.Unmarshal([]byte(m.MessageBody), &values) != nil {
			return nil
		}
		return values
	}
	for _, a := range m.MessageAttributes {
		switch {
		case a.Name == SubjectAttribute:
		case a.DataType == "String":
			values[a.Name] = a.StringValue
		case a.DataType == "Number":
			values[a.Name], _ = strconv.ParseFloat(a.StringValue, 64)
		}
	}
	return values
}

// holds evaluates a condition. The value is nil if the message lacks it.
func holds(condition, value any) bool {
	operator, isOperator := condition.(map[string]any)
	text, isText := value.(string)
	switch {
	case !isOperator:
		return value != nil && value == condition
	case operator["exists"] != nil:
		return operator["exists"] == (value != nil)
	case operator["prefix"] != nil:
		return isText && strings.HasPrefix(text, operator["prefix"].(string))
	case operator["anything-but"] != nil:
		return value != nil && value != operator["anything-but"]
	}
	panic(fmt.Sprintf("spec: unknown filter operator %v", operator))
}
