package units

import "testing"

func FuzzRate(f *testing.F) {
	f.Add("2.5 per 10 minutes burst=3")
	f.Add("1000000000/2678399999ms")
	f.Add("0.01/20000001ms")
	f.Fuzz(func(t *testing.T, text string) {
		r, _ := ParseRate(text)
		if again, err := ParseRate(r.String()); again != r || err != nil {
			t.Fatalf("%q becomes %q, and then %q, %v", text, r, again, err)
		}
	})
}
