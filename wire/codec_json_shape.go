package wire

import (
	"cmp"
	"fmt"
)

// These limits apply to JSON that the server interprets, such as a request body, a policy or a token. They do not apply to message bodies.
const (
	// MaxJSONDepth limits the nesting.
	MaxJSONDepth = 64
	// maxFilterDepth replaces it for a filter policy, which AWS allows 150 levels of keys.
	maxFilterDepth = 160
	// maxJSONValues allows the largest request, which selects [MaxMovePositions] messages.
	maxJSONValues = 2 * MaxMovePositions
	// maxPolicyValues replaces it for a policy, whose statements take 200 bytes each. A topic's policy can list 2,000 account IDs.
	maxPolicyValues = 4000
)

// JSONShape describes what a JSON text costs a parser. Its length does not: one bracket can take hundreds of bytes of stack, and one short
// value as much heap.
type JSONShape struct {
	// Depth is the greatest number of arrays and objects that are open at once.
	Depth int
	// Values counts the elements of all arrays and the members of all objects. An empty array or object counts as having one.
	Values int
}

// MeasureJSON returns the shape of a text, without recursion or allocation. Call it before a parser reads untrusted input. It does not
// validate the text, but its result covers everything that a parser reads before it finds an error.
func MeasureJSON[Text string | []byte](text Text) JSONShape {
	var shape JSONShape
	depth := 0

	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = closingQuote(text, i)
		case '[', '{':
			depth++
			shape.Depth = max(shape.Depth, depth)
			shape.Values++
		case ']', '}':
			depth--
		case ',':
			shape.Values++
		}
	}
	return shape
}

// closingQuote returns the index of the quote that ends the string which opens at start, or the text's length if there is none.
func closingQuote[Text string | []byte](text Text, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i
		case '\\':
			i++
		}
	}
	return len(text)
}

// CheckJSON rejects a text whose shape exceeds the limits. It does not validate the text.
func CheckJSON[Text string | []byte](text Text) error {
	return MeasureJSON(text).check(MaxJSONDepth, maxJSONValues)
}

func (s JSONShape) check(maxDepth, maxValues int) error {
	switch {
	case s.Depth > maxDepth:
		return fmt.Errorf("it has %d levels of nesting, and can have at most %d", s.Depth, maxDepth)
	case s.Values > maxValues:
		return fmt.Errorf("it has %d values, and can have at most %d", s.Values, maxValues)
	}
	return nil
}

// checkDocuments checks the shape of each attribute that validation will parse as JSON.
func checkDocuments(req Request) *Error {
	for _, a := range attributesIn(req) {
		var err error
		switch a.Name {
		case AttrPolicy, AttrRedrivePolicy, AttrRedriveAllowPolicy, AttrDeliveryPolicy:
			err = MeasureJSON(a.Value).check(MaxJSONDepth, maxPolicyValues)
		case AttrFilterPolicy: // its lists may be long
			err = MeasureJSON(a.Value).check(maxFilterDepth, len(a.Value))
		}
		if a.Name == AttrRedriveAllowPolicy && len(a.Value) > MaxPolicyBytes { // it is stored with its unknown members
			err = cmp.Or(err, fmt.Errorf("it has %d bytes, and can have at most %d", len(a.Value), MaxPolicyBytes))
		}

		switch {
		case err == nil:
		case req.Resource().Kind == TopicKind:
			return Invalid("Attributes", "%s: %v.", a.Name, err)
		default:
			return Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. Reason: %v.", a.Name, err)
		}
	}
	return nil
}

// attributesIn returns the attributes that a request gives to a queue, a topic or a subscription.
func attributesIn(req Request) Pairs {
	switch req := req.(type) {
	case *CreateQueueRequest:
		return req.Attributes
	case *SetQueueAttributesRequest:
		return req.Attributes
	case *CreateTopicRequest:
		return req.Attributes
	case *SetTopicAttributesRequest:
		return Pairs{req.Attribute}
	case *SubscribeRequest:
		return req.Attributes
	case *SetSubscriptionAttributesRequest:
		return req.Attributes
	}
	return nil
}
