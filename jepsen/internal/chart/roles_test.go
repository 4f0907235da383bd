//go:build helm

package chart

import (
	"reflect"
	"testing"
)

const (
	oneRole   = "roles: {shop: {serviceAccounts: [shop/checkout], policies: [producer]}}"
	automount = "automountServiceAccountToken"
)

// rolesJob returns the name of the only Job.
func (o objects) rolesJob(t *testing.T) string {
	t.Helper()
	jobs, _ := o["Job"].(map[string]any)
	for name := range jobs {
		return name
	}
	t.Fatal("there is no Job")
	return ""
}

func (o objects) wantRoles(t *testing.T, want string) {
	t.Helper()
	if got, _ := at(o, "ConfigMap sqsd-roles data roles.json").(string); !reflect.DeepEqual(parse(t, got), parse(t, want)) {
		t.Errorf("got the roles %s, want %s", got, want)
	}
}

func TestWithoutRolesNothingIsAppliedOrMounted(t *testing.T) {
	render(t, current, minimal).want(t, map[string]string{"Job": "null", "ConfigMap": "null", nodePod + automount: "false"})
}

func TestOnlyTheNodesGetATokenForKubernetes(t *testing.T) {
	o := everything(t)
	o.want(t, map[string]string{nodePod + automount: "true"})
	for _, pod := range []string{backupPod, restorePod, workerPod, "Job " + o.rolesJob(t) + " spec template spec "} {
		o.want(t, map[string]string{pod + automount: "false"})
	}
}

func TestJobAppliesTheRolesThroughTheAdminSocket(t *testing.T) {
	o := render(t, current, minimal, oneRole)
	pod := "Job " + o.rolesJob(t) + " spec template spec "
	o.want(t, map[string]string{
		pod + "restartPolicy":     "Never",
		pod + "containers 0 args": "[role, apply, /roles/roles.json, --data-dir=/data, --issuer=chart, --kubernetes, --wait=1m]",
	})
	o.wantItem(t, pod+"containers 0 volumeMounts", "{name: roles, mountPath: /roles}")
	o.wantItem(t, pod+"volumes", "{name: roles, configMap: {name: sqsd-roles}}")
	o.wantItem(t, pod+"volumes", "{name: data, persistentVolumeClaim: {claimName: data-sqsd-1}}")
}

func TestPolicyDocumentIsRenderedAsWritten(t *testing.T) {
	o := render(t, current, minimal, `roles: {shop: {serviceAccounts: ["a/*"], policies: [{Version: 2012-10-17, Id: "${a} <\"b\">"}]}}`)
	o.wantRoles(t, `{shop: {serviceAccounts: ["a/*"], policies: [{Version: "2012-10-17", Id: "${a} <\"b\">"}]}}`)
}

func TestRemovalOfTheLastRoleIsApplied(t *testing.T) {
	for _, values := range []string{"roles: {}", "roles: {shop: null}"} {
		o := render(t, current, minimal, values)
		o.rolesJob(t)
		o.wantRoles(t, "{}")
	}
}

func TestChangedRolesStartAnotherJobAndRestartNoNode(t *testing.T) {
	before, after := render(t, current, minimal, oneRole), render(t, current, minimal, oneRole, "roles: {shop: {policies: [admin]}}")
	if name := after.rolesJob(t); name == before.rolesJob(t) {
		t.Errorf("the job is still %s", name)
	}
	if !reflect.DeepEqual(before["StatefulSet"], after["StatefulSet"]) {
		t.Errorf("got %v", after["StatefulSet"])
	}
}

func TestWorkerAssumesItsRoleWithItsOwnAccount(t *testing.T) {
	o := render(t, current, minimal, oneWorker, oneRole, "{workers: {jobs: {role: shop}}, settings: {access: enforce, account: 123456789012}}")
	o.wantRoles(t, "{shop: {serviceAccounts: [shop/checkout, shop/sqsd-worker-jobs], policies: [producer]}}")
	o.want(t, map[string]string{
		"ServiceAccount sqsd-worker-jobs kind": "ServiceAccount",
		workerPod + "serviceAccountName":       "sqsd-worker-jobs",

		workerContainer + "env": `[{name: AWS_ROLE_ARN, value: "arn:aws:iam::123456789012:role/shop"},
			{name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /var/run/secrets/sqsd/token}]`,
		workerContainer + "volumeMounts": "[{name: sqsd-token, mountPath: /var/run/secrets/sqsd, readOnly: true}]",
		workerPod + "volumes":            "[{name: sqsd-token, projected: {sources: [{serviceAccountToken: {audience: sqsd, path: token}}]}}]",
	})
}
