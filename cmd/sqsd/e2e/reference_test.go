package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// readDoc returns the content of a file under docs.
func readDoc(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../docs", name))
	must(t, err)
	return string(text)
}

// adminRoutes maps each route in the admin API reference, such as "GET /status", to its access level.
func adminRoutes(t *testing.T) map[string]string {
	t.Helper()
	return rows(t, "reference/admin-api.md", "([A-Z]+ /[^`]*)")
}

// A ServeMux cannot list its patterns, so this test finds them in the source.
func TestReferenceListsEveryAdminRoute(t *testing.T) {
	files, err := filepath.Glob("../internal/server/admin/*.go")
	must(t, err)
	pattern := regexp.MustCompile(`"([A-Z]+ /[^" ]*)"`)
	registered := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		must(t, err)
		for _, m := range pattern.FindAllStringSubmatch(string(source), -1) {
			// One row covers all of Go's profiles, and the row of /console covers the root.
			route := regexp.MustCompile(`(/debug/pprof/).*`).ReplaceAllString(m[1], "$1")
			registered[strings.Replace(route, "/{$}", "/console", 1)] = true
		}
	}
	listed := adminRoutes(t)
	for route := range registered {
		if listed[route] == "" {
			t.Errorf("%s is not listed", route)
		}
	}
	for route := range listed {
		if !registered[route] {
			t.Errorf("%s is listed, but not registered", route)
		}
	}
}

func TestAdminRoutesHaveTheDocumentedAccessLevel(t *testing.T) {
	// For each --access mode: whether each level admits a loopback client of the admin endpoint.
	for mode, admits := range map[string]map[string]bool{
		"off":     {"public": true, "local": true, "socket": false},
		"enforce": {"public": true, "local": false, "socket": false},
	} {
		p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--access", mode)
		p.waitReady(t)
		for route, level := range adminRoutes(t) {
			method, path, _ := strings.Cut(strings.NewReplacer("{name}", "q", "{change}", "undrain", "{node}", "1").Replace(route), " ")
			req, err := http.NewRequestWithContext(t.Context(), method, p.admin(t).endpoint+path, nil)
			must(t, err)
			resp, err := http.DefaultTransport.RoundTrip(req) // does not follow the console's redirect
			must(t, err)
			resp.Body.Close()
			if want, known := admits[level]; !known || want == (resp.StatusCode == http.StatusForbidden) {
				t.Errorf("--access %s: %s is listed as %q, but returns %s", mode, route, level, resp.Status)
			}
		}
	}
}

func TestEveryAlertHasARunbook(t *testing.T) {
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations struct{ Runbook string }
			}
		}
	}
	must(t, yaml.Unmarshal([]byte(readDoc(t, "deploy/alerts.yml")), &file))
	_, section, _ := strings.Cut(readDoc(t, "troubleshoot/alerts.md"), "# Alerts\n")
	section, _, _ = strings.Cut(section, "\n#")
	documented := map[string]bool{}
	for _, m := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| [^|]+ \\| [^|]+ \\|$").FindAllStringSubmatch(section, -1) {
		documented[m[1]] = true
	}
	if len(documented) == 0 {
		t.Fatal("troubleshoot/alerts.md documents no alerts")
	}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			if want := "docs/troubleshoot/alerts.md#alerts"; rule.Annotations.Runbook != want {
				t.Errorf("the runbook of %s is %q, want %q", rule.Alert, rule.Annotations.Runbook, want)
			}
			if !documented[rule.Alert] {
				t.Errorf("%s has no row with its meaning and what to do", rule.Alert)
			}
			delete(documented, rule.Alert)
		}
	}
	for name := range documented {
		t.Errorf("%s is documented, but alerts.yml does not define it", name)
	}
}
