//go:build helm

package chart

import (
	"fmt"
	"os"
	"reflect"
	"testing"

	"sqsd/jepsen/harness"
)

// previousChart returns the directory of the previous release's chart.
func previousChart(t *testing.T) string {
	t.Helper()
	source, err := harness.PreviousRelease().Source()
	must(t, err)
	return source + "/docs/deploy/chart"
}

// withDefaultsOf returns this chart as "helm upgrade --reuse-values" sees it: with the installed chart's values in place of its own.
func withDefaultsOf(t *testing.T, installed string) string {
	t.Helper()
	chart := t.TempDir() + "/chart"
	_, err := harness.Output("cp", "-RL", current, chart)
	must(t, err)
	must(t, os.WriteFile(chart+"/values.yaml", []byte(read(t, installed+"/values.yaml")), 0o600))
	return chart
}

func TestReusedValuesRenderLikeANewInstall(t *testing.T) {
	const values = `{backup: {claim: a, incremental: {enabled: true}}, podSecurityContext: {runAsUser: 1000}, dashboard: {enabled: true},
		serviceMonitor: {enabled: true}, prometheusRule: {enabled: true}, networkPolicy: {enabled: true},
		workers: {jobs: {url: "http://shop"}}, workerDefaults: {timeout: 1m}, roles: {shop: {serviceAccounts: [a/b]}}}`
	want := render(t, current, minimal, values)
	got := render(t, withDefaultsOf(t, previousChart(t)), minimal, values)
	for kind := range want {
		if !reflect.DeepEqual(got[kind], want[kind]) {
			t.Errorf("got\n%v\nwant\n%v", got[kind], want[kind])
		}
	}
}

func TestDefaultsDoNotOverrideNullOrEmptyValues(t *testing.T) {
	render(t, current, minimal, `{resources: null, podAnnotations: {prometheus.io/scrape: null}, topologySpreadConstraints: [],
		podDisruptionBudget: {enabled: false}, backup: {claim: a, resources: {requests: null}}}`).want(t, map[string]string{
		nodeContainer + "resources":                           "null",
		backupPod + "containers 0 resources requests":         "null",
		"StatefulSet sqsd spec template metadata annotations": `{prometheus.io/port: "9324"}`,
		nodePod + "topologySpreadConstraints":                 "null",
		"PodDisruptionBudget":                                 "null",
	})
}

func TestUpgradesKeepImmutableFieldsAndTheNodesIdentity(t *testing.T) {
	const values = `{nodes: "5", more: 1, storage: {class: fast}, tlsSecret: web, settings: {log-level: debug}}`
	upgraded := render(t, current, minimal, values, "{commonLabels: {team: queues}, podLabels: {tier: data}}")
	before := render(t, previousChart(t), minimal, values)
	for _, path := range []string{
		"StatefulSet sqsd spec selector", "StatefulSet sqsd spec serviceName", "StatefulSet sqsd spec podManagementPolicy",
		"StatefulSet sqsd spec volumeClaimTemplates", "StatefulSet sqsd spec replicas", "Service sqsd-nodes spec clusterIP",
		"Service sqsd spec", nodePod + "securityContext", nodeContainer + "securityContext", nodeContainer + "args 0",
	} {
		if got, want := fmt.Sprint(at(upgraded, path)), at(before, path); want == nil || got != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}
