package httpapi

import (
	"encoding/binary"
	"net/http"
	"strings"

	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// Scripts for emulators send the requests of all AWS services to one endpoint. A client prints an error only if it has the shape of its own
// service's protocol (sqs-semantics 1.11).

// forOtherService replaces the codec and the error of a rejected request that is signed for a service which sqsd lacks. The scope alone
// rejects nothing: without authentication, a request for SQS or SNS may have any.
func forOtherService(r *http.Request, protocol codec, e *wire.Error) (codec, *wire.Error) {
	service := sigv4.Service(r)
	if service == "" || service == "sqs" || service == "sns" || service == "sts" {
		return protocol, e
	}
	if strings.HasPrefix(Field(r.Header, jsonTargetHeader), jsonTargetPrefix) || IsExtension(r) {
		return protocol, e // the target names one of sqsd's operations
	}

	contentType := strings.ToLower(Field(r.Header, "Content-Type"))
	isQuery := strings.HasPrefix(contentType, formContentType) || r.URL.Query().Has("Action")
	if isQuery && e.Code != wire.UnknownOperation && service != "ec2" { // the action may be one of SQS or SNS
		return protocol, e
	}

	e = wire.Errorf(wire.UnknownOperation, "The request is signed for the service %+q. %s", wire.Clip(service), wire.ImplementedServices)
	switch {
	case service == "s3" || service == "s3express":
		return errorCodec{protocol, "application/xml", appendS3Error}, e
	case service == "ec2":
		return errorCodec{protocol, "text/xml", appendEC2Error}, e
	case isQuery || service == "route53" || service == "cloudfront": // REST-XML has the errors of the Query protocol
		return &queryCodec{}, e
	case strings.Contains(contentType, "cbor") || Field(r.Header, "Smithy-Protocol") == cborProtocol:
		return errorCodec{protocol, "application/cbor", appendCBORError}, e
	}
	return errorCodec{protocol, "application/json", appendJSONError}, e
}

// errorCodec encodes errors in a protocol that sqsd does not serve.
type errorCodec struct {
	codec
	mediaType string
	encode    func(b []byte, code, text string, header http.Header) []byte
}

func (c errorCodec) contentType() []string { return []string{c.mediaType} }

func (c errorCodec) appendError(b []byte, e *wire.Error, _ string, header http.Header) (body []byte, status int) {
	return c.encode(b, e.Code.Query(), e.Text, header), e.Code.Status()
}

func appendS3Error(b []byte, code, text string, _ http.Header) []byte {
	x := xmlWriter{b}
	x.begin("Error")
	x.element("Code", code)
	x.element("Message", text)
	x.end("Error")
	return x.text
}

func appendEC2Error(b []byte, code, text string, header http.Header) []byte {
	return append(appendS3Error(append(b, "<Response><Errors>"...), code, text, header), "</Errors></Response>"...)
}

// appendJSONError serves AWS JSON, whose clients read the code in the body, and REST-JSON, whose clients read the header.
func appendJSONError(b []byte, code, text string, header http.Header) []byte {
	header.Set("X-Amzn-Errortype", code)
	b, _ = appendObject(b, object{"__type": code, "message": text}) // cannot fail: the text is ASCII
	return b
}

const cborProtocol = "rpc-v2-cbor"

func appendCBORError(b []byte, code, text string, header http.Header) []byte {
	const mapOfTwo, textWith16BitLength = 0xa2, 0x79
	header.Set("Smithy-Protocol", cborProtocol)
	b = append(b, mapOfTwo)
	for _, s := range []string{"__type", code, "message", text} {
		b = append(binary.BigEndian.AppendUint16(append(b, textWith16BitLength), uint16(len(s))), s...)
	}
	return b
}
