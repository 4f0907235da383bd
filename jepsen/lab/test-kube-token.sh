#!/usr/bin/env bash
# Runs "Create a role" of docs/operate/roles.md against a real Kubernetes API server, and sends messages with its tokens.
# It needs no machines, only namespaces in which nothing but loopback exists.
. "$(dirname "$0")/host.sh"

if [ -z "${IN_LAB:-}" ]; then
	for program in go micromamba openssl curl ip unshare; do
		command -v "$program" >/dev/null || fail "this machine lacks the program $program"
	done
	create_work_directory
	prepare_kubernetes
	CGO_ENABLED=0 go build -o "$LAB/bin/" ./cmd/sqsd ./jepsen/lab/runbook
	unshare --map-root-user --net --mount --pid --fork --mount-proc --kill-child env -i IN_LAB=1 LAB="$LAB" HOME="$LAB" \
		PATH="$LAB/bin:$LAB/tools/bin:$PATH" AWS_EC2_METADATA_DISABLED=true RUNBOOK="$PWD/docs/operate/roles.md" timeout 10m "$test_script"
	step passed
	exit
fi

# shellcheck source=kube/cluster.sh
. jepsen/lab/kube/cluster.sh
# shellcheck source=kube/roles.sh
. jepsen/lab/kube/roles.sh
cd "$LAB"
endpoint=http://127.0.0.1:9324
export SQSD_DATA_DIR=$LAB/data

start_sqsd() {
	KUBERNETES_SERVICE_HOST=10.77.0.1 KUBERNETES_SERVICE_PORT=6443 start sqsd --access enforce
	sqsd_pid=$!
	eventually sqsd health
}

stop() { # signal, PID
	kill "-$1" "$2"
	wait "$2" 2>/dev/null || true
}

step "start the API server"
mount -t tmpfs run /run
ip link set lo up
ip address add 10.77.0.1/32 dev lo # the API server refuses to advertise 127.0.0.1
start_api_server
api_server_pid=$!
kubectl create namespace shop
for name in sqsd checkout other; do kubectl create serviceaccount "$name" --namespace shop; done

step "start sqsd with the files that a pod gets"
account=/var/run/secrets/kubernetes.io/serviceaccount
mkdir -p "$account"
kubectl create token sqsd --namespace shop >"$account/token"
cp apiserver/apiserver.crt "$account/ca.crt"
start_sqsd
sqsd queue create jobs
runbook "Create a role"

step "the service account's token is accepted"
token=$(token_of shop/checkout)
want_match MessageId send "$(exchange shop "$token")" jobs
want_match hello sqsd queue peek jobs

step "another service account or audience is rejected"
want_match 'AccessDenied.*claim sub' exchange shop "$(token_of shop/other)"
want_match 'InvalidIdentityToken.*claim aud' exchange shop "$(token_of shop/checkout sts.amazonaws.com)"
want_match 'InvalidIdentityToken.*claim aud' exchange shop "$(kubectl create token checkout --namespace shop)"

step "exchanges continue without the API server, also after a restart of sqsd"
stop KILL "$api_server_pid"
! kubectl get --raw /readyz &>/dev/null || fail "the API server still responds"
want_match MessageId send "$(exchange shop "$token")" jobs
stop TERM "$sqsd_pid"
start_sqsd
want_match MessageId send "$(exchange shop "$token")" jobs
