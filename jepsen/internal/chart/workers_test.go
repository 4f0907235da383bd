//go:build helm

package chart

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const (
	workerContainer = workerPod + "containers 0 "
	workerLabels    = "{app.kubernetes.io/name: sqsd-worker, app.kubernetes.io/instance: sqsd-worker}"
	oneWorker       = `workers: {jobs: {url: "http://shop"}}`
)

func TestWorkerNeedsOnlyItsTarget(t *testing.T) {
	render(t, current, minimal, oneWorker).want(t, map[string]string{
		workerContainer + "args": `[worker, "--endpoint=http://sqsd.shop.svc:9324", "--url=http://shop", --timeout=180s,
			"--metrics-listen=0.0.0.0:9325", --, jobs]`,
		workerContainer + "env":                     "null",
		workerContainer + "livenessProbe httpGet":   "{path: /health/live, port: worker-metrics}",
		workerContainer + "readinessProbe httpGet":  "{path: /health/ready, port: worker-metrics}",
		workerContainer + "ports":                   "[{name: worker-metrics, containerPort: 9325}]",
		workerPod + "terminationGracePeriodSeconds": "270",
		"Deployment sqsd-worker-jobs spec replicas": "null",
	})
}

func TestValuesReachTheWorkers(t *testing.T) {
	everything(t).want(t, map[string]string{
		workerContainer + "args": `[worker, "--endpoint=https://sqsd.shop.svc:9324", "--url=http://shop:8000/jobs", --timeout=1h30m,
			"--metrics-listen=0.0.0.0:9325", --ca=/etc/sqsd/ca/ca.crt, --header-file=/etc/sqsd/headers/headers, "--header=X-Tenant: 4711",
			--concurrency=8, --log-format=json, "--success-status=200-299,404", --, Jobs.fifo]`,
		workerContainer + "env": `[{name: AWS_SHARED_CREDENTIALS_FILE, value: /etc/sqsd/credentials/credentials},
			{name: AWS_PROFILE, value: shop}, {name: SSL_CERT_FILE, value: /trust/ca.crt}]`,
		workerContainer + "volumeMounts": `[{name: credentials, mountPath: /etc/sqsd/credentials, readOnly: true},
			{name: headers, mountPath: /etc/sqsd/headers, readOnly: true}, {name: ca, mountPath: /etc/sqsd/ca, readOnly: true},
			{name: trust, mountPath: /trust}]`,
		workerPod + "volumes": `[
			{name: credentials, secret: {secretName: jobs-key, defaultMode: 0440, items: [{key: credentials, path: credentials}]}},
			{name: headers, secret: {secretName: jobs-headers, defaultMode: 0440, items: [{key: headers, path: headers}]}},
			{name: ca, secret: {secretName: web, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}},
			{name: trust, configMap: {name: trust}}]`,
		workerContainer + "resources":               "{limits: {memory: 256Mi}}",
		workerPod + "nodeSelector":                  `{pool: "2"}`,
		workerPod + "terminationGracePeriodSeconds": "5490",
		"Deployment sqsd-worker-jobs spec replicas": "3",

		"Deployment sqsd-worker-jobs spec template metadata annotations": `{prometheus.io/scrape: "false", prometheus.io/port: "9325"}`,
		"Deployment sqsd-worker-mail spec template spec containers 0 args": `[worker, "--endpoint=https://sqs.example.org",
			"--lambda=http://mail:8080", --timeout=180s, "--metrics-listen=0.0.0.0:9325", --ca=/etc/sqsd/ca/ca.crt, --log-format=text, --, mail]`,
		"Deployment sqsd-worker-mail spec template spec containers 0 env 1 value": "mail",
	})
}

func TestWorkerCanBeStopped(t *testing.T) {
	o := render(t, current, minimal, oneWorker, "{workerDefaults: {replicas: 2}, workers: {jobs: {replicas: 0}}}")
	o.want(t, map[string]string{"Deployment sqsd-worker-jobs spec replicas": "0"})
}

func TestRemovedWorkerRendersNoResources(t *testing.T) {
	const values = "{serviceMonitor: {enabled: true}, networkPolicy: {enabled: true, clients: [{podSelector: {}}]}}"
	if got := render(t, current, minimal, values, "workers: {jobs: null}"); !reflect.DeepEqual(got, render(t, current, minimal, values)) {
		t.Errorf("got %v", got)
	}
}

func TestWorkersDoNotRestartTheNodes(t *testing.T) {
	with, without := render(t, current, minimal, oneWorker), render(t, current, minimal)
	if !reflect.DeepEqual(with["StatefulSet"], without["StatefulSet"]) {
		t.Errorf("got %v", with["StatefulSet"])
	}
}

// selecting returns the objects whose selector matches a pod's labels.
func (o objects) selecting(labels any) map[string]bool {
	found := map[string]bool{}
	for kind, named := range o {
		for name, object := range named.(map[string]any) {
			for _, path := range []string{"spec selector matchLabels", "spec podSelector matchLabels", "spec selector"} {
				selector, matches := at(object, path).(map[string]any)
				for key, value := range selector {
					matches = matches && reflect.DeepEqual(at(labels, key), value)
				}
				if matches {
					found[kind+" "+name] = true
				}
			}
		}
	}
	return found
}

func TestOnlyWorkerResourcesSelectWorkerPods(t *testing.T) {
	o := everything(t)
	labels := at(o, "Deployment sqsd-worker-jobs spec template metadata labels")
	want := map[string]bool{"Deployment sqsd-worker-jobs": true, "Service sqsd-workers": true, "NetworkPolicy sqsd-workers": true}
	if got := o.selecting(labels); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v", got)
	}
	// The objects of the installed chart apply during an upgrade, and after a rollback while the workers finish their calls.
	released := render(t, previousChart(t), minimal)
	if got := released.selecting(at(o, "StatefulSet sqsd spec template metadata labels")); !got["Service sqsd"] {
		t.Fatalf("the nodes are selected by %v", got)
	}
	if got := released.selecting(labels); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestWorkersAreMonitoredInTheirOwnJob(t *testing.T) {
	o := everything(t)
	o.want(t, map[string]string{
		"Service sqsd-workers spec ports":                                "[{name: worker-metrics, port: 9325, targetPort: worker-metrics}]",
		"Service sqsd-workers spec publishNotReadyAddresses":             "true",
		"ServiceMonitor sqsd spec endpoints 1 port":                      "worker-metrics",
		"ServiceMonitor sqsd spec endpoints 1 relabelings 0 replacement": "sqsd-workers",

		"NetworkPolicy sqsd-workers spec ingress": "[{ports: [{port: 9325}], from: [{namespaceSelector: {matchLabels: {team: monitoring}}}]}]",
	})
	for _, group := range at(o, "PrometheusRule sqsd spec groups").([]any) {
		rule := fmt.Sprint(at(group, "rules 0 expr"))
		if strings.Contains(rule, "sqsd_worker_") != strings.HasSuffix(rule, `"job", "sqsd-workers", "", "")`) {
			t.Errorf("got %s", rule)
		}
	}
}
