package console

import (
	"net/http"
	"strings"

	"sqsd/cmd/sqsd/internal/admin/triage"
	"sqsd/wire"
)

// setting is the form field for an attribute of a queue, topic or subscription. By default it takes a number.
type setting struct {
	Attribute, Title, Rule string
	Choices                []string // the first is the default
	IsJSON, IsName         bool
	fifo                   bool // only FIFO queues have it
}

// attributeForm is the part of a form that edits attributes.
type attributeForm struct {
	Settings []setting
	Values   map[string]string // by attribute
	Before   map[string]string // the initial values. Only differences are set, which preserves concurrent changes
}

func newAttributeForm(settings []setting, current wire.Pairs) attributeForm {
	values := map[string]string{}
	for _, s := range settings {
		value, found := current.Get(s.Attribute)
		value = triage.Body{Text: value, IsJSON: s.IsJSON}.Indented()
		if !found && s.Choices != nil {
			value = s.Choices[0]
		}
		values[s.Attribute] = value
	}
	return attributeForm{settings, values, values}
}

// read takes the submitted fields, and returns the attributes that the user has changed.
func (f *attributeForm) read(r *http.Request) (changed wire.Pairs) {
	f.Values, f.Before = map[string]string{}, map[string]string{}
	for _, s := range f.Settings {
		now := normalizeNewlines(r.PostFormValue(s.Attribute))
		before := normalizeNewlines(r.PostFormValue("was-" + s.Attribute))
		f.Values[s.Attribute], f.Before[s.Attribute] = now, before
		if now != before {
			changed = changed.With(s.Attribute, strings.TrimSpace(now))
		}
	}
	return changed
}
