# shellcheck shell=bash
# A Kubernetes cluster in the lab. The control plane and CoreDNS run at 10.77.0.1. Machine N gives its pods 10.78.N.0/24, and Services have
# 10.79.0.0/24. The logs are $LAB/*.log and $LAB/mN/disk/*.log.

kube_source=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
export KUBECONFIG=$LAB/share/kubeconfig

# start runs a server until the lab ends.
start() { # program, argument…
	setsid env -C "$LAB" "$@" &>"$LAB/$1.log" </dev/null &
}

# write_image stores an image with one static program, for the machines to import.
write_image() { # name:tag, program, its path in the image, JSON configuration
	local parts=$LAB/image
	mkdir -p "$parts/root" "$LAB/share/images"
	cp "$2" "$parts/root$3"
	tar -C "$parts/root" -cf "$parts/layer.tar" .
	jq -n --argjson config "$4" --arg arch "$(jq -nr --arg m "$(uname -m)" '{x86_64: "amd64", aarch64: "arm64"}[$m]')" \
		--arg layer "sha256:$(sha256sum "$parts/layer.tar" | cut -d ' ' -f 1)" \
		'{os: "linux", architecture: $arch, config: $config, rootfs: {type: "layers", diff_ids: [$layer]}}' >"$parts/config.json"
	jq -n --arg name "$1" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >"$parts/manifest.json"
	tar -C "$parts" -cf "$LAB/share/images/${1/:/-}.tar" layer.tar config.json manifest.json
	rm -r "$parts"
}

# write_sqsd_image takes the user, the environment and the entry point from the last stage of a Dockerfile.
write_sqsd_image() { # name:tag, program, Dockerfile
	write_image "$1" "$2" /sqsd "$(jq -Rs 'split("\nFROM ")[-1] | def line($word): capture("\n\($word) (?<rest>.*)").rest;
		{User: line("USER"), Env: line("ENV") | split(" "), Entrypoint: line("ENTRYPOINT") | fromjson}' "$3")"
}

start_api_server() {
	local token
	token=$(openssl rand -hex 16)
	openssl genrsa -out "$LAB/accounts.key" 2048 2>/dev/null
	echo "$token,admin,1,system:masters" >"$LAB/tokens.csv"
	{
		kubectl config set-cluster lab --server https://10.77.0.1:6443 --insecure-skip-tls-verify
		kubectl config set-credentials lab --token "$token"
		kubectl config set-context lab --cluster lab --user lab
		kubectl config use-context lab
	} >/dev/null
	start etcd --data-dir /run/etcd --unsafe-no-fsync
	start kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir apiserver --advertise-address 10.77.0.1 \
		--service-cluster-ip-range 10.79.0.0/24 --token-auth-file tokens.csv --authorization-mode RBAC \
		--kubelet-preferred-address-types InternalIP --service-account-issuer https://kubernetes.default.svc.cluster.local \
		--service-account-key-file accounts.key --service-account-signing-key-file accounts.key
	eventually kubectl get --raw /readyz
}

start_control_plane() {
	start_api_server
	start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --root-ca-file apiserver/apiserver.crt \
		--flex-volume-plugin-dir /run/flex
	start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
	# As kubeadm configures it: a pod's old address can be served for 30 seconds.
	cat >"$LAB/Corefile" <<-END
		. {
			bind 10.77.0.1
			kubernetes cluster.local {
				kubeconfig $KUBECONFIG lab
				ttl 30
			}
			cache 30
			loadbalance
		}
	END
	start coredns
}

# create_volumes provides directories that every machine can mount, like network disks. Unlike hostPath, the type local honours fsGroup.
create_volumes() { # count
	local volume
	kubectl create -f - >/dev/null <<-END
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: disk, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
		provisioner: kubernetes.io/no-provisioner
		allowVolumeExpansion: true
	END
	for volume in $(seq -f 'v%g' "$1"); do
		mkdir -p "$LAB/share/volumes/$volume"
		mkdir -m 700 "$LAB/share/volumes/$volume/lost+found"
		cat <<-END
			---
			apiVersion: v1
			kind: PersistentVolume
			metadata: {name: $volume}
			spec: {storageClassName: disk, capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce], local: {path: /share/volumes/$volume},
			  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}}
		END
	done | kubectl create -f - >/dev/null
}

# free_volumes deletes the files of volumes whose claims are gone. No volume is used twice.
free_volumes() {
	local volume
	for volume in $(kubectl get pv -o jsonpath='{.items[?(@.status.phase=="Released")].metadata.name}'); do
		rm -rf "$LAB/share/volumes/${volume:?}"
	done
}

start_cluster() { # machine number…
	local number
	write_image pause:1 "$LAB_ROOT/usr/bin/catatonit" /pause '{"Entrypoint": ["/pause", "-P"], "User": "65535:65535"}'
	cp "$kube_source/node.sh" "$LAB/share"
	start_control_plane
	for number in "$@"; do
		ip route add "10.78.$number.0/24" via "10.77.0.$number"
		lab boot "$number" catatonit -- /share/node.sh "$number"
	done
	ip route add 10.79.0.0/24 via "10.77.0.$1" # its kube-proxy serves the lab's clients
	create_volumes 24
	eventually kubectl wait --for condition=Ready --timeout 1s "${@/#/node/m}"
}

# resolve_service lets the lab's own programs, which do not use CoreDNS, find a Service of the current namespace.
resolve_service() { # service, host name
	echo "$(kubectl get service "$1" -o jsonpath='{.spec.clusterIP}') $2" >"$LAB/hosts"
	[ /etc/hosts -ef "$LAB/hosts" ] || mount --bind "$LAB/hosts" /etc/hosts # only in the lab's mount namespace
}

# define_operator_kinds lets the API server store the Prometheus Operator's objects. The operator itself is not packaged for the lab.
define_operator_kinds() {
	local kind
	for kind in ServiceMonitor PrometheusRule; do
		kubectl apply -f - >/dev/null <<-END
			apiVersion: apiextensions.k8s.io/v1
			kind: CustomResourceDefinition
			metadata: {name: ${kind,,}s.monitoring.coreos.com}
			spec: {group: monitoring.coreos.com, scope: Namespaced, names: {kind: $kind, plural: ${kind,,}s}, versions: [
			  {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}
		END
	done
	kubectl wait --for condition=Established crd --all >/dev/null
}

# start_prometheus configures Prometheus from a ServiceMonitor and a PrometheusRule, as the operator would. It serves at 127.0.0.1:9090.
start_prometheus() { # name of both
	kubectl get prometheusrule "$1" -o jsonpath='{.spec}' >"$LAB/rules.json"
	kubectl get servicemonitor "$1" -o json | jq -f "$kube_source/prometheus.jq" >"$LAB/prometheus.json"
	start prometheus --config.file prometheus.json --web.listen-address 127.0.0.1:9090
}
