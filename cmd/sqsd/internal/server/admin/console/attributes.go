package console

import (
	"net/http"
	"strings"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin/triage"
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
	stored   map[string]string // the server's values, which may have changed since the page was loaded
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
	return attributeForm{settings, values, values, values}
}

// read takes the submitted fields, and returns the attributes that the user has changed.
func (f *attributeForm) read(r *http.Request) (changed wire.Pairs) {
	f.Values, f.Before = map[string]string{}, map[string]string{}
	for _, s := range f.Settings {
		now := normalizeNewlines(r.PostFormValue(s.Attribute))
		before := normalizeNewlines(r.PostFormValue("was-" + s.Attribute))
		f.Values[s.Attribute], f.Before[s.Attribute] = now, before
		if f.isEdited(s.Attribute) {
			changed = changed.With(s.Attribute, strings.TrimSpace(now))
		}
	}
	return changed
}

// removeUnits converts the durations and sizes among attributes to seconds and bytes.
func removeUnits(attributes wire.Pairs) *wire.Error {
	for i, a := range attributes {
		if a.Value == "" { // unset
			continue
		}
		plain, err := value.NormalizeAttribute(a.Name, a.Value)
		if err != nil {
			return wire.BadValue(a.Name, a.Value, err.Error()+".")
		}
		attributes[i].Value = plain
	}
	return nil
}

// isEdited reports whether the user has changed a field. Call it after read.
func (f *attributeForm) isEdited(attribute string) bool {
	return f.Values[attribute] != f.Before[attribute]
}

// checkDocuments rejects the edit of a document that has changed since the page was loaded. A document is saved whole, so that would undo
// the other change, such as a revocation. Call it after read.
func (f *attributeForm) checkDocuments(r *http.Request) *wire.Error {
	for _, s := range f.Settings {
		isStale := lineBreaks.Replace(f.Before[s.Attribute]) != lineBreaks.Replace(f.stored[s.Attribute])
		if s.IsJSON && f.isEdited(s.Attribute) && r.PostForm.Has("was-"+s.Attribute) && isStale {
			return staleEdit(s.Title)
		}
	}
	return nil
}

func staleEdit(title string) *wire.Error {
	return wire.Errorf(wire.InvalidParameterValue,
		"%s was changed after this page was loaded, so nothing was saved. Open the page again, and repeat your edit.", title)
}
