package wire

import (
	"encoding/base64"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// This file decodes sends, receives and deletes in the form in which SDKs write them, several times as fast as package json. It declines
// everything else, such as null, an unknown member or any error, so package json alone defines what is valid and what an error says.

// decodeFast reports whether it has decoded body. Otherwise req is unchanged.
func decodeFast(body []byte, req Request) bool {
	switch req := req.(type) {
	case *SendMessageRequest:
		return decodeMembers(body, req, func(r *jsonReader, name string) { r.messageMember(name, &req.NewMessage) })
	case *ReceiveMessageRequest:
		return decodeMembers(body, req, func(r *jsonReader, name string) { r.receiveMember(name, req) })
	case *DeleteMessageRequest:
		return decodeMembers(body, req, func(r *jsonReader, name string) { req.ReceiptHandle = r.handleMember(name) })
	case *SendMessageBatchRequest:
		return decodeMembers(body, req, func(r *jsonReader, name string) {
			req.Entries = entriesMember(r, name, func(e *SendMessageBatchEntry, name string) {
				if name == "Id" {
					e.ID = r.text()
				} else {
					r.messageMember(name, &e.NewMessage)
				}
			})
		})
	case *DeleteMessageBatchRequest:
		return decodeMembers(body, req, func(r *jsonReader, name string) {
			req.Entries = entriesMember(r, name, func(e *DeleteMessageBatchEntry, name string) {
				if name == "Id" {
					e.ID = r.text()
				} else {
					e.ReceiptHandle = r.handleMember(name)
				}
			})
		})
	}
	return false
}

// maxSpare is the unused memory that the strings of any request may keep alive.
const maxSpare = 8 << 10

// decodeMembers calls member for all members but QueueUrl, and restores req if the reader declines.
//
// Escapes can make a body six times as large as its strings. A request may outlive the reservation for its body, and then counts only by
// its decoded size, so one that leaves most of its memory unused is decoded again.
func decodeMembers[R any](body []byte, req *R, member func(r *jsonReader, name string)) bool {
	before := *req
	r := &jsonReader{in: body, free: make([]byte, len(body))}
	read := func(name string) {
		if name == "QueueUrl" {
			any(req).(QueueRequest).Ref().QueueURL = strings.Clone(r.text()) // the name may outlive the messages
		} else {
			member(r, name)
		}
	}

	r.require(utf8.Valid(body))
	r.object(read)
	r.require(len(r.in) == 0)
	if r.declined {
		*req = before
		return false
	}

	if used := len(body) - len(r.free); len(r.free) > max(used, maxSpare) {
		r.in = body
		r.free = make([]byte, used+8) // text writes whole words
		r.object(read)
	}
	return true
}

func entriesMember[E any](r *jsonReader, name string, member func(e *E, name string)) (entries []E) {
	r.require(name == "Entries")
	r.sequence('[', ']', MaxBatchEntries, func(i int) {
		entries = slices.Grow(entries, MaxBatchEntries-i)[:i+1]
		r.object(func(name string) { member(&entries[i], name) })
	})
	return entries
}

func (r *jsonReader) handleMember(name string) string {
	r.require(name == "ReceiptHandle")
	return r.text()
}

func (r *jsonReader) messageMember(name string, m *NewMessage) {
	switch name {
	case "MessageBody":
		m.MessageBody = r.text()
	case "DelaySeconds":
		m.DelaySeconds = r.integer()
	case "MessageAttributes":
		m.MessageAttributes = r.attributes()
	case "MessageSystemAttributes":
		m.MessageSystemAttributes = r.attributes()
	case "MessageGroupId":
		m.MessageGroupID = r.text()
		m.emptyGroupID = m.MessageGroupID == ""
	case "MessageDeduplicationId":
		m.MessageDeduplicationID = r.text()
		m.emptyDedupID = m.MessageDeduplicationID == ""
	default:
		r.require(false)
	}
}

func (r *jsonReader) receiveMember(name string, req *ReceiveMessageRequest) {
	switch name {
	case "AttributeNames":
		req.AttributeNames = r.names()
	case "MessageSystemAttributeNames":
		req.MessageSystemAttributeNames = r.names()
	case "MessageAttributeNames":
		req.MessageAttributeNames = r.names()
	case "MaxNumberOfMessages":
		req.MaxNumberOfMessages = r.integer()
	case "VisibilityTimeout":
		req.VisibilityTimeout = r.integer()
	case "WaitTimeSeconds":
		req.WaitTimeSeconds = r.integer()
	case "ReceiveRequestAttemptId":
		req.ReceiveRequestAttemptID = r.text()
	default:
		r.require(false)
	}
}

func (r *jsonReader) attributes() MessageAttributes {
	all := make(MessageAttributes, 0, maxFastMembers)
	r.object(func(name string) {
		all = all[:len(all)+1]
		a := &all[len(all)-1]
		a.Name = name
		r.object(func(name string) {
			switch text := r.text(); name {
			case "DataType":
				a.DataType = text
			case "StringValue":
				a.StringValue = text
			case "BinaryValue":
				var err error
				a.BinaryValue, err = base64.StdEncoding.DecodeString(text)
				r.require(err == nil && len(text) == base64.StdEncoding.EncodedLen(len(a.BinaryValue))) // the decoder skips line breaks
			default:
				r.require(false)
			}
		})
	})

	slices.SortFunc(all, compareAttributes)
	return append(MessageAttributes(nil), all...)
}

func (r *jsonReader) names() (names Names) {
	r.sequence('[', ']', MaxNames, func(int) { names = append(names, r.text()) })
	return names
}

// jsonReader reads a subset of JSON. Once it has declined, it has no more input, and its results mean nothing.
type jsonReader struct {
	in []byte
	// free is the rest of the memory that all decoded strings share. It has space for those that remain in the input.
	free     []byte
	declined bool
}

func (r *jsonReader) require(ok bool) {
	if !ok {
		r.in = nil
		r.declined = true
	}
}

// skip consumes the next byte if it is c.
func (r *jsonReader) skip(c byte) bool {
	if len(r.in) == 0 || r.in[0] != c {
		return false
	}
	r.in = r.in[1:]
	return true
}

// separator allows one space, which Python writes. More would let the strings of a small request keep much memory alive.
func (r *jsonReader) separator(c byte) {
	r.require(r.skip(c))
	r.skip(' ')
}

// sequence calls read for up to limit items between two brackets.
func (r *jsonReader) sequence(begin, end byte, limit int, read func(i int)) {
	r.require(r.skip(begin))
	for i := 0; !r.skip(end); i++ {
		if i > 0 {
			r.separator(',')
		}

		r.require(i < limit)
		if r.declined {
			return
		}
		read(i)
	}
}

const maxFastMembers = MaxMessageAttributes

// object calls read for the value of each member.
func (r *jsonReader) object(read func(name string)) {
	var names [maxFastMembers]string
	r.sequence('{', '}', len(names), func(i int) {
		names[i] = r.text()
		r.require(!slices.Contains(names[:i], names[i]))
		r.separator(':')
		read(names[i])
	})
}

// integer reads up to nine digits. The caller declines whatever else belongs to the number.
func (r *jsonReader) integer() OptInt {
	if r.skip('0') {
		return Int(0)
	}

	var value int32
	for ; len(r.in) > 0 && r.in[0]-'0' <= 9 && value < 1e8; r.in = r.in[1:] {
		value = 10*value + int32(r.in[0]-'0')
	}
	r.require(value > 0)
	return Int(value)
}

// unescaped maps the byte after a backslash to its meaning.
var unescaped = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}

// text reads a string.
func (r *jsonReader) text() string {
	r.require(r.skip('"'))
	in, out := r.in, r.free
	for i, n := 0, 0; i < len(in); {
		if i+8 <= len(in) { // copy a whole word, and keep what precedes its first quote, backslash or control character
			const ones = 0x0101010101010101
			w := binary.LittleEndian.Uint64(in[i : i+8])
			binary.LittleEndian.PutUint64(out[n:n+8], w)
			special := ((w ^ '"'*ones - ones) | (w ^ '\\'*ones - ones) | (w - ' '*ones)) &^ w & (0x80 * ones)
			if special == 0 {
				i, n = i+8, n+8
				continue
			}
			plain := bits.TrailingZeros64(special) / 8
			i, n = i+plain, n+plain
		}

		switch c := in[i]; {
		case c == '\\' && i+1 < len(in) && unescaped[in[i+1]] != 0:
			out[n] = unescaped[in[i+1]]
			i, n = i+2, n+1
		case c == '"':
			r.in, r.free = in[i+1:], out[n:]
			return unsafe.String(&out[0], n) // later writes go to r.free
		case c >= ' ' && c != '\\':
			out[n] = c
			i, n = i+1, n+1
		default:
			char, size := escapedRune(in[i:])
			r.require(size > 0)
			if r.declined {
				return ""
			}
			i, n = i+size, n+utf8.EncodeRune(out[n:], char)
		}
	}

	r.require(false)
	return ""
}

// escapedRune decodes the \uXXXX escape or surrogate pair at the start of text. The size is 0 if there is none.
func escapedRune(text []byte) (char rune, size int) {
	char = rune(escapedUnit(text))
	if utf8.ValidRune(char) {
		return char, 6
	}
	if char > 0 {
		char = utf16.DecodeRune(char, rune(escapedUnit(text[6:])))
		if char != utf8.RuneError {
			return char, 12
		}
	}
	return 0, 0
}
