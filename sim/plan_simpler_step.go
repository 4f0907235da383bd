package sim

import (
	"maps"
	"slices"

	"github.com/go-json-experiment/json"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Simpler returns variants of the step that each lack one detail: a loss, the timeout, slowness, padding, or a part of the request.
func (s *Step) Simpler() []Step {
	var list []Step
	for _, l := range losses {
		if s.Loses&l.way != 0 {
			less := *s
			less.Loses &^= l.way
			list = append(list, less)
		}
	}
	if s.Timeout != 0 {
		less := *s
		less.Timeout = 0
		list = append(list, less)
	}
	if s.Slow != 0 {
		less := *s
		less.Slow = 0
		list = append(list, less)
	}
	if s.Size != 0 {
		less := *s
		less.Size = 0
		list = append(list, less)
	}
	for _, req := range simplerRequests(s.Request) {
		less := *s
		less.Request = req
		list = append(list, less)
	}
	return list
}

// shortText is the length to which strings are truncated.
const shortText = 24

// simplerRequests are valid requests that lack a member or an element of the JSON, or have a shorter text.
func simplerRequests(req wire.Request) []wire.Request {
	var list []wire.Request
	var whole any
	if json.Unmarshal([]byte(inspect.JSON(req)), &whole) != nil {
		return nil
	}
	offer := func() {
		simpler, err := parseRequest(req.Action(), inspect.JSON(whole))
		if err == nil && inspect.JSON(simpler) != inspect.JSON(req) {
			list = append(list, simpler)
		}
	}
	var visit func(part any, put func(any))
	visit = func(part any, put func(any)) {
		switch part := part.(type) {
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(part)) {
				value := part[name]
				delete(part, name)
				offer()
				part[name] = value
				visit(value, func(v any) { part[name] = v })
			}
		case []any:
			for size := (len(part) + 1) / 2; len(part) > 1 && size > 0; size /= 2 {
				for from := 0; from < len(part); from += size {
					put(slices.Concat(part[:from], part[min(from+size, len(part)):]))
					offer()
				}
			}
			put(part)
			for i, element := range part {
				visit(element, func(v any) { part[i] = v })
			}
		case string:
			if len(part) > shortText {
				put(part[:shortText])
				offer()
				put(part)
			}
		}
	}
	visit(whole, func(any) {})
	return list
}
