package e2e

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rows returns the first two cells of each table row in a docs page whose first cell matches a pattern with one group.
func rows(t *testing.T, page, first string) map[string]string {
	t.Helper()
	text := readDoc(t, page)
	cells := map[string]string{}
	pattern := regexp.MustCompile("(?m)^\\| `" + first + "` \\|([^|]*)\\|")
	for _, m := range slices.Backward(pattern.FindAllStringSubmatch(text, -1)) { // a later table may mention a name again
		cells[m[1]] = strings.Trim(m[2], " `")
	}
	return cells
}

func TestReferenceListsEveryMetric(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	createQueue(t, p.client(), "q") // per-action metrics appear after the first request
	createTopic(t, p.topics("any"), "t")
	p.addQuota(t)
	_, queues := p.admin(t).get(t, "/metrics/queues")
	var shown, listed []string
	for _, m := range p.metrics(t) {
		// A shard's total is named after the per-queue metric.
		name := strings.Replace(m, "sqsd_shard_", "sqsd_queue_", 1)
		if name == m || !strings.Contains(queues, "# TYPE "+name+" ") {
			shown = append(shown, m)
		}
	}
	for name := range rows(t, "reference/metrics.md", `(sqsd_\w+)`) {
		listed = append(listed, name)
	}
	slices.Sort(shown)
	slices.Sort(listed)
	if !slices.Equal(shown, listed) {
		t.Errorf("/metrics shows %q, the document lists %q", shown, listed)
	}
}

// addQuota waits until the node has the metrics of a quota.
func (p *process) addQuota(t *testing.T) {
	p.users(t, "quota set q --max-bytes 1GB --max-queues 100")
	eventually(t, func() bool { return slices.Contains(p.metrics(t), "sqsd_quota_bytes") })
}

// metrics returns the names of a node's sqsd metrics.
func (p *process) metrics(t *testing.T) (names []string) {
	t.Helper()
	_, body := p.admin(t).get(t, "/metrics")
	_, queues := p.admin(t).get(t, "/metrics/queues")
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (sqsd_\w+) `).FindAllStringSubmatch(body+queues, -1) {
		names = append(names, m[1])
	}
	return names
}

func TestDashboardAndAlertsReferenceExistingMetricsAndDocs(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	createQueue(t, p.client(), "q")
	createTopic(t, p.topics("any"), "news")
	p.addQuota(t)
	shown := p.metrics(t)
	_, ofWorker := monitorOf(t, p.startWorker(t, "q", "--url", startTarget(t, nil), "--metrics-listen", "127.0.0.1:0")).get(t, "/metrics")
	shown = append(shown, regexp.MustCompile(`(?m)^sqsd_worker_\w+`).FindAllString(ofWorker, -1)...)
	var anchors []string
	for _, page := range []string{"troubleshoot/alerts.md", "reference/settings.md"} {
		text, err := os.ReadFile("../../../docs/" + page)
		must(t, err)
		for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(string(text), -1) {
			anchors = append(anchors, page+"#"+strings.NewReplacer(" ", "-", ",", "").Replace(strings.ToLower(m[1])))
		}
	}
	for _, file := range []string{"grafana.json", "alerts.yml"} {
		text, err := os.ReadFile("../../../docs/deploy/" + file)
		must(t, err)
		named := regexp.MustCompile(`\bsqsd_\w+`).FindAllString(string(text), -1)
		if len(named) < 10 {
			t.Errorf("%s names %d metrics", file, len(named))
		}
		for _, name := range named {
			if !slices.Contains(shown, strings.TrimSuffix(name, "_bucket")) {
				t.Errorf("%s names %s, which does not exist", file, name)
			}
		}
		for _, m := range regexp.MustCompile(`docs/([\w/-]+\.md#[\w-]+)`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(anchors, m[1]) {
				t.Errorf("%s sends to %s, which does not exist", file, m[1])
			}
		}
	}
}
