package wire

import (
	"fmt"
	"strconv"
	"strings"

	"sqsd/wire/units"
)

// SizeLimitTag is the queue tag that limits the total size of a queue's messages. It is a tag because SDKs and provisioning tools reject
// attributes that SQS does not define.
const SizeLimitTag = "sqsd:max-bytes"

// SizeLimit returns a queue's size limit in bytes, given the result of [SizeLimitOf]. A limit of 0 means unlimited. If the tag is
// empty or invalid, the limit is byDefault; for an invalid tag, fault describes the problem.
func SizeLimit(tag string, byDefault uint64) (limit uint64, fault string) {
	if tag == "" {
		return byDefault, ""
	}
	bytes, err := units.ParseOriginalSize(strings.TrimSpace(tag))
	if err != nil {
		return byDefault, fmt.Sprintf("%q %v", tag, err)
	}
	return uint64(bytes), ""
}

// SizeLimitOf returns the text that determines a queue's [SizeLimit]: its attribute if it has one, and otherwise its tag.
func SizeLimitOf(attributes, tags Pairs) string {
	text, found := attributes.Get(SizeLimitTag)
	if !found {
		text, _ = tags.Get(SizeLimitTag)
	}
	return text
}

// originalSizeLimit returns the bytes that [SizeLimit] reads from a tag.
func originalSizeLimit(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	bytes, err := units.ParseOriginalSize(strings.TrimSpace(text))
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(bytes, 10), nil
}

func canonicalSizeLimit(text string) (string, error) {
	switch strings.TrimSpace(strings.ToLower(text)) {
	case "":
		return "", nil
	case "off":
		return "0", nil
	}

	bytes, err := units.ParseStoredSize(text)
	if err != nil {
		return "", err
	}
	return strconv.FormatInt(bytes, 10), nil
}
