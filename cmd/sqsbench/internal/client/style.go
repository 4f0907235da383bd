package client

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// Style is what a client adds to its requests to resemble an application. The zero value makes the cheapest requests.
type Style struct {
	// SDKHeaders sends and signs the headers of an AWS SDK.
	SDKHeaders bool
	// Query sends, receives and deletes in the Query protocol.
	Query bool
	// Attributes accompany every message. If there are any, receives ask for all message and system attributes.
	Attributes Attributes
	// QueuePolicy is the policy of new queues.
	QueuePolicy string
}

// unsignedSDKHeaders are those that SDKs leave out of the signature.
const unsignedSDKHeaders = "\r\nAccept-Encoding: gzip" +
	"\r\nUser-Agent: aws-sdk-go-v2/1.49.1 ua/2.1 os/linux lang/go#1.26 md/GOOS#linux md/GOARCH#amd64 api/sqs#1.52.11 m/E,e"

// Attributes are message attributes of the type String.
type Attributes []struct{ Name, Value string }

// MarshalJSONTo encodes the member MessageAttributes.
func (all Attributes) MarshalJSONTo(enc *jsontext.Encoder) error {
	b := append(enc.AvailableBuffer(), '{')
	for i, a := range all {
		if i > 0 {
			b = append(b, ',')
		}
		b, _ = jsontext.AppendQuote(b, a.Name) // it replaces invalid UTF-8
		b, _ = jsontext.AppendQuote(append(b, `:{"DataType":"String","StringValue":`...), a.Value)
		b = append(b, '}')
	}
	return enc.WriteValue(append(b, '}'))
}

// lenient spares the client a check of every object's names.
var lenient json.Options = jsontext.AllowDuplicateNames(true)
