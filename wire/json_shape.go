package wire

// MaxJSONDepth limits the nesting of JSON that the server interprets, such as a request body, a policy or a token. It does not apply to
// message bodies.
const MaxJSONDepth = 64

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
