package wire

import "sqsd/wire/filter"

// FilterInputs prepares a message for many filter policies. It decodes the message once for each scope and set of rules in use.
type FilterInputs struct {
	Entry *PublishEntry
	Paths filter.Paths // of all policies

	attributes, body struct{ current, legacy *filter.Input }
}

// For returns the input against which a policy is matched.
func (f *FilterInputs) For(p *filter.Policy, onBody bool) *filter.Input {
	scope := &f.attributes
	if onBody {
		scope = &f.body
	}

	if p.IsLegacy() {
		if scope.legacy == nil {
			scope.legacy = filter.NewLegacyInput(f.Paths, f.Entry.filterInput(onBody, filter.DecodeLegacy, decodeLegacyArray))
		}
		return scope.legacy
	}

	if scope.current == nil {
		scope.current = filter.NewInput(f.Paths, f.Entry.FilterInput(onBody))
	}
	return scope.current
}

func decodeLegacyArray(text string) any {
	array, _ := filter.DecodeLegacy(text).([]any)
	return array
}
