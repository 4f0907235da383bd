package value

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestCleanStripsQuotesAndSpaces(t *testing.T) {
	for text, want := range map[string]string{
		"/data": "/data", " /data\r": "/data", `"/data"`: "/data",
		`'"/my data" '`: "/my data", "“/data”": "/data", "": "", `""`: "", "a=b#c": "a=b#c",
		"/می\u200cخواهم": "/می\u200cخواهم", "/joe's": "/joe's", `C:\data\`: `C:\data\`, "/a$b": "/a$b",
		"/共有\u3000データ": "/共有\u3000データ",
	} {
		if got, err := Clean(text); err != nil || got != want {
			t.Errorf("%q is read as %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestShellSyntaxAndStrayCharactersAreRejected(t *testing.T) {
	for text, says := range map[string]string{
		"= /data": "begins with a stray '='", "=/data": "begins with a stray '='",
		": /data": "begins with a stray ':'", "~/data": "only a shell expands",
		"~":           "only a shell expands",
		"/data ; old": "semicolon", "/data # old": "comment", "/data,": "a comma", "/data \\": "backslash",
		"$HOME/x": "unexpanded variable", `%TEMP%\x`: "unexpanded variable",
		"/data/${NODE}": "unexpanded variable", "$(POD_NAME).sqsd": "unexpanded variable",
		`"/data`: "stray quote", `/data"`: "stray quote", `"a" "b"`: "stray quote",
		"/da\u200bta": "invisible character U+200B", "/da\x00ta": "invisible character U+0000",
		"a\u00a0b": "invisible character U+00A0", "gr\xfcn": "not UTF-8",
	} {
		if got, err := Clean(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q is read as %q, %v; want %s", text, got, err, says)
		}
	}
}

func TestQuotesOfAPathNeverHideAFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("'old'", 0o700); err != nil {
		t.Fatal(err)
	}
	if got, err := Path("'old'"); err == nil {
		t.Errorf("'old' exists, but is read as %s", got)
	}
	for text, want := range map[string]string{`"new"`: "new", "./'old'": "./'old'"} {
		if got, err := Path(text); err != nil || got != want {
			t.Errorf("%s is read as %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestDurationsKeepTheirMeaning(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90s": 90 * time.Second, "90": 90 * time.Second, "1h30m": 90 * time.Minute, " 10 s ": 10 * time.Second,
		"1h 30m": 90 * time.Minute, "0": 0, "250ms": 250 * time.Millisecond, "24h0m0s": 24 * time.Hour,
		"7d": 168 * time.Hour, "1.5 d": 36 * time.Hour, "1 day": 24 * time.Hour, "1d12h": 36 * time.Hour, `"60s"`: time.Minute,
		"5min": 5 * time.Minute, "2 Hours": 2 * time.Hour, "1w": 168 * time.Hour, ".5d": 12 * time.Hour,
		"0.3d": 432 * time.Minute, "0.7 days": 1008 * time.Minute,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%q is read as %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestUnclearDurationsAreRejected(t *testing.T) {
	for _, text := range []string{
		"1 0s", "1M", "", "s", "1,5h", "1:30", "9999999999d", "1 month", "1 h later", "1.5.5d", "1s 5s", "-1s", "1h30", "120.000s",
	} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestSizesHaveDecimalAndBinaryUnits(t *testing.T) {
	for text, want := range map[string]int64{
		"262144": 262144, "0": 0, "010": 10, "256KiB": 262144, "0.125 MiB": 131072, "1 mib": 1 << 20, "10B": 10, "512Mi": 512 << 20,
		"500MB": 500e6, "256k": 256e3, "'1.5 GB'": 1.5e9, "1TiB": 1 << 40,
	} {
		if got, err := Size(text); err != nil || got != want {
			t.Errorf("%q is read as %d, %v; want %d", text, got, err, want)
		}
	}
}

func TestUnclearSizesAreRejected(t *testing.T) {
	for text, says := range map[string]string{
		"1.500MiB": "ambiguous", "262.144": "ambiguous", "1,500MB": "without separators", "1 pound": "a size is", "-1": "a size is",
		"": "a size is", "99999999999GiB": "below 8 EiB",
	} {
		if got, err := Size(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q is read as %d, %v; want %s", text, got, err, says)
		}
	}
}

func TestOriginsAreNormalizedAsInBrowsers(t *testing.T) {
	for text, want := range map[string]string{
		"http://localhost:3000": "http://localhost:3000", "HTTPS://App.Example.org:443/": "https://app.example.org", "http://a:80": "http://a",
		"http://a:443": "http://a:443", "http://localhost:03000": "http://localhost:3000",
		"https://a:0443": "https://a", "capacitor://localhost": "capacitor://localhost", "http://[::1]:80": "http://[::1]",
	} {
		if got, err := Origin(text); err != nil || got != want {
			t.Errorf("%q is read as %q, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{
		"localhost:3000", "http://", "http://a/app", "http://a?b", "http://u@a", "http://bücher.example",
		"http://*.example", "http://a,http://b", "http://a http://b", "a", "http://a:70000",
	} {
		if got, err := Origin(text); err == nil {
			t.Errorf("%q is read as %q", text, got)
		}
	}
}
