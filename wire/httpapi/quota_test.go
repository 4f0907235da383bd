package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

// quota holds the boundary cases for one row of the quota table in docs/reference/compatibility.md. It covers only limits that a single
// request can exceed.
type quota struct {
	name     string // row title
	accepted []requestCase
	rejected []requestCase
}

// TestQuotas checks that the values at each limit are accepted and those just beyond it are rejected. Subtests are named by quota,
// outcome, protocol, action and, for a rejection, error code.
func TestQuotas(t *testing.T) {
	for _, q := range quotas {
		for _, c := range q.accepted {
			for protocol, w := range callBoth(t, newTestHandler(t, new(fakeBackend), Config{}), c.operation, c.body) {
				t.Run(q.name+"/accepted/"+protocol+"/"+c.operation+"/"+c.name, func(t *testing.T) {
					if w.Code != http.StatusOK {
						t.Errorf("%d %s", w.Code, w.Body)
					}
				})
			}
		}
		for _, c := range q.rejected {
			backend := new(fakeBackend)
			for protocol, w := range callBoth(t, newTestHandler(t, backend, Config{}), c.operation, c.body) {
				t.Run(q.name+"/rejected/"+protocol+"/"+c.operation+"/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
					expectRejectionIn(t, protocol, w, c.want)
					if len(backend.got) > 0 {
						t.Errorf("the backend got %+v", backend.got)
					}
				})
			}
		}
	}
}

func good(name, operation, body string) requestCase { return requestCase{name, operation, body, 0} }

func setting(name, value string) string {
	return sendTo + `"Attributes":{"` + name + `":"` + strings.ReplaceAll(value, `"`, `\"`) + `"}}`
}

// attributeCases returns one SetQueueAttributes case for each value of a numeric attribute.
func attributeCases(attribute string, code wire.Code, numbers ...string) (cases []requestCase) {
	for _, n := range numbers {
		cases = append(cases, requestCase{attribute + " " + n, "SetQueueAttributes", setting(attribute, n), code})
	}
	return cases
}

func redrive(count string) string {
	return setting("RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:d","maxReceiveCount":`+count+`}`)
}

func allowed(n int) string {
	return setting("RedriveAllowPolicy", `{"redrivePermission":"byQueue","sourceQueueArns":[`+wiretest.List(`"arn:aws:sqs:r:0:s"`, n)+`]}`)
}

// sized returns a send request whose body and attribute total n bytes.
func sized(n int) string {
	const attribute = 1 + 6 + 3 // name, type, value
	return sendTo + `"MessageBody":"` + text(n-attribute) + `","MessageAttributes":{"a":{"DataType":"String","StringValue":"abc"}}}`
}

func inGroup(group, dedup string) string {
	return sendToFIFO + `"MessageBody":"b","MessageGroupId":"` + group + `","MessageDeduplicationId":"` + dedup + `"}`
}

// policySized returns a policy of exactly n bytes.
func policySized(n int) string {
	return wiretest.Policy(`"Sid":"` + text(n-len(wiretest.Policy(`"Sid":""`))) + `"`)
}

func statements(n int) string {
	return `{"Statement":[` + wiretest.List(`{"Effect":"Allow","Principal":"*","Action":"sqs:*"}`, n) + `]}`
}

// principals returns a policy with n distinct principals, each listed both as an account ID and as a root ARN.
func principals(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(`"%012d","arn:aws:iam::%012d:root"`, i, i))
	}
	return wiretest.Policy(`"Principal":{"AWS":[` + strings.Join(all, ",") + `]}`)
}

func conditions(n int) string {
	return wiretest.Policy(`"Condition":{"StringEquals":{` + wiretest.Keys(n) + `}}`)
}

func permitted(n int) string {
	return wiretest.Policy(`"Action":[` + wiretest.List(`"SQS:SendMessage"`, n) + `]`)
}
