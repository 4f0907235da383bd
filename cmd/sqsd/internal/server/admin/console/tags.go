package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"sqsd/wire"
)

// tagChange is an edit of a queue's tags.
type tagChange struct {
	set     wire.TagQueueRequest
	remove  wire.UntagQueueRequest
	current wire.Pairs
}

func (c *tagChange) isEmpty() bool { return len(c.set.Tags)+len(c.remove.TagKeys) == 0 }

// readTags takes the submitted tags and settings. It returns those that the user has changed or cleared, to preserve concurrent changes.
func (s *settingsPage) readTags(r *http.Request) (*tagChange, *wire.Error) {
	c := &tagChange{set: wire.TagQueueRequest{QueueRef: ref(s.Name)}, remove: wire.UntagQueueRequest{QueueRef: ref(s.Name)}}
	for _, tag := range s.Tags {
		c.current = c.current.With(tag.Name, tag.Value)
	}
	s.Tags = rowsOf(r, "tag")
	s.TagsBefore = initialTags(r)

	if err := cmp.Or(c.addRows(s.Tags, s.TagsBefore), c.addSettings(s.Extensions.read(r))); err != nil {
		return nil, err
	}
	return c, c.check(&s.queueHead)
}

func (c *tagChange) addRows(rows, before []namedValue) *wire.Error {
	for i, tag := range rows {
		isUnedited := slices.ContainsFunc(before, func(was namedValue) bool { return asSubmitted(was) == tag })
		if isUnedited {
			continue
		}
		if slices.ContainsFunc(slices.Concat(rows[:i], rows[i+1:]), func(other namedValue) bool { return other.Name == tag.Name }) {
			return wire.BadValue("Tags", tag.Name, "Two rows have this key.")
		}
		// Setting an inactive tag again would activate it, which editing another tag must not do.
		if !wire.IsSettingTag(tag.Name) || !slices.Contains(c.current, wire.Pair{Name: tag.Name, Value: tag.Value}) {
			c.set.Tags = c.set.Tags.With(tag.Name, tag.Value)
		}
	}

	for _, was := range before {
		if !slices.ContainsFunc(rows, func(tag namedValue) bool { return tag.Name == was.Name || tag == asSubmitted(was) }) {
			c.remove.TagKeys = append(c.remove.TagKeys, was.Name)
		}
	}
	return nil
}

// addSettings adds the edited fields of settings, each of which also has a row. Call it after addRows.
func (c *tagChange) addSettings(edited wire.Pairs) *wire.Error {
	for _, tag := range edited {
		inRow, isSet := c.set.Tags.Get(tag.Name)
		switch {
		case isSet || slices.Contains(c.remove.TagKeys, tag.Name):
			if inRow != tag.Value {
				return wire.BadValue("Tags", tag.Name, "Its row and its field have different edits. Change only one of them.")
			}
		case tag.Value == "":
			c.remove.TagKeys = append(c.remove.TagKeys, tag.Name)
		default:
			c.set.Tags = c.set.Tags.With(tag.Name, tag.Value)
		}
	}
	return nil
}

// check returns an error if a part of the change would fail.
func (c *tagChange) check(h *queueHead) *wire.Error {
	switch {
	case len(c.set.Tags) > 0 && !h.May("TagQueue"):
		return wire.Errorf(wire.AccessDenied, "Nothing was saved: setting a tag needs the permission sqs:TagQueue.")
	case len(c.remove.TagKeys) > 0 && !h.May("UntagQueue"):
		return wire.Errorf(wire.AccessDenied, "Nothing was saved: removing a tag needs the permission sqs:UntagQueue.")
	case len(c.set.Tags) == 0:
		return nil
	}
	_, tooMany := wire.MergeTags(wire.RemoveTags(c.current, c.remove.TagKeys), c.set.Tags)
	return cmp.Or(wire.CheckNewTags(&c.set, nil), wire.ValidateContent(&c.set), tooMany)
}

// changeTags applies a change. It removes tags last, so that a failure loses none, unless the new ones would exceed the limit beside them.
func (v *visit) changeTags(c *tagChange) *wire.Error {
	var requests []wire.Request
	if len(c.set.Tags) > 0 {
		requests = append(requests, &c.set)
	}
	if len(c.remove.TagKeys) > 0 {
		requests = append(requests, &c.remove)
	}
	if _, tooMany := wire.MergeTags(c.current, c.set.Tags); tooMany != nil {
		slices.Reverse(requests)
	}

	for i, req := range requests {
		if _, err := v.do(req); err != nil && i > 0 {
			return wire.Errorf(err.Code, "The tags were saved only in part: %s succeeded, but %s failed. %s",
				requests[0].Action(), req.Action(), err.Text)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// initialTags returns the tags with which a form was filled. Unlike rowsOf, it keeps the spaces around a key, which its removal needs.
func initialTags(r *http.Request) (tags []namedValue) {
	for i, key := range r.PostForm["had-tag"] {
		tags = append(tags, namedValue{Name: key, Value: itemAt(r.PostForm["had-tag-value"], i)})
	}
	return tags
}

var lineBreaks = strings.NewReplacer("\r", "", "\n", "")

// asSubmitted returns the row of a tag that the user has not edited. A browser drops the line breaks from a text input.
func asSubmitted(tag namedValue) namedValue {
	return namedValue{Name: strings.TrimSpace(lineBreaks.Replace(tag.Name)), Value: lineBreaks.Replace(tag.Value)}
}
