package wire

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// This file defines the JSON encoding of the value types. Decoders cap the number of elements that they retain, so that a small body
// cannot cause a large allocation.

// errWrongType reports a JSON value of the wrong type. The json package adds its location.
var errWrongType = errors.New("wrong type")

// errNotText reports a queue attribute or tag whose value is not a string.
var errNotText = errors.New("no text")

// UnmarshalJSONFrom accepts an integral JSON number in any notation (5, 5.0, 5e0), a decimal string or null.
func (o *OptInt) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	token, err := dec.ReadToken()
	if err != nil {
		return err
	}

	switch token.Kind() {
	case 'n':
		*o = OptInt{}
		return nil
	case '0':
		value, _ := token.Float() // an overflowing value is clamped below
		if value != math.Trunc(value) {
			return errWrongType
		}
		*o = Int(int32(min(max(value, math.MinInt32), math.MaxInt32)))
		return nil
	case '"':
		value, ok := parseInt(token.String())
		if !ok {
			return errWrongType
		}
		*o = Int(value)
		return nil
	}
	return errWrongType
}

// parseInt parses a decimal integer and clamps it to the int32 range.
func parseInt(text string) (value int32, ok bool) {
	digits := text
	if len(digits) > 0 && digits[0] == '-' {
		digits = digits[1:]
	}
	if !IsDigits(digits) {
		return 0, false
	}

	wide, err := strconv.ParseInt(text, 10, 64)
	if err != nil && text[0] == '-' {
		wide = math.MinInt32
	} else if err != nil {
		wide = math.MaxInt32
	}
	return int32(min(max(wide, math.MinInt32), math.MaxInt32)), true
}

// MarshalJSONTo encodes the value as a JSON number, or as null if it is absent.
func (o OptInt) MarshalJSONTo(enc *jsontext.Encoder) error {
	if !o.Set {
		return enc.WriteToken(jsontext.Null)
	}
	return enc.WriteToken(jsontext.Int(int64(o.Value)))
}

// UnmarshalJSONFrom decodes an object of strings, skipping null members.
func (p *Pairs) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	*p = nil
	err := readMembers(dec, func(name string) error {
		if len(*p) > MaxPairs {
			return dec.SkipValue()
		}

		token, err := dec.ReadToken()
		switch {
		case err != nil:
			return err
		case token.Kind() == 'n':
		case token.Kind() == '"':
			*p = append(*p, Pair{name, token.String()})
		default:
			return &json.SemanticError{JSONPointer: dec.StackPointer(), Err: errNotText}
		}
		return nil
	})

	slices.SortFunc(*p, comparePairs)
	return err
}

// MarshalJSONTo encodes an object of strings.
func (p Pairs) MarshalJSONTo(enc *jsontext.Encoder) error {
	return enc.WriteValue(appendJSONPairs(enc.AvailableBuffer(), p))
}

// attributeJSON is the JSON form of a message attribute.
type attributeJSON struct {
	DataType         string
	StringValue      string
	BinaryValue      []byte
	StringListValues listJSON
	BinaryListValues listJSON
}

// UnmarshalJSONFrom decodes an object of attributes, skipping null members. It retains more attributes than a send allows, because
// backups also hold messages from topics, which have a higher limit.
func (m *MessageAttributes) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	*m = nil
	err := readMembers(dec, func(name string) error {
		if len(*m) > MaxPairs || dec.PeekKind() == 'n' {
			return dec.SkipValue()
		}

		var a attributeJSON
		if err := json.UnmarshalDecode(dec, &a); err != nil {
			return err
		}
		lists := bool(a.StringListValues || a.BinaryListValues)
		*m = append(*m, MessageAttribute{name, a.DataType, a.StringValue, a.BinaryValue, lists})
		return nil
	})

	slices.SortFunc(*m, compareAttributes)
	return err
}

// MarshalJSONTo encodes an object of attributes.
func (m MessageAttributes) MarshalJSONTo(enc *jsontext.Encoder) error {
	return enc.WriteValue(appendJSONAttributes(nil, m))
}

// listJSON records whether a JSON array is non-empty, and discards its elements.
type listJSON bool

// UnmarshalJSONFrom decodes a list or null.
func (l *listJSON) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	value, err := dec.ReadValue()
	switch {
	case err != nil:
		return err
	case value.Kind() == 'n':
	case value.Kind() == '[':
		*l = len(bytes.TrimSpace(value[1:len(value)-1])) > 0
	default:
		return errWrongType
	}
	return nil
}

// UnmarshalJSONFrom decodes a list of strings or null.
func (n *Names) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	list, err := readList[string](dec, MaxNames+1)
	*n = list
	return err
}

// UnmarshalJSONFrom decodes a list of entries or null.
func (b *Batch[E]) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	list, err := readList[E](dec, MaxBatchEntries+1)
	*b = list
	return err
}

// UnmarshalJSONFrom decodes the request, distinguishing an empty group or deduplication ID from an absent one.
func (r *SendMessageRequest) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	type Plain SendMessageRequest
	message := struct {
		*Plain
		idsJSON
	}{Plain: (*Plain)(r)}
	err := json.UnmarshalDecode(dec, &message)
	message.idsJSON.copyTo(&r.NewMessage)
	return err
}

// UnmarshalJSONFrom decodes the entry, distinguishing an empty group or deduplication ID from an absent one.
func (e *SendMessageBatchEntry) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	type Plain SendMessageBatchEntry
	message := struct {
		*Plain
		idsJSON
	}{Plain: (*Plain)(e)}
	err := json.UnmarshalDecode(dec, &message)
	message.idsJSON.copyTo(&e.NewMessage)
	return err
}

// idsJSON shadows the two ID fields of NewMessage with pointers, so that the decoder can tell "" from an absent member.
type idsJSON struct {
	Group *string `json:"MessageGroupId"`
	Dedup *string `json:"MessageDeduplicationId"`
}

func (ids idsJSON) copyTo(m *NewMessage) {
	if ids.Group != nil {
		m.MessageGroupID = *ids.Group
		m.emptyGroupID = *ids.Group == ""
	}
	if ids.Dedup != nil {
		m.MessageDeduplicationID = *ids.Dedup
		m.emptyDedupID = *ids.Dedup == ""
	}
}

// readMembers calls read for each member of the next JSON object. read must consume the member's value.
func readMembers(dec *jsontext.Decoder, read func(name string) error) error {
	begin, err := dec.ReadToken()
	if err != nil || begin.Kind() == 'n' {
		return err
	}
	if begin.Kind() != '{' {
		return errWrongType
	}

	for dec.PeekKind() != '}' {
		name, err := dec.ReadToken()
		if err != nil {
			return err
		}
		if err := read(name.String()); err != nil {
			return err
		}
	}

	_, err = dec.ReadToken()
	return err
}

// readList decodes the first keep elements of the next JSON array and skips the rest.
func readList[E any](dec *jsontext.Decoder, keep int) ([]E, error) {
	begin, err := dec.ReadToken()
	if err != nil || begin.Kind() == 'n' {
		return nil, err
	}
	if begin.Kind() != '[' {
		return nil, errWrongType
	}

	var list []E
	for dec.PeekKind() != ']' {
		if len(list) == keep {
			if err := dec.SkipValue(); err != nil {
				return nil, err
			}
			continue
		}

		if list == nil {
			list = make([]E, 0, MaxBatchEntries)
		}
		list = append(list, *new(E))
		if err := json.UnmarshalDecode(dec, &list[len(list)-1]); err != nil {
			return nil, err
		}
	}

	_, err = dec.ReadToken()
	return list, err
}
