package wire

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file validates and merges queue tags (sqs-semantics 2.8).

func (r *TagQueueRequest) required() *Error {
	if len(r.Tags) == 0 {
		return Missing("Tags")
	}
	return nil
}

func (r *TagQueueRequest) content() *Error {
	return cmp.Or(checkSettingTags(r.Name, r.Tags), checkTags("Tags", r.Tags))
}

func (r *UntagQueueRequest) required() *Error {
	if len(r.TagKeys) == 0 {
		return Missing("TagKeys")
	}
	return nil
}

func (r *UntagQueueRequest) content() *Error {
	for _, key := range r.TagKeys {
		if err := checkTagKey("TagKeys", key); err != nil {
			return err
		}
	}
	return checkNames("TagKeys", r.TagKeys)
}

func (r *ListQueueTagsRequest) required() *Error { return nil }
func (r *ListQueueTagsRequest) content() *Error  { return nil }

// MergeTags returns a queue's tags after applying the validated tags in set, and an error if the result exceeds [MaxTags]. It modifies
// neither argument.
func MergeTags(current, set Pairs) (Pairs, *Error) {
	merged := current
	for _, tag := range set {
		merged = merged.With(tag.Name, tag.Value)
	}
	return merged, checkTagCount(merged)
}

// RemoveTags returns the tags whose keys are not listed. It modifies neither argument.
func RemoveTags(current Pairs, keys Names) Pairs {
	var kept Pairs
	for _, tag := range current {
		if !slices.Contains(keys, tag.Name) {
			kept = append(kept, tag)
		}
	}
	return kept
}

func checkTags(parameter string, tags Pairs) *Error {
	if err := checkTagCount(tags); err != nil {
		return err
	}

	for _, tag := range tags {
		if err := checkTagKey(parameter, tag.Name); err != nil {
			return err
		}
		if !isTagValue(tag.Value) {
			return BadValue(parameter, tag.Value, "A value can have 0 to "+strconv.Itoa(MaxTagValueLength)+tagRule)
		}
	}
	return nil
}

func checkTagCount(tags Pairs) *Error {
	if len(tags) > MaxTags {
		return Errorf(InvalidParameterValue, "A queue can have at most %d tags.", MaxTags)
	}
	return nil
}

func checkTagKey(parameter, key string) *Error {
	if key == "" || utf8.RuneCountInString(key) > MaxTagKeyLength || !isTagText(key) {
		return BadValue(parameter, key, "A key can have 1 to "+strconv.Itoa(MaxTagKeyLength)+tagRule)
	}
	if hasPrefixFold(key, "aws:") {
		return BadValue(parameter, key, "Keys that start with aws: are reserved for system tags.")
	}
	return nil
}

const tagRule = " letters, digits, spaces and the characters _ . : / = + - @."

func isTagValue(s string) bool { return utf8.RuneCountInString(s) <= MaxTagValueLength && isTagText(s) }

func isTagText(s string) bool {
	for _, r := range s {
		if !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsSpace(r) && !strings.ContainsRune("_.:/=+-@", r) {
			return false
		}
	}
	return true
}
