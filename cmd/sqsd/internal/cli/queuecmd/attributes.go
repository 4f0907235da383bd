package queuecmd

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// messageAttributes is a flag of message attributes, in the form name[:type]=value. A valid name has no colon, so no string is ambiguous.
type messageAttributes map[string]wire.MessageAttribute

// Set is part of [pflag.Value], as are the other methods.
func (m messageAttributes) Set(text string) error {
	given := pairs{}
	if err := given.Set(text); err != nil {
		return err
	}

	for _, key := range slices.Sorted(maps.Keys(given)) {
		a, err := parseAttribute(key, given[key])
		if err != nil {
			return err
		}
		m[a.Name] = a
	}
	return nil
}

func parseAttribute(key, value string) (a wire.MessageAttribute, err error) {
	name, dataType, isTyped := strings.Cut(key, ":")
	if !isTyped {
		dataType = "String"
	}

	a = wire.MessageAttribute{Name: name, DataType: dataType}
	switch base, _, _ := strings.Cut(dataType, "."); {
	case dataType == "String.Array" && !jsontext.Value(value).IsValid():
		return a, fmt.Errorf(`a String.Array must be JSON, such as '%s=["a","b"]'`, key)
	case base == "String" || base == "Number":
		a.StringValue = value
	case base == "Binary":
		if a.BinaryValue, err = base64.StdEncoding.DecodeString(value); err != nil {
			return a, fmt.Errorf("a Binary value must be base64, such as %s=aGk=", key)
		}
	default:
		return a, fmt.Errorf("the type is %q, but must be String, Number, Binary or String.Array", dataType)
	}
	return a, nil
}

func (m messageAttributes) String() string {
	all := pairs{}
	for name, a := range m {
		all[name+":"+a.DataType] = cmp.Or(a.StringValue, base64.StdEncoding.EncodeToString(a.BinaryValue))
	}
	return all.String()
}

// Type shows in the help.
func (m messageAttributes) Type() string { return "name[:type]=value" }
