package tree

import (
	"errors"
	"io"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

func (f *File) jsonDecoder() *jsontext.Decoder {
	return jsontext.NewDecoder(strings.NewReader(f.Content), jsontext.AllowDuplicateNames(true))
}

// checkJSON returns the first syntax error, or nil if the file is one JSON value.
func (f *File) checkJSON() *Error {
	decoder := f.jsonDecoder()
	_, err := decoder.ReadValue()
	offset := int(decoder.InputOffset())
	if err == nil {
		rest := strings.TrimLeft(f.Content[offset:], " \t\n")
		if rest == "" {
			return nil
		}
		offset, err = len(f.Content)-len(rest), errors.New("unexpected text after the top-level value")
	}

	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset, err = int(syntax.ByteOffset), syntax.Err
	}

	switch rest := f.Content[min(offset, len(f.Content)):]; {
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the file ends before a closing bracket or quotation mark")
	case strings.HasPrefix(rest, "/"), strings.HasPrefix(rest, "#"):
		err = errors.New("JSON has no comments")
	case strings.HasPrefix(rest, "```"):
		err = errors.New("remove the Markdown code fence")
	}
	return &Error{at: f.lineOf(offset), text: message("invalid JSON: %v", err)}
}

// IsJSON reports whether the file is valid JSON.
func (f *File) IsJSON() bool { return f.checkJSON() == nil }

// jsonReader reads a file that has passed checkJSON.
type jsonReader struct {
	*jsontext.Decoder
	at      Pos
	counted int // the offset up to which at counts the lines
}

func (f *File) parseJSON() *Value {
	r := &jsonReader{Decoder: f.jsonDecoder(), at: f.At(1)}
	return r.value()
}

func (r *jsonReader) token() jsontext.Token {
	token, _ := r.ReadToken() // the syntax is valid
	offset := int(r.InputOffset())
	r.at.Line += strings.Count(r.at.file.Content[r.counted:offset], "\n")
	r.counted = offset
	return token
}

func (r *jsonReader) value() (v *Value) {
	r.at.Enter()
	defer r.at.Leave()
	switch token := r.token(); token.Kind() {
	case 'n':
		return r.at.NewNull()
	case '"':
		return r.at.NewString(token.String())
	case '[':
		for v = r.at.NewList(); r.PeekKind() != ']'; {
			v.Append(r.value())
		}
	case '{':
		for v = r.at.NewMap(); r.PeekKind() != '}'; {
			name := r.token().String()
			key := Key{r.at, name}
			r.at.file.define(v, key, r.value())
		}
	default:
		return r.at.NewBare(token.String())
	}

	r.token()
	return v
}

// JSON encodes v with sorted keys. Numbers keep their digits. It fails if v contains an unresolved value or a YAML tag.
func (v *Value) JSON() (string, error) {
	plain, err := v.plain()
	if err != nil {
		return "", err
	}
	encoded, err := json.Marshal(plain, json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return "", v.Errorf("%v", err)
	}
	return string(encoded), nil
}

func (v *Value) plain() (_ any, err error) {
	v = v.Resolve()
	if !v.IsSet() {
		return nil, nil
	}

	v.Enter()
	defer v.Leave()
	v.chargeNode()

	switch v.kind {
	case Scalar:
		text := v.Text()
		if raw := jsontext.Value(text); v.bare && strings.Contains("0tf", string(raw.Kind())) && raw.IsValid() {
			return raw, nil
		}
		return text, nil
	case List:
		items := v.Items()
		list := make([]any, len(items))
		for i := 0; i < len(items) && err == nil; i++ {
			list[i], err = items[i].plain()
		}
		return list, err
	case Map:
		if v.text != "" {
			return nil, v.tagError()
		}
		fields := map[string]any{}
		for key, value := range v.Fields() {
			key.chargeNode()
			if fields[key.Name], err = value.plain(); err != nil {
				return nil, err
			}
		}
		return fields, nil
	}
	return nil, v.Err()
}
