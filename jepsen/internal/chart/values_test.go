//go:build helm

package chart

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func everything(t *testing.T) objects { return render(t, current, read(t, "testdata/everything.yaml")) }

func TestValuesReachTheNodes(t *testing.T) {
	const required = " requiredDuringSchedulingIgnoredDuringExecution "
	o := everything(t)
	o.want(t, map[string]string{
		"StatefulSet sqsd spec replicas":                                         "7",
		"StatefulSet sqsd spec template metadata labels tier":                    "data",
		"StatefulSet sqsd spec template metadata annotations prometheus.io/port": `"9325"`,
		nodePod + "nodeSelector":                                                 `{pool: "1"}`,
		nodePod + "affinity nodeAffinity" + required + "nodeSelectorTerms 0":     "{matchExpressions: [{key: ssd, operator: Exists}]}",
		nodePod + "affinity podAntiAffinity" + required + "0 topologyKey":        "rack",
		nodePod + "affinity podAntiAffinity" + required + "1 topologyKey":        "kubernetes.io/hostname",
		nodePod + "affinity podAntiAffinity" + required + "1 labelSelector":      ownPods,
		nodePod + "topologySpreadConstraints 0 labelSelector":                    ownPods,
		nodePod + "topologySpreadConstraints 1 labelSelector":                    "{matchLabels: {tier: data}}",
		nodePod + "initContainers 0 name":                                        "proxy",
		nodeContainer + "resources limits memory":                                "4Gi",
		nodeContainer + "readinessProbe httpGet scheme":                          "HTTPS",
		"PodDisruptionBudget sqsd spec maxUnavailable":                           "1",
		"Service sqsd metadata annotations":                                      `{example.org/internal: "true"}`,
		"ServiceAccount sqsd metadata annotations":                               "{example.org/role: queues}",
	})
	o.wantItem(t, nodePod+"volumes", "{name: policies, configMap: {name: policies}}")
	o.wantItem(t, nodeContainer+"volumeMounts", "{name: policies, mountPath: /policies}")
	o.wantItem(t, nodeContainer+"env", `{name: GOMAXPROCS, value: "4"}`)
	o.wantItem(t, nodeContainer+"env", "{name: SQSD_MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}")
	o.wantItem(t, nodeContainer+"args", "--encryption-keys=/etc/sqsd/encryption/encryption.keys")
}

func TestPlatformValuesReachEveryPod(t *testing.T) {
	o := everything(t)
	for _, pod := range []string{nodePod, backupPod, restorePod, workerPod} {
		o.want(t, map[string]string{
			pod + "imagePullSecrets":   "[{name: registry}]",
			pod + "serviceAccountName": "sqsd",
			pod + "priorityClassName":  "high",
			pod + "tolerations 0 key":  "dedicated",
			pod + "securityContext": `{runAsNonRoot: true, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
				supplementalGroups: [5]}`,
			pod + "containers 0 securityContext": "{allowPrivilegeEscalation: false, readOnlyRootFilesystem: false, capabilities: {drop: [ALL]}}",
			pod + "containers 0 image":           "registry.example.org/sqsd:1",
			pod + "containers 0 imagePullPolicy": "Always",

			strings.TrimSuffix(pod, "spec ") + "metadata labels cost-center": `"4711"`,
		})
	}
}

func TestEveryObjectHasTheNamespaceAndTheCommonLabels(t *testing.T) {
	o := everything(t)
	for kind, named := range o {
		for name := range named.(map[string]any) {
			metadata := kind + " " + name + " metadata "
			o.want(t, map[string]string{
				metadata + "namespace": "shop", metadata + "labels team": "queues", metadata + "labels app.kubernetes.io/instance": "sqsd",
			})
		}
	}
}

func TestBackupAndRestorePodsMountVolumesAndUseSeparateLabels(t *testing.T) {
	everything(t).want(t, map[string]string{
		"CronJob sqsd-backup spec schedule":                      `"*/5 * * * *"`,
		"CronJob sqsd-backup spec suspend":                       "null",
		backupPod + "volumes 0 persistentVolumeClaim claimName":  "data-sqsd-7",
		backupPod + "volumes 1 persistentVolumeClaim claimName":  "backups",
		restorePod + "volumes 1 persistentVolumeClaim claimName": "older-backups",

		backupPod + "containers 0 args": "[backup, --data-dir=/data, --keep=12, --incremental, --keep-hourly=0, /backups]",

		"CronJob sqsd-backup spec jobTemplate spec template metadata labels app.kubernetes.io/instance": "sqsd-backup",
		"Deployment sqsd-restore spec template metadata labels app.kubernetes.io/instance":              "sqsd-restore",
	})
}

func TestBackupIsSuspendedDuringRestoreFromSameClaim(t *testing.T) {
	o := render(t, current, minimal, "{backup: {claim: b}, restore: {claim: b}}")
	o.want(t, map[string]string{"CronJob sqsd-backup spec suspend": "true"})
}

func TestNetworkPolicyAdmitsOnlyNodesToThePeerPort(t *testing.T) {
	everything(t).want(t, map[string]string{"NetworkPolicy sqsd spec ingress": `[
		{ports: [{port: 7001}], from: [{podSelector: ` + ownPods + `}]},
		{ports: [{port: 9324}], from: [{podSelector: {matchLabels: {app: shop}}}, {podSelector: {matchLabels: ` + workerLabels + `}}]},
		{ports: [{port: 9325}], from: [{namespaceSelector: {matchLabels: {team: monitoring}}}]},
		{ports: [{port: 9320}]}]`})
}

func TestInsecurePeersCannotBypassClientAuthentication(t *testing.T) {
	for _, values := range []string{"credentialsSecret: keys", "settings: {access: enforce}"} {
		render(t, current, "insecurePeers: true", values).want(t, map[string]string{"NetworkPolicy sqsd spec ingress": `[
			{ports: [{port: 7001}], from: [{podSelector: ` + ownPods + `}]}, {ports: [{port: 9324}]}, {ports: [{port: 9325}]}]`})
	}
}

func TestMetricsAreExposedButNotTheAdminEndpoint(t *testing.T) {
	o := everything(t)
	o.wantItem(t, nodeContainer+"env", `{name: SQSD_METRICS_LISTEN, value: "0.0.0.0:9325"}`)
	o.wantItem(t, nodeContainer+"ports", "{name: metrics, containerPort: 9325}")
	o.wantItem(t, "Service sqsd-nodes spec ports", "{name: metrics, port: 9325, targetPort: metrics}")
	o.want(t, map[string]string{
		"ServiceMonitor sqsd spec endpoints 0 port": "metrics", "Service sqsd spec ports": "[{name: sqs, port: 9324, targetPort: sqs}]",
	})
	if text := strings.ToLower(fmt.Sprint(at(o, nodeContainer))); strings.Contains(text, "admin") {
		t.Errorf("the container has %s", text)
	}
}

func TestQueueNamesAreServedByDefaultOnlyIfAnyoneCanListThem(t *testing.T) {
	for values, want := range map[string]bool{
		minimal:                               true,
		minimal + "credentialsSecret: keys\n": false,
		minimal + "networkPolicy: {enabled: true, clients: [{podSelector: {}}]}\n": false,
		minimal + "settings: {access: enforce}\n":                                  false,
	} {
		if text := fmt.Sprint(at(render(t, current, values), nodeContainer)); strings.Contains(text, "0.0.0.0:9325") != want {
			t.Errorf("with the values %q, the container has %s", values, text)
		}
	}
}

func TestAlertRulesAndDashboardMatchDeployFiles(t *testing.T) {
	expressions := func(groups any) map[string]string {
		all := map[string]string{}
		for _, group := range groups.([]any) {
			for _, rule := range at(group, "rules").([]any) {
				all[at(rule, "alert").(string)] = strings.TrimSpace(at(rule, "expr").(string))
			}
		}
		return all
	}
	o := everything(t)
	rendered := expressions(at(o, "PrometheusRule sqsd spec groups"))
	for name, shipped := range expressions(at(parse(t, read(t, deploy+"alerts.yml")), "groups")) {
		if enabled := name != "SqsdOldMessages"; strings.HasPrefix(rendered[name], "("+shipped+") and on (namespace, job)") != enabled {
			t.Errorf("%s is %q", name, rendered[name])
		}
	}
	if dashboard := at(o, "ConfigMap sqsd-dashboard data sqsd.json").(string); !reflect.DeepEqual(
		parse(t, dashboard), parse(t, read(t, deploy+"grafana.json"))) {
		t.Error("the dashboard differs from grafana.json")
	}
}

func TestSettingsAreRenderedAsWritten(t *testing.T) {
	o := render(t, current, minimal, `{settings: {account: 123456789012, move-rate: 67108864, console: off, web-origins: [a, b],
		queues-param: {Env: prod, Sizes: [1, 67108864], Unset: null}, queues-import-value: [Env=prod, {Sizes: "1,67108864"}]}}`)
	for flag := range strings.FieldsSeq(`--account=123456789012 --move-rate=67108864 --console=off
		--web-origins=a,b --queues-param=Env=prod,Sizes=1,67108864 --queues-import-value=Env=prod,Sizes=1,67108864`) {
		o.wantItem(t, nodeContainer+"args", flag)
	}
}

func TestErrorsNameTheWrongValue(t *testing.T) {
	for values, want := range map[string]string{
		"replicas: 3":                             "replicas",
		"backup: {incremental: {enable: true}}":   "enable",
		"resources: {limit: {memory: 1Gi}}":       "limit",
		"nodes: three":                            "nodes",
		"more: -1":                                "more",
		`openAccess: "false"`:                     "openAccess",
		"storage: {size: 10GB}":                   "size",
		"imagePullSecrets: [registry]":            "imagePullSecrets",
		"settings: {--log-level: debug}":          "--log-level",
		"settings: {acess: enforce}":              "acess",
		"settings: {access: enfroce}":             "access",
		"settings: {data-dir: /tmp/data}":         "data-dir",
		"settings: {listen: '0.0.0.0:8080'}":      "listen",
		"networkPolicy: {clients: [{app: shop}]}": "clients",
		"openAccess: false":                       "Client authentication is not configured",
		"insecurePeers: false":                    "Peer authentication is not configured",
		"sealSecret: a":                           "from seal.keys to encryption.keys",
		"settings: {seal-keys: /keys}":            "settings.encryption-keys",
		"backup: {claim: a, pod: 4}":              "backup.pod is 4",
		"settings: {account: 000000000123}":       "octal",
		"prometheusRule: {enabled: true}":         "serviceMonitor.enabled=true",

		"workers: {jobs: {}}":                                      "workers.jobs needs exactly one target",
		"workers: {both: {url: a, lambda: b}}":                     "workers.both needs exactly one target",
		"workers: {Jobs.fifo: {url: a}}":                           "Jobs.fifo",
		"workers: {jobs: {url: a, replica: 2}}":                    "replica",
		"workers: {jobs: {url: a, timeout: 180}}":                  "timeout",
		"workers: {jobs: {url: a, settings: {concurency: 2}}}":     "concurency",
		"{settings: {access: enforce}, workers: {jobs: {url: a}}}": "workers.jobs needs an access key",

		"roles: {shop: {policies: [producer]}}":                    "roles.shop needs serviceAccounts",
		"roles: {shop: {serviceAccounts: [checkout]}}":             "serviceAccounts",
		"roles: {shop: {serviceAccounts: [a/b], policy: [c]}}":     "policy",
		"workers: {jobs: {url: a, role: shop}}":                    "which the value roles lacks",
		"workers: {jobs: {url: a, role: b, credentialsSecret: c}}": "both a role and a credentialsSecret",

		"{serviceMonitor: {enabled: true}, prometheusRule: {enabled: true, disabled: [SqsdOld]}}": "has SqsdOld",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			_, err := template(t, current, minimal, values)
			if _, message, _ := strings.Cut(fmt.Sprint(err), "Error:"); !strings.Contains(message, want) {
				t.Errorf("%s: got %v", values, err)
			}
		})
	}
}

// The schema rejects a value that it lacks, so rendering checks the other direction.
func TestEveryValueInTheSchemaHasADefault(t *testing.T) {
	var compare func(path string, schema, defaults any)
	compare = func(path string, schema, defaults any) {
		properties, _ := at(schema, "properties").(map[string]any)
		for name, property := range properties {
			if at(defaults, name) == nil && !slices.Contains([]string{"global", "enabled", "roles", "sealSecret", "affinity.nodeAffinity",
				"affinity.podAffinity", "affinity.podAntiAffinity"}, path+name) {
				t.Errorf("values.yaml lacks %s", path+name)
			}
			if name != "settings" { // sqsd has their defaults
				compare(path+name+".", property, at(defaults, name))
			}
		}
	}
	compare("", parse(t, read(t, current+"/values.schema.json")), parse(t, read(t, current+"/values.yaml")))
}

func TestKEDAUsesAnAddressThatResolvesInOtherNamespaces(t *testing.T) {
	keda := parse(t, read(t, deploy+"keda-sqs.yml"))
	if got := at(keda, "spec triggers 0 metadata awsEndpoint"); got != "http://sqsd.default.svc:9324" {
		t.Errorf("got %v", got)
	}
}
