package wire

import (
	"net/url"
	"slices"
)

// SpellingHeader lets a writer of queue settings store them as the user typed them, without knowing the server's release or format.
//
// The request's tags have the portable spelling, because formats before 8 would not understand 500MB. The header, or the request's field
// Spelling, has the user's, which replaces it if the shard's format compares settings by value. An older format keeps the portable one,
// since programs may declare their queues with it. The field stays on the node that received the request.
const SpellingHeader = "X-Sqsd-Spelling"

// PortableTags applies [PortableTag] to a copy of the tags. spelling has the original of each tag that it has changed.
func PortableTags(tags Pairs) (portable, spelling Pairs) {
	portable = slices.Clone(tags)
	for i, tag := range tags {
		portable[i].Value = PortableTag(tag.Name, tag.Value)
		if portable[i] != tag {
			spelling = append(spelling, tag)
		}
	}
	return portable, spelling
}

// WithSpelling is the inverse of [PortableTags]. It ignores a spelling that does not mean what its tag does.
func WithSpelling(portable, spelling Pairs) Pairs {
	tags := portable
	for _, typed := range spelling {
		value, found := portable.Get(typed.Name)
		if found && isTagValue(typed.Value) && PortableTag(typed.Name, typed.Value) == value {
			tags = tags.With(typed.Name, typed.Value)
		}
	}
	return tags
}

// FormatSpelling returns the value of a [SpellingHeader].
func FormatSpelling(spelling Pairs) string {
	values := url.Values{}
	for _, tag := range spelling {
		values.Set(tag.Name, tag.Value)
	}
	return values.Encode()
}

// maxSpellingBytes leaves room for the longest value of every setting that has several spellings.
const maxSpellingBytes = 4 << 10

// ParseSpelling returns the settings in a [SpellingHeader]. A malformed one has no effect.
func ParseSpelling(header string) (spelling Pairs) {
	if header == "" || len(header) > maxSpellingBytes {
		return nil
	}

	values, _ := url.ParseQuery(header)
	for _, name := range SettingTags() {
		if values.Has(name) {
			spelling = append(spelling, Pair{name, values.Get(name)})
		}
	}
	return spelling
}
