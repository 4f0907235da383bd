package wire

import (
	"reflect"
	"testing"

	"sqsd/wire/wiretest"
)

func TestQueryRequestsGolden(t *testing.T) {
	golden := wiretest.GoldenLines(t, "requests_query.txt", len(sampleRequests()))
	jsonForms := wiretest.GoldenLines(t, "requests.txt", len(golden))
	for i, want := range sampleRequests() {
		t.Run(want.Action(), func(t *testing.T) {
			for _, parameters := range []string{golden[i], wiretest.Form(t, want.Action(), jsonForms[i])} {
				got, err := decodeForm(parameters)
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%s became\n%+v, %v, want\n%+v", parameters, got, err, want)
				}
			}
		})
	}
}

func decodeForm(parameters string) (Request, *Error) {
	f, err := ParseForm(parameters)
	if err != nil {
		return nil, err
	}
	req, _ := NewRequest(f.Get("Action"))
	if queue, ok := req.(QueueRequest); ok {
		queue.Ref().QueueURL = f.Get("QueueUrl")
	}
	return req, f.Decode(req)
}
