package httpapi

import (
	"net/http"
	"strings"

	"sqsd/wire"
)

// queryCodec is the AWS Query protocol (sqs-semantics 1.4 to 1.6): parameters in the URL or in a form, answers in XML,
// and a queue's own address in place of its URL. It serves one request.
type queryCodec struct {
	handler *Handler
	// noAction says that the request names no operation: the one error that has no error document.
	noAction bool
	sns      bool // the request is for SNS
}

// formContentType is that of parameters in a body.
const formContentType = "application/x-www-form-urlencoded"

// xmlContentTypes is shared by all responses; nobody changes it.
var xmlContentTypes = []string{"text/xml"}

func (*queryCodec) contentType() []string { return xmlContentTypes }

// decode finds the operation in the parameters. Those of a body count before those of the URL.
func (c *queryCodec) decode(r *http.Request, body []byte) (call, *wire.Error) {
	texts := []string{r.URL.RawQuery}
	if r.Method == http.MethodPost {
		texts = []string{string(body), r.URL.RawQuery}
	}
	f, err := wire.ParseForm(texts...)
	if err != nil {
		return call{}, err
	}
	name := f.Get("Action")
	if name == "" {
		c.noAction = true
		return call{}, wire.Errorf(wire.UnknownOperation, "The request has no Action parameter, such as Action=ReceiveMessage. "+
			"Queue URLs have this form: %s", c.handler.view(r).example(r.URL.Path))
	}
	if c.sns = isSNS(name, f.Get("Version")); c.sns {
		return decodeSNS(r, name, f)
	}
	row, known := wire.LookUpAction(wire.QueueKind, name)
	var req wire.Request
	if known {
		req = row.NewRequest()
	} else if name == wire.GetCallerIdentity {
		req, known = &wire.GetCallerIdentityRequest{}, true
	}
	if !known {
		if service := otherServices[f.Get("Version")]; service != "" {
			return call{}, wire.Errorf(wire.UnknownOperation, "The action %s belongs to %s. %s", wire.Clip(name), service, wire.ImplementedServices)
		}
	}
	address, addressed := queueAddress(r.URL.Path)
	if !known || r.Method != http.MethodPost && r.Method != http.MethodGet || addressed && (name == "CreateQueue" || name == "ListQueues") {
		return call{}, wire.Errorf(wire.UnknownOperation, "The action %s is not valid for the method %s and the address %s.",
			wire.Clip(name), wire.Clip(r.Method), wire.Clip(r.URL.Path))
	}
	if queue, ok := req.(wire.QueueRequest); ok {
		if queue.Ref().QueueURL = f.Get("QueueUrl"); queue.Ref().QueueURL == "" {
			if !addressed {
				address = r.URL.Path
				_, addressed = c.handler.queueName(address)
			}
			if !addressed {
				return call{}, wire.Errorf(wire.InvalidAddress, "The address %s is not valid for this endpoint. "+
					"Queue URLs have this form: %s", wire.Clip(r.URL.Path), c.handler.view(r).example(r.URL.Path))
			}
			queue.Ref().QueueURL = address
		}
	}
	return call{name: name, action: row, req: req}, f.Decode(req)
}

// queueAddress is the path of a request if its last two segments are an account and a name, as in a queue's URL.
func queueAddress(path string) (address string, ok bool) {
	path = strings.TrimSuffix(path, "/")
	slash := strings.LastIndexByte(path, '/')
	if slash < 0 {
		return "", false
	}
	owner := path[:slash]
	return path, wire.IsAccount(owner[strings.LastIndexByte(owner, '/')+1:])
}

func (c *queryCodec) namespace() string {
	if c.sns {
		return snsNamespace
	}
	return xmlNamespace
}

func (c *queryCodec) appendAnswer(b []byte, name string, resp wire.Response, requestID string) ([]byte, error) {
	x := xmlWriter{append(b, xmlHeader...)}
	root := `Response xmlns="` + c.namespace() + `">`
	if name == wire.GetCallerIdentity {
		root = `Response xmlns="` + stsNamespace + `">`
	}
	x.text = append(append(append(x.text, '<'), name...), root...)
	if !isEmpty(resp) {
		x.begin(name + "Result")
		x.result(name, resp)
		x.end(name + "Result")
	}
	x.begin("ResponseMetadata")
	x.element("RequestId", requestID)
	x.end("ResponseMetadata")
	x.end(name + "Response")
	return x.text, nil
}

func (c *queryCodec) appendError(b []byte, e *wire.Error, requestID string, _ http.Header) (body []byte, status int) {
	if c.noAction {
		// Clients look for this element and nothing else, so the text for people is in a comment, which can have no "--".
		text := strings.ReplaceAll(e.Text, "--", "-%2D")
		return append(b, "<UnknownOperationException/>\n<!-- "+text+" -->\n"...), http.StatusNotFound
	}
	x := xmlWriter{append(b, xmlHeader...)}
	x.text = append(x.text, `<ErrorResponse xmlns="`+c.namespace()+`">`...)
	code, status := e.Code.Query(), e.Code.Status()
	if c.sns {
		code, status = snsCode(e.Code), snsStatus(e.Code)
	}
	x.begin("Error")
	x.element("Type", fault(e.Code))
	x.element("Code", code)
	x.element("Message", queryText(e))
	x.element("Detail", "")
	x.end("Error")
	x.element("RequestId", requestID)
	x.end("ErrorResponse")
	return x.text, status
}

const (
	xmlHeader    = `<?xml version="1.0"?>` + "\n"
	xmlNamespace = "http://queue.amazonaws.com/doc/2012-11-05/"
)

// fault says whose fault the error is, as the x-amzn-query-error header spells it.
func fault(c wire.Code) string {
	if c.SenderFault() {
		return "Sender"
	}
	return "Receiver"
}

// queryText is the text in the Query protocol, which has other words for an absent queue.
func queryText(e *wire.Error) string {
	if rest, ok := strings.CutPrefix(e.Text, wire.AbsentQueue); ok {
		return wire.AbsentQueue + " for this wsdl version" + rest
	}
	return e.Text
}
