//go:build interop

package ruler

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// value is JSON that keeps its spelling, order and repeated keys.
type value struct {
	key      string // in the enclosing object
	text     string // a literal, or the brackets around the children
	children []value
}

func object(members ...value) value { return value{text: "{}", children: members} }
func array(elements ...value) value { return value{text: "[]", children: elements} }
func (v value) as(key string) value { return value{key, v.text, v.children} }

func (v value) String() string {
	if len(v.children) == 0 {
		return v.text
	}
	parts := make([]string, len(v.children))
	for i, child := range v.children {
		if parts[i] = child.String(); v.text == "{}" {
			parts[i] = `"` + child.key + `":` + parts[i]
		}
	}
	return v.text[:1] + strings.Join(parts, ",") + v.text[1:]
}

// simpler returns the values in which one part is removed, or replaced by one of its own parts.
func (v value) simpler() (all []value) {
	for i, child := range v.children {
		replace := func(by ...value) {
			all = append(all, value{v.key, v.text, slices.Concat(v.children[:i], by, v.children[i+1:])})
		}
		replace()
		for _, part := range child.children {
			if child.key == "$or" && part.text == "{}" {
				replace(part.children...)
			} else if child.text == "[]" {
				replace(part.as(child.key))
			}
		}
		for _, other := range child.simpler() {
			replace(other)
		}
	}
	return all
}

// A pair draws its values from one family of texts and one of numbers, so that near misses are frequent.
var (
	textFamilies = []string{
		`"a" "ab" "aB" "b" "aba"`, `"a" "A" "ba" ""`, `"é" "É" "\u00e9" "e\u0301" "éa"`, `"日本" "日" "本" "😀" "\ud83d\ude00" "a😀"`,
		`"ß" "SS" "σ" "ς" "Σ" "\u212a" "k"`, `"a*" "a\\" "a\\*" "*" "a"`, `"a\n" "a/" "a\/" "a\"" "a"`, `"1" "true" "null" "1.0"`,
		`"10.0.0.1" "10.0.0.255" "10.0.1.0" "10.0.0.256" "10.0.0.01" "::ffff:a00:1"`, `"2001:db8::1" "2001:DB8:0::1" "2001:db9::" "::1"`,
	}
	numberFamilies = []string{
		`0 1 2 3`, `-1 -0 0.0 1.0 1e0 10E-1`, `-1.5 0.1 0.10001 301.5 3.015e2`, `-1e9 999999999.99999 1e9 1000000001 1e12`,
		`0 1e-7 1 1.000001 1.00001`, `5 1234567890123456789 1234567890123456790 1e300 1e999`,
	}
)

const (
	ranges = `"10.0.0.0/24" "10.0.0.9/23" "10.0.0.0/31" "10.0.0.0/8" "2001:db8::/32" "2001:db8::/127" "::/64" "0.0.0.0/0" "10.0.0.1/32"`
	// oddMembers are invalid in at least one of the two implementations.
	oddMembers = `[] {} {"near":1} {"prefix":1} {"suffix":["a"]} {"exists":1} {"cidr":"10.0.0.1"} {"cidr":"10.0.0.0/33"} {"numeric":[]}
		{"numeric":["<",2,">",1]} {"numeric":["!=",1]} {"numeric":["=","1"]} {"prefix":"a","suffix":"a"} {"anything-but":[]}
		{"anything-but":null} {"anything-but":[true]} {"anything-but":["a",1]} {"anything-but":{"exists":true}} {"anything-but":{"prefix":[]}}
		{"exactly":"a"} {"prefix":{"equals-ignore-case":"a"}} {"suffix":{"equals-ignore-case":"a"}} {"wildcard":"*a*b*a*"}`
)

type generator struct {
	*rand.Rand
	texts, numbers string
	onBody         bool
}

func generate(seed, index uint64) pair {
	r := rand.New(rand.NewPCG(seed, index))
	g := generator{r, textFamilies[r.IntN(len(textFamilies))], numberFamilies[r.IntN(len(numberFamilies))], r.IntN(4) > 0}
	keys := strings.Fields("a b c d e f g a.b B")
	if g.onBody {
		keys = append(keys, "é", `\u0068`, "i j")
	}
	policy := g.policy(0, keys)
	return pair{policy, g.message(policy), g.onBody}
}

func (g generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g generator) pick(choices string) value {
	all := strings.Fields(choices)
	return value{text: all[g.IntN(len(all))]}
}

func (g generator) several(least, most int, draw func() value) value {
	v := array()
	for range least + g.IntN(most-least+1) {
		v.children = append(v.children, draw())
	}
	return v
}

func (g generator) leaf() value {
	return g.pick([]string{g.texts, g.texts, g.texts, g.numbers, g.numbers, "true false null"}[g.IntN(6)])
}

func (g generator) policy(depth int, keys []string) value {
	p := object()
	for _, i := range g.Perm(len(keys))[:1+g.IntN(2)+g.IntN(12)/11] {
		switch {
		case g.onBody && depth < 2 && g.chance(45-25*depth):
			p.children = append(p.children, g.policy(depth+1, keys).as(keys[i]))
		case depth < 3 && p.children == nil && g.chance(15):
			p.children = append(p.children, g.several(2, 3, func() value { return g.policy(depth+1, keys) }).as("$or"))
		case p.children == nil && g.IntN(200) == 0:
			p.children = append(p.children, g.pick(`[] {} 1 ["a"] [{"a":[1]}]`).as(g.pick("$or "+keys[i]).text))
		default:
			p.children = append(p.children, g.several(1, 2, g.member).as(keys[i]))
		}
	}
	return p
}

func (g generator) member() value {
	operator := g.pick("prefix suffix equals-ignore-case wildcard").text
	operand := func() value {
		v := g.pick(g.texts)
		if operator == "wildcard" {
			v.text = strings.ReplaceAll(g.pick(`"#" "#*" "*#" "*#*" "#*#" "*"`).text, "#", v.text[1:len(v.text)-1])
		}
		return v
	}
	oneOrList := func(draw func() value) value { return []value{draw(), g.several(1, 3, draw)}[g.IntN(2)] }
	switch n := g.IntN(100); {
	case n < 22:
		return object(operand().as(operator))
	case n < 32:
		return object(object(oneOrList(operand).as(operator)).as("anything-but"))
	case n < 44:
		return object(oneOrList(func() value { return g.pick([]string{g.texts, g.numbers}[n%2]) }).as("anything-but"))
	case n < 53:
		return object(array(g.pick(`"<" "<=" "=" ">=" ">"`), g.pick(g.numbers)).as("numeric"))
	case n < 56:
		return object(array(g.pick(`">" ">="`), g.pick("-2 -1 0 "+g.numbers), g.pick(`"<" "<="`), g.pick(g.numbers)).as("numeric"))
	case n < 70:
		return object(g.pick("true false").as("exists"))
	case n < 71:
		return g.pick(oddMembers)
	case n < 85 && strings.Contains(g.texts, "::"):
		return object(g.pick(ranges).as("cidr"))
	}
	return g.leaf()
}

// message returns an object with roughly the shape of a policy.
func (g generator) message(policy value) value {
	m := object()
	add := func(members ...value) {
		for _, member := range members {
			if (g.onBody && g.chance(10)) || !slices.ContainsFunc(m.children, func(v value) bool { return v.key == member.key }) {
				m.children = append(m.children, member)
			}
		}
	}
	for _, p := range policy.children {
		parent, child, isDotted := strings.Cut(p.key, ".")
		switch {
		case g.chance(10):
		case p.key == "$or":
			for _, branch := range p.children {
				add(g.message(branch).children...)
			}
		case isDotted && g.onBody && g.chance(50):
			add(g.content(object(p.as(child))).as(parent))
		case p.text == "{}" && g.chance(10):
			for _, member := range g.message(p).children {
				add(member.as(p.key + "." + member.key))
			}
		default:
			add(g.content(p).as(p.key))
		}
	}
	if g.chance(70) {
		add(g.leaf().as(g.pick("a b other other").text))
	}
	return m
}

// content returns a value for a nested policy or a list.
func (g generator) content(p value) value {
	one := func() value {
		switch {
		case g.onBody && g.chance(4):
			return g.content(p)
		case g.onBody && (p.text == "{}") != g.chance(3):
			return g.message(value{children: slices.DeleteFunc(slices.Clone(p.children), func(v value) bool { return v.key == "" })})
		case len(p.children) > 0 && !strings.ContainsAny(p.children[0].text, "[{") && g.chance(50):
			return p.children[0].as("")
		}
		return g.leaf()
	}
	if g.chance(50) {
		return g.several(0, 4, one)
	}
	return one()
}
