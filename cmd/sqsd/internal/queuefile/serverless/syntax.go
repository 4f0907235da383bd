package serverless

import (
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// reference is one source of a variable: source(argument):address.
type reference struct {
	source, argument, address string
}

// expander parses and evaluates the variables in one string.
type expander struct {
	*Service
	at        tree.Pos
	rest      string
	malformed bool
}

// expand returns the value of a scalar that contains variables. A scalar that is a single variable takes that variable's type.
func (s *Service) expand(scalar *tree.Value) *tree.Value {
	e := &expander{Service: s, at: scalar.Pos, rest: scalar.Text()}
	v := e.text("", true)
	if e.malformed {
		return scalar.Unresolvedf("invalid variable syntax in %q", scalar.Text())
	}
	return v
}

// sourceName returns the name of the source that text starts with, or "". What belongs to Fn::Sub, such as AWS::Region and queue.Arn, has
// no source.
func sourceName(text string) string {
	text = strings.TrimLeft(text, " ")
	rest := strings.TrimLeft(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-")
	isSource := strings.HasPrefix(rest, "(") || (strings.HasPrefix(rest, ":") && !strings.HasPrefix(rest, "::"))
	if !isSource || text[0] < 'a' {
		return ""
	}
	return text[:len(text)-len(rest)]
}

func (e *expander) atVariable() bool {
	return strings.HasPrefix(e.rest, "${") && sourceName(e.rest[2:]) != ""
}

// take consumes spaces, and prefix if it follows them.
func (e *expander) take(prefix string) (found bool) {
	e.rest, found = strings.CutPrefix(strings.TrimLeft(e.rest, " \n"), prefix)
	return found
}

// text consumes literal text and variables up to one of the characters in ends. Unless needed is set, it only checks the syntax.
func (e *expander) text(ends string, needed bool) *tree.Value {
	var parts []*tree.Value
	var literal strings.Builder
	flush := func() {
		if literal.Len() > 0 {
			parts = append(parts, e.at.NewString(literal.String()))
			literal.Reset()
		}
	}

	for e.rest != "" && strings.IndexByte(ends, e.rest[0]) < 0 {
		switch {
		case e.atVariable():
			flush()
			parts = append(parts, e.variable(needed))
			continue
		case strings.HasPrefix(e.rest, `\${`), strings.HasPrefix(e.rest, `\\${`):
			e.rest = e.rest[1:]
		}
		literal.WriteByte(e.rest[0])
		e.rest = e.rest[1:]
	}

	flush()
	if len(parts) == 1 {
		return parts[0]
	}
	return e.at.Join(parts, "")
}

// variable consumes ${…} and returns the value of the first alternative that has one. Unless needed is set, it only checks the syntax.
func (e *expander) variable(needed bool) *tree.Value {
	e.at.Enter()
	defer e.at.Leave()

	start := e.rest
	e.take("${")

	var found, unresolved *tree.Value
	var missing []reference
	for more := true; more; more = e.take(",") {
		wanted := needed && found == nil
		switch v, ref := e.alternative(wanted); {
		case !wanted:
		case v.Kind() == tree.Unresolved && ref.source == "env" && ref.address != "": // the variable may be set, so no fallback applies
			found = v
		case v.Kind() == tree.Unresolved:
			unresolved = v
			missing = append(missing, ref)
		case v.IsSet(), ref.source == "":
			found = v
		default:
			missing = append(missing, ref)
		}
	}

	e.malformed = !e.take("}") || e.malformed
	written := start[:len(start)-len(e.rest)]
	switch {
	case !needed || e.malformed:
		return e.at.NewString("")
	case found == nil:
		return e.lastResort(e.at, written, missing, unresolved)
	case unresolved != nil:
		e.at.Warnf("using the fallback in %s: %s", written, unresolved.Reason())
	}
	return found
}

// alternative consumes a reference, or a literal, for which it returns the zero reference.
func (e *expander) alternative(needed bool) (*tree.Value, reference) {
	e.take("")
	source := sourceName(e.rest)
	if source == "" {
		return e.operand(",}", needed), reference{}
	}

	e.take(source)
	var argument, address *tree.Value
	if e.take("(") {
		argument = e.operand(")}", needed)
		e.malformed = !e.take(")") || e.malformed
	}
	if e.take(":") {
		address = e.operand(",}", needed)
	}

	ref := reference{source, argument.Text(), address.Text()}
	for _, v := range []*tree.Value{argument, address} {
		if v.Kind() == tree.Unresolved {
			return v, ref
		}
	}

	if !needed || e.malformed {
		return nil, ref
	}
	return e.lookup(e.at, ref), ref
}

// operand consumes a quoted string, or unquoted text up to one of the characters in ends. Both may contain variables.
func (e *expander) operand(ends string, needed bool) *tree.Value {
	if text, ok := e.quoted(); ok {
		if needed && strings.Contains(text, "${") {
			return e.expand(e.at.NewString(text))
		}
		return e.at.NewString(text)
	}

	v := e.text(ends, needed)
	if v.Kind() != tree.Scalar {
		return v
	}
	if text := strings.TrimSpace(v.Text()); text != "null" {
		return e.at.NewBare(text)
	}
	return e.at.NewNull()
}

// quoted consumes a single-quoted string, which has no escapes, or a JSON string.
func (e *expander) quoted() (text string, ok bool) {
	if e.take("'") {
		text, e.rest, ok = strings.Cut(e.rest, "'")
		e.malformed = !ok || e.malformed
		return text, true
	}

	if !strings.HasPrefix(e.rest, `"`) {
		return "", false
	}

	decoder := jsontext.NewDecoder(strings.NewReader(e.rest))
	token, err := decoder.ReadToken()
	if err != nil {
		e.malformed = true
		e.rest = ""
		return "", true
	}
	e.rest = e.rest[decoder.InputOffset():]
	return token.String(), true
}
