package filter

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

type object = map[string]any

// flatten lists the leaves of a value by path. With naiveMatches it is an evaluator that shares no code with the package.
func flatten(value any, path string, leaves map[string][]any) {
	switch value := value.(type) {
	case object:
		for key, child := range value {
			flatten(child, path+"."+key, leaves)
		}
	case []any:
		for _, element := range value {
			flatten(element, path, leaves)
		}
	default:
		leaves[path] = append(leaves[path], value)
	}
}

func naiveMatches(policy any, path string, leaves map[string][]any) bool {
	if list, isList := policy.([]any); isList {
		return slices.ContainsFunc(list, func(member any) bool {
			if parent, isChoice := strings.CutSuffix(path, ".$or"); isChoice {
				return naiveMatches(member, parent, leaves)
			}
			if o, _ := member.(object); o["exists"] == false {
				return len(leaves[path]) == 0
			}
			return slices.ContainsFunc(leaves[path], func(leaf any) bool { return naiveAccepts("", member, leaf) })
		})
	}
	for key, child := range policy.(object) {
		if !naiveMatches(child, path+"."+key, leaves) {
			return false
		}
	}
	return true
}

func naiveAccepts(operator string, operand, leaf any) bool {
	list, isList := operand.([]any)
	inner, _ := operand.(object)
	want, _ := operand.(string)
	text, isText := leaf.(string)
	switch {
	case operator == "anything-but":
		return !naiveAccepts("", operand, leaf)
	case operator == "numeric":
		n, ok := leaf.(float64)
		for pair := range slices.Chunk(list, 2) {
			bound := pair[1].(float64)
			ok = ok && map[any]bool{"<": n < bound, "<=": n <= bound, "=": n == bound, ">=": n >= bound, ">": n > bound}[pair[0]]
		}
		return ok
	case isList:
		return slices.ContainsFunc(list, func(each any) bool { return naiveAccepts(operator, each, leaf) })
	case operator == "exists":
		return leaf != nil && leaf != ""
	case operator == "cidr":
		address, _ := netip.ParseAddr(text)
		return netip.MustParsePrefix(want).Contains(address)
	case operator == "wildcard":
		return isText && regexp.MustCompile("^"+strings.ReplaceAll(want, "*", ".*")+"$").MatchString(text)
	case operator != "":
		return isText && map[string]bool{
			"prefix": strings.HasPrefix(text, want), "suffix": strings.HasSuffix(text, want), "equals-ignore-case": strings.EqualFold(text, want),
		}[operator]
	}
	for name, operand := range inner {
		return naiveAccepts(name, operand, leaf)
	}
	return leaf == operand
}

type generator = *rapid.Generator[any]

func oneOf(values ...any) generator              { return rapid.SampledFrom(values) }
func textLike(expression string) generator       { return rapid.StringMatching(expression).AsAny() }
func listOf(g generator, from, to int) generator { return rapid.SliceOfN(g, from, to).AsAny() }

func objectOf(keys string, values generator, size int) generator {
	return rapid.MapOfN(rapid.StringMatching(keys), values, 1, size).AsAny()
}

func tupleOf(elements ...generator) generator {
	return rapid.Custom(func(t *rapid.T) (list []any) {
		for _, g := range elements {
			list = append(list, g.Draw(t, "element"))
		}
		return list
	}).AsAny()
}

func TestInputAgreesWithNaiveEvaluator(t *testing.T) {
	const keys, operators = `a|a|a\.a|a-|a\.|`, "prefix|suffix|equals-ignore-case|wildcard"
	text, numbers := textLike(`[akK\x{212a}]{0,5}`), oneOf(-1e12, -1.0, 0.0, 0.5, 1.0, 2.0, 1e12)
	operand := textLike(`[akK*]{1,3}|[ak]{0,2}(\*[akK]{0,2}){1,3}`)
	leaf := rapid.OneOf(text, numbers, oneOf(nil, true, false), textLike(`(::ffff:)?10\.0\.0\.[0-9]|::[0-9](%z)?`))
	member := rapid.OneOf(leaf, objectOf(operators, rapid.OneOf(operand, text), 1), objectOf("exists", oneOf(true, false), 1),
		objectOf("anything-but", rapid.OneOf(listOf(rapid.OneOf(text, numbers), 1, 6), objectOf(operators, listOf(operand, 1, 6), 1)), 1),
		objectOf("cidr", textLike(`10\.0\.0\.[0-9]/3[012]|::[0-9]/(0|12[678])`), 1),
		objectOf("numeric", tupleOf(textLike(`[<>]=?|=`), numbers), 1),
		objectOf("numeric", tupleOf(textLike(`>=?`), oneOf(-1.0, 0.0), textLike(`<=?`), oneOf(0.5, 1e12)), 1))
	flat := objectOf(keys, listOf(member, 1, 2), 2)
	policy := rapid.OneOf(objectOf("a", listOf(member, 1, 1), 1), flat, objectOf(keys, flat, 1), objectOf(`\$or`, listOf(flat, 2, 3), 1))
	values := rapid.OneOf(leaf, listOf(leaf, 0, 30), listOf(text, 1, 5), listOf(text, 200, 300))
	body := objectOf(keys, rapid.OneOf(values, listOf(rapid.OneOf(values, objectOf(keys, values, 3)), 0, 3)), 4)
	rapid.Check(t, func(r *rapid.T) {
		value, sources, leaves := body.Draw(r, "body"), rapid.SliceOfN(policy, 60, 60).Draw(r, "policies"), map[string][]any{}
		flatten(value, "", leaves)
		var policies []*Policy
		for _, source := range sources {
			encoded, _ := json.Marshal(source)
			policies = append(policies, mustParse(t, string(encoded)))
		}
		indexed := NewInput(PathsOf(policies...), value)
		for _, f := range indexed.fields {
			if f != nil {
				f.index = newIndex(f.leaves)
			}
		}
		for i, p := range policies {
			scan, search, want := p.Matches(value), indexed.Matches(t.Context(), p), naiveMatches(sources[i], "", leaves)
			if scan != want || search != want {
				r.Fatalf("%v: scan = %t, index = %t, want %t", sources[i], scan, search, want)
			}
		}
	})
}

// series joins n copies of a template, in which # counts up from first.
func series(template string, first, n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.ReplaceAll(template, "#", fmt.Sprint(first+i))
	}
	return strings.Join(all, ",")
}

// countingMatcher accepts nothing, and counts its calls.
type countingMatcher struct{ calls int }

func (m *countingMatcher) accepts(any) bool   { m.calls++; return false }
func (m *countingMatcher) search(*index) bool { m.calls++; return false }

func TestManyOperatorsDoNotEachScanALargeField(t *testing.T) {
	const n = 5000
	m, f := &countingMatcher{}, new(field).with(Decode("["+series("#", 0, n)+"]"))
	if f.matchesAny(t.Context(), slices.Repeat([]matcher{m}, n)); m.calls > 50*n {
		t.Errorf("%d operators on as many leaves took %d calls", n, m.calls)
	}
}

func TestCancellationStopsSearches(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m, f := &countingMatcher{}, &field{index: newIndex(nil)}
	if f.matchesAny(ctx, []matcher{m}); m.calls > 0 {
		t.Error("a search ran after the cancellation")
	}
}

func TestWildcardTestsOnlyTextsWithItsRarePart(t *testing.T) {
	s := newIndex(Decode("[" + series(`"a-#-z"`, 0, 5000) + "]").([]any)).substrings()
	for _, pattern := range []string{"a-77-*z", "a*-77-z", "a*-*-77-*z"} {
		if got := s.candidates(strings.Split(pattern, "*")); !slices.Equal(got, []int{77}) {
			t.Errorf("%s has %d candidates, want only text 77", pattern, len(got))
		}
	}
}

// BenchmarkTopic evaluates 200 policies of up to 150 members, none of which matches.
func BenchmarkTopic(b *testing.B) {
	const list = `{"k":[%s]}`
	for _, c := range []struct{ name, policy, member, value string }{
		{"exact", list, `"s#"`, `"v#"`},
		{"repeated", list, `"s#"`, `"v"`},
		{"prefix", list, `{"prefix":"v#-"}`, `"v#"`},
		{"suffix", list, `{"suffix":"-#"}`, `"v#"`},
		{"ignore-case", list, `{"equals-ignore-case":"S#"}`, `"v#"`},
		{"numeric", list, `{"numeric":[">",#,"<",#.5]}`, `#`},
		{"cidr", list, `{"cidr":"10.0.0.0/8"}`, `"::#"`},
		{"wildcard", list, `{"wildcard":"v*#*v*"}`, `"v#"`},
		{"wildcard-frequent", list, `{"wildcard":"*w*v*"}`, `"vw#"`},
		{"but-value", list, `{"anything-but":["v",#]}`, `"v"`},
		{"but-prefix", list, `{"anything-but":{"prefix":["v#","v"]}}`, `"v#"`},
		{"but-wildcard", list, `{"anything-but":{"wildcard":["*#*","v*"]}}`, `"v#"`},
		{"or-nested", `{"$or":[%s]}`, `{"k.#":[1]}`, `{"#":2}`},
	} {
		var policies []*Policy
		for i := range 200 {
			policies = append(policies, mustParse(b, fmt.Sprintf(c.policy, series(c.member, i*150, 150))))
		}
		paths := PathsOf(policies...)
		for _, values := range []int{1, 25_000, 100_000} {
			body := fmt.Sprintf(list, series(c.value, 0, values))
			b.Run(fmt.Sprintf("%s/%d", c.name, values), func(b *testing.B) {
				for b.Loop() {
					in := NewInput(paths, Decode(body))
					if slices.ContainsFunc(policies, func(p *Policy) bool { return in.Matches(b.Context(), p) }) {
						b.Fatal("a policy matches")
					}
				}
			})
		}
	}
}
