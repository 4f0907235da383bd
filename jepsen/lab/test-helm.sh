#!/usr/bin/env bash
# Runs the commands of docs/operate/kubernetes.md under load, on four machines.
#
#   STEPS       the steps to run; by default all. Without "upgrade", the test installs the working tree at once
#   BACKLOG_MB  the size of the backlog that the cluster holds throughout; 20 by default
# shellcheck disable=SC2329 # the steps are called by name
. "$(dirname "$0")/host.sh"

all_steps=(upgrade cli roles monitor rollout drain scale replace resize restore)
read -ra steps <<<"${STEPS:-${all_steps[*]}}"
backlog=${BACKLOG_MB:-20}

if [ -z "${IN_LAB:-}" ]; then
	for name in "${steps[@]}"; do
		[[ " ${all_steps[*]} " == *" $name "* ]] || fail "STEPS has $name, but the steps are: ${all_steps[*]}"
	done
	preflight micromamba openssl curl
	prepare_root kube iptables containerd runc containernetworking-plugins
	prepare_kubernetes
	build binary chart
	go build -o "$LAB/bin/" ./jepsen/lab/promcheck
	run_in_lab 85m docs/operate/kubernetes.md STEPS="${STEPS:-}" BACKLOG_MB="$backlog"
fi

# shellcheck source=kube/cluster.sh
. jepsen/lab/kube/cluster.sh
# shellcheck source=kube/roles.sh
. jepsen/lab/kube/roles.sh
repository=$PWD
export RUNBOOK_NAMESPACE=queues
host=sqsd.$RUNBOOK_NAMESPACE.svc
endpoint=https://$host:9324
client=(load -endpoint "$endpoint" -ca certs/ca.crt)
exceeded=()

sqsd_in_pod() { kubectl exec sqsd-1 -- /sqsd "$@"; }
machine_of() { kubectl get pod "$1" -o jsonpath='{.spec.nodeName}'; }
node_id_of() { sqsd_in_pod members -o json | jq -r --arg pod "$1." '.nodes[] | select(.address | startswith($pod)) | .id'; }
use() { export RUNBOOK_CHART=$LAB/share/$1/chart RUNBOOK_IMAGE=sqsd:$1; } # old or new

want() { # what, expected, command…
	local got
	got=$("${@:3}")
	[ "$got" = "$2" ] || fail "$1: got \"$got\", want \"$2\""
}

# loaded runs a command under load. If only the clients' limits are exceeded, the test continues, so that one run measures every step.
loaded() { # command…
	step "under load: $*"
	rm -f succeeded
	"${client[@]}" sh -c '"$@" && touch succeeded' sh "$@" || exceeded+=("$*")
	[ -e succeeded ] || fail "$*"
}

want_healthy() { # number of nodes
	sqsd_in_pod status --wait 2m >status.txt || fail "$(<status.txt)"
	want "voters of all shards" "$1" jq '[.nodes[] | select(.voter == 8)] | length' <(sqsd_in_pod members -o json)
}

want_version() { # old or new
	want "images" "sqsd:$1 sqsd:$1 sqsd:$1" kubectl get pod -l app.kubernetes.io/instance=sqsd -o jsonpath='{..spec.containers[0].image}'
	want_healthy 3
}

install_release() {
	runbook -block 2 Install
	resolve_service sqsd "$host"
}

set_up() { # old or new
	use "$1"
	kubectl create namespace "$RUNBOOK_NAMESPACE"
	kubectl label namespace "$RUNBOOK_NAMESPACE" pod-security.kubernetes.io/enforce=restricted
	kubectl config set-context lab --namespace "$RUNBOOK_NAMESPACE"
	runbook -block 1 Install
	install_release
	runbook -block 3 Install >key.ini
	AWS_ACCESS_KEY_ID=$(sed -n 's/^aws_access_key_id = //p' key.ini)
	AWS_SECRET_ACCESS_KEY=$(sed -n 's/^aws_secret_access_key = //p' key.ini)
	export AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY
	"${client[@]}" -fill "$backlog"
}

step_upgrade() {
	use new
	loaded runbook -block 1 Upgrade
	want_version new
	loaded runbook -block 2 Upgrade
	want_version old
	loaded runbook -block 1 Upgrade
	loaded runbook -block 3 Upgrade
	want_version new
	[[ $(kubectl get statefulset sqsd -o yaml) != *max-format* ]] || fail "the pods still have --max-format"
}

step_cli() {
	runbook "Use the CLI" | tee cli.txt
	grep -q hello cli.txt || fail "the CLI did not show the message"
}

change_values() { helm upgrade sqsd "$RUNBOOK_CHART" --reset-then-reuse-values --wait --wait-for-jobs "$@" >/dev/null; }
is_empty() { sqsd_in_pod queue peek "$1" >peek.txt && ! grep hello peek.txt; }

step_roles() {
	local session
	local -x CURL_CA_BUNDLE=certs/ca.crt
	kubectl create namespace shop
	kubectl create serviceaccount checkout --namespace shop
	sqsd_in_pod queue create orders
	loaded runbook -block 1 Roles
	session=$(exchange shop "$(token_of shop/checkout)")
	want_match MessageId send "$session" orders
	want_match hello sqsd_in_pod queue peek orders

	step "a worker gets a role, and the other role keeps its sessions"
	# The health check of kube-proxy is a target that accepts every message.
	change_values --set-json 'roles.orders={"policies": ["consumer"]}' \
		--set-json 'workers.orders={"role": "orders", "url": "http://10.77.0.2:10256/healthz", "caSecret": "sqsd-certs"}'
	want_match MessageId send "$session" orders
	eventually is_empty orders

	step "an upgrade does not undo a revocation"
	sqsd_in_pod role revoke shop
	change_values --set workers.orders=null,roles.orders=null
	want_match ExpiredToken send "$session" orders

	step "a role ends with its values"
	session=$(exchange shop "$(token_of shop/checkout)")
	! change_values --set roles=null 2>helm.txt || fail "an upgrade has abandoned the roles"
	want_match "would keep their access" cat helm.txt
	runbook -block 2 Roles
	want_match ExpiredToken send "$session" orders
	want "roles" 0 jq '.roles | length' <(sqsd_in_pod role list -o json)

	step "a rollback restores the role, but not its sessions"
	helm rollback sqsd --wait --wait-for-jobs
	want_match ExpiredToken send "$session" orders
	want_match MessageId send "$(exchange shop "$(token_of shop/checkout)")" orders
}

prometheus_finds() { curl -sf 127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" | jq -e '.data.result != []'; }

step_monitor() {
	define_operator_kinds
	runbook Monitor
	# Only quotas and size limits that exist have series.
	sqsd_in_pod quota set limited --max-bytes 1GB --max-queues 10
	sqsd_in_pod queue create limited --max-bytes 1GB
	start_prometheus sqsd
	local prometheus=$!
	eventually prometheus_finds 'sum(up{job="sqsd", instance=~"sqsd-[123]"}) == 3'
	AWS_CA_BUNDLE=certs/ca.crt promcheck -prometheus http://127.0.0.1:9090 -endpoint "https://$host:9324" \
		-namespace "$RUNBOOK_NAMESPACE" -job sqsd -deploy "$repository/docs/deploy"
	# The backlog has no consumers, so the release's own rules must notice it.
	eventually prometheus_finds 'ALERTS{alertname="SqsdNobodyReceives", queue=~"backlog-.*"}'
	want "rules that fail" "" jq -r '.data.groups[].rules[] | select(.health == "err") | .name + ": " + .lastError' \
		<(curl -sf 127.0.0.1:9090/api/v1/rules)
	kill "$prometheus"
	sqsd_in_pod queue delete limited --yes
}

step_rollout() {
	loaded sh -ec "helm upgrade sqsd '$RUNBOOK_CHART' --reuse-values --set podAnnotations.rollout=1; kubectl rollout status statefulset/sqsd"
	want_healthy 3
}

# The first drain moves a pod to the spare machine. The second has no spare, so its pod must wait instead of joining another node's machine.
step_drain() {
	local first second third
	first=$(machine_of sqsd-1) second=$(machine_of sqsd-2) third=$(machine_of sqsd-3)
	RUNBOOK_MACHINE=$first loaded runbook "Drain a machine"
	[ "$(machine_of sqsd-1)" != "$first" ] || fail "sqsd-1 is still on $first"
	kubectl cordon "$first"
	RUNBOOK_MACHINE=$second loaded runbook -block 1 "Drain a machine"
	eventually kubectl wait pod/sqsd-2 --for condition=PodScheduled=false --timeout 1s
	! kubectl drain "$third" --timeout 3s &>drain.txt || fail "a drain has evicted a second node"
	grep -q "disruption budget" drain.txt || fail "$(<drain.txt)"
	kubectl uncordon "$first" "$third"
	RUNBOOK_MACHINE=$second loaded runbook -block 2 "Drain a machine"
	want_healthy 3
}

# The second round's pod gets the ID 5 or higher, so a removal by the pod's number would fail.
step_scale() {
	for _ in 1 2; do
		loaded runbook -block 1 Scale
		want_healthy 4
		loaded runbook -block 2 Scale
		want_healthy 3
	done
	free_volumes
}

create_claim() { # name
	kubectl apply -f - <<-END
		{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
		  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}}
	END
}

# It replaces the disk that the pod of a finished backup holds.
step_replace() {
	local before
	before=$(node_id_of sqsd-1)
	create_claim earlier-backups
	helm upgrade sqsd "$RUNBOOK_CHART" --reuse-values --set backup.claim=earlier-backups >/dev/null
	kubectl create job finished --from cronjob/sqsd-backup
	kubectl wait job/finished --for condition=Complete --timeout 20m
	RUNBOOK_POD=sqsd-1 loaded runbook "Replace a disk"
	want_healthy 3
	[ "$(node_id_of sqsd-1)" -gt "$before" ] || fail "sqsd-1 still has its old data"
	free_volumes
}

step_resize() {
	local pods=(kubectl get pod -l app.kubernetes.io/instance=sqsd -o 'jsonpath={.items[*].metadata.uid}') before
	before=$("${pods[@]}")
	loaded runbook "Resize the disks"
	kubectl rollout status statefulset/sqsd
	want "pods" "$before" "${pods[@]}"
	want "sizes" "20Gi 20Gi 20Gi 20Gi" kubectl get statefulset,pvc -l app.kubernetes.io/instance=sqsd -o 'jsonpath={..requests.storage}'
}

uninstall() {
	helm uninstall sqsd --cascade foreground --wait
	kubectl delete pvc -l app.kubernetes.io/instance=sqsd
	free_volumes
}

# install_with_roles replaces the release by one whose job of roles starts before the cluster exists.
install_with_roles() {
	local -x CURL_CA_BUNDLE=certs/ca.crt
	helm get values sqsd -o yaml >values.yaml
	uninstall
	helm install sqsd "$RUNBOOK_CHART" -f values.yaml -f roles.yaml --wait --wait-for-jobs >/dev/null
	resolve_service sqsd "$host"
	sqsd_in_pod queue create orders
	want_match MessageId send "$(exchange shop "$(token_of shop/checkout)")" orders
}

# reinstall replaces the release by an empty one that has the exported users.
reinstall() { # function that installs
	uninstall
	"$1"
	runbook -block 1 Restore
}

install_as_assigned_user() {
	helm install sqsd "$RUNBOOK_CHART" -f values.yaml --set podSecurityContext.runAsUser=1000660000,podSecurityContext.fsGroup=1000660000
	kubectl rollout status statefulset/sqsd
	resolve_service sqsd "$host"
}

step_restore() {
	local kind
	create_claim sqsd-backups
	# The page schedules incremental backups, and the restore must also work with a full one.
	helm upgrade sqsd "$RUNBOOK_CHART" --reuse-values --set backup.claim=sqsd-backups,backup.incremental.enabled=false >/dev/null
	loaded sh -ec 'kubectl create job full --from cronjob/sqsd-backup; kubectl wait job/full --for condition=Complete --timeout 20m'
	kubectl delete job/full
	loaded runbook "Back up"
	for kind in 'jsonl\.gz' point; do
		step "restore from the claim: $kind"
		reinstall install_release
		runbook -block 2 Restore | tee backups.txt
		RUNBOOK_FILE=$(grep -o "^/backups/[^ ]*\.$kind" backups.txt | tail -n 1) runbook -block 3 Restore
		"${client[@]}" -drain "$backlog"
	done
	step "restore from a pipe, with a user that the platform might assign"
	helm get values sqsd -o yaml >values.yaml
	reinstall install_as_assigned_user
	runbook -block 4 Restore
}

step "start Kubernetes"
for version in old new; do write_sqsd_image "sqsd:$version" "$LAB/share/$version/sqsd" Dockerfile; done
start_cluster 2 3 4 5
mkdir "$LAB/operator"
cd "$LAB/operator"
PATH=$LAB/share/new:$PATH

step "install, and store $backlog MB"
if [[ " ${steps[*]} " == *" upgrade "* ]]; then set_up old; else set_up new; fi
for name in "${all_steps[@]}"; do
	[[ " ${steps[*]} " == *" $name "* ]] || continue
	step "$name"
	"step_$name"
done
step "read the backlog"
"${client[@]}" -drain "$backlog"
if [[ " ${steps[*]} " == *" roles "* ]]; then
	step "a first install creates its roles"
	install_with_roles
fi
((${#exceeded[@]} == 0)) || fail "clients lost messages, saw errors or waited too long during:$(printf '\n  %s' "${exceeded[@]}")"
