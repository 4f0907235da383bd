package worker

import (
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"testing"
)

func TestHeaderFileParsingToleratesFormattingVariants(t *testing.T) {
	want := http.Header{"Authorization": {"Bearer a#b:c="}, "X-Key": {"1"}}
	for _, content := range []string{
		"Authorization: Bearer a#b:c=\nX-Key: 1",
		"\ufeffAuthorization: Bearer a#b:c=\r\n\r\nX-Key: 1\r\n",
		"Authorization: Bearer a#b:c=\rX-Key: 1\r",
		"# caf\xe9\n  ; old: key\nauthorization:Bearer a#b:c=  # until May\n\tX-KEY :\t1 \n",
		"Authorization: \"Bearer a#b:c=\" # until May\nX-Key: '1'\n",
		"\"Authorization: Bearer a#b:c=\"\nX-Key: “1”\n",
	} {
		if got, err := (Headers{}).WithFile("file", content); err != nil || !reflect.DeepEqual(got.header, want) {
			t.Errorf("%q: got %v, %v", content, got.header, err)
		}
	}
}

func TestQuotedHeaderFileValuesAreTakenLiterally(t *testing.T) {
	for written, want := range map[string]string{`"a #b"`: "a #b", `'#a'`: "#a", `"a", "b"`: `"a", "b"`, `Token key="a"`: `Token key="a"`} {
		if got, err := (Headers{}).WithFile("file", "A: "+written); err != nil || got.header.Get("A") != want {
			t.Errorf("%s: got %v, %v", written, got.header, err)
		}
	}
}

func TestInvalidHeaderFilesAreExplainedWithoutTheirSecrets(t *testing.T) {
	fixed, _ := Headers{}.With("X-Fixed: 1")
	for content, want := range map[string]string{
		"":                             "file has no headers",
		"# A: hunter2":                 "file has no headers",
		"hunter2":                      "line 1 must have the form",
		"\nA=Basic user:hunter2":       "line 2 must have the form",
		"hunter2:":                     "has no value",
		"A: # hunter2":                 "has no value",
		"A: Bearer\u00a0hunter2":       "invisible",
		"A: hunter2\x1b":               "invisible",
		"hunter2: 1\nhunter2: 2":       "line 2 repeats",
		"x-fixed: hunter2":             "line 1 repeats",
		"Host: http://hunter2/":        "host name",
		"content-type: hunter2":        "--content-type",
		"Content-Length: hunter2":      "only the worker",
		"X-Aws-Sqsd-Msgid: hunter2":    "only the worker",
		"X-Amz-Invocation-Type: Event": "only the worker",
	} {
		_, err := fixed.WithFile("file", content)
		if said := strings.ToLower(fmt.Sprint(err)); !strings.Contains(said, want) || strings.Contains(said, "hunter2") {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func (f *fixture) useHeaderFile(content string) {
	headers, err := Headers{}.WithFile("file", content)
	f.must(nil, err)
	f.Headers = func() Headers { return headers }
}

func TestCustomHeadersOverrideProtocolHeaders(t *testing.T) {
	withQueue(t, "jobs", func(f *fixture) {
		f.Protocol, f.BatchSize = Beanstalk{Logger: f.Logger}, 1
		f.useHeaderFile("User-Agent: shop\nHost: shop.invalid")
		f.send("a1")
		f.start(func(_ http.ResponseWriter, r *http.Request) {
			if got := fmt.Sprint(r.Header["User-Agent"], r.Host, r.Header["X-Aws-Sqsd-Queue"]); got != "[shop]shop.invalid[jobs]" {
				f.Errorf("got %s", got)
			}
		})
		f.wantCalls(1)
	})
}

func TestLogOmitsASecretThatTheTargetEchoes(t *testing.T) {
	secret := strings.Repeat("hunter2", 40) // longer than an excerpt
	for name, handler := range map[string]http.HandlerFunc{
		"status":         respond(http.StatusUnauthorized, "wrong token "+secret),
		"not JSON":       respond(http.StatusOK, "wrong token Bearer "+secret),
		"function error": respond(http.StatusOK, `{"errorMessage": "wrong token `+secret+`"}`),
		"not an object":  respond(http.StatusOK, `"wrong token `+secret+`"`),
		"unknown ID":     respond(http.StatusOK, `{"batchItemFailures": [{"itemIdentifier": "wrong token `+secret+`"}]}`),
	} {
		t.Run(name, func(t *testing.T) {
			withQueue(t, "jobs", func(f *fixture) {
				f.level.Set(slog.LevelDebug)
				f.useHeaderFile("Authorization: Bearer " + secret)
				f.send("a1")
				f.start(handler)
				f.stop()
				if f.wantLogged("hunter2", 0); !strings.Contains(f.log.String(), "wrong token [redacted]") {
					f.Error("the log lacks the response")
				}
			})
		})
	}
}
