package wire

import (
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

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

// compareWithURLPackage checks that a Form has exactly the first value of each parameter that package url finds.
func compareWithURLPackage(t *testing.T, text string) {
	if strings.Count(text, "&") >= MaxFormParameters {
		return
	}
	values, err := url.ParseQuery(strings.ReplaceAll(text, ";", "%3B"))
	valid, want, got := err == nil, map[string]string{}, map[string]string{}
	for name, all := range values {
		if valid = valid && utf8.ValidString(name+" "+strings.Join(all, " ")); strings.Count(name, ".") < maxFormDepth {
			want["."+name] = all[0]
		}
	}
	f, rejection := ParseForm(text)
	if valid != (rejection == nil) {
		t.Fatalf("%q: got the error %v, want valid: %v", text, rejection, valid)
	} else if !valid {
		return
	}
	var collect func(path string, f *Form)
	collect = func(path string, f *Form) {
		if f.given {
			got[path] = f.text
		}
		for part := f.newest; part != nil; part = part.older {
			collect(path+"."+part.name, f.at(part.name))
		}
	}
	if collect("", f); !reflect.DeepEqual(got, want) {
		t.Fatalf("%q became %q, want %q", text, got, want)
	}
}

func TestFormUnescapesEveryByteLikeURLPackage(t *testing.T) {
	for c := range 256 {
		for _, pattern := range []string{"a=?", "a=+?", "a=%?", "a=%4?", "a=%?1b", "%2?=a", "a=%C3?"} {
			compareWithURLPackage(t, strings.Replace(pattern, "?", string([]byte{byte(c)}), 1))
		}
	}
}

func TestFormKeepsFirstValuesAmongAnyNumberOfSiblings(t *testing.T) {
	text := ""
	for i := range 3 * maxListed {
		text += fmt.Sprintf("a.%d.b=first&%[1]d=first&", i)
		compareWithURLPackage(t, text+strings.ReplaceAll(text, "first", "second"))
	}
}

func FuzzFormMatchesURLPackage(f *testing.F) {
	f.Add("a.1.b=%7B%22x+y%22&a.1=&a.10.b&a.1.b=2&&=%c3%a9&a..b;=1&1.2.3.4.5.6.7.8.9=deep")
	f.Fuzz(compareWithURLPackage)
}

func TestFormFindsDottedNames(t *testing.T) {
	f, _ := ParseForm("a.member.1.b=v")
	for name, want := range map[string]string{"a.member.1.b": "v", "a.member.1": "", "a.member.2.b": "", "b.": ""} {
		if got := f.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
