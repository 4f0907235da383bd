#!/usr/bin/env bash
# Installs the nodes of docs/start/production.md, and runs docs/operate/systemd.md under load, from the latest release to the working tree.
# Then it tests what a host can do to the service.
. "$(dirname "$0")/host.sh"
if [ -z "${IN_LAB:-}" ]; then
	preflight losetup
	[ -e /dev/loop-control ] || fail "this machine lacks loop devices, which stand in for data disks: run modprobe loop"
	grep -qw xfs /proc/filesystems || fail "this machine lacks XFS for the data disks: run modprobe xfs"
	prepare_root systemd-jq systemd systemd-sysv dbus sudo curl xfsprogs jq
	build deb
	docs/deploy/package.sh --only archive --out "$LAB/share/archive" "linux/$(go env GOHOSTARCH)" >/dev/null
	run_in_lab 30m docs/operate/systemd.md
fi

declare -A machine=([a]=2 [b]=3 [c]=4 [d]=5)
cluster=(a b c)
backlog=50 # megabytes
docs=$PWD/docs

# The lab itself is the operator's workstation. It shares this directory with the hosts, which saves copying files.
mkdir -p "$LAB/share/home"
cd "$LAB/share/home"
export RUNBOOK_PREVIOUS=/share/old/sqsd.deb RUNBOOK_PACKAGE=/share/old/sqsd.deb

on() { lab on "${machine[$1]}" env -C /share/home bash -euo pipefail -c "$2"; }

follow() { # host, runbook's arguments…
	RUNBOOK_HOST=$1.example.org runbook "${@:2}" lab on "${machine[$1]}" env -C /share/home DEBIAN_FRONTEND=noninteractive </dev/null
}

# follow_guide is follow for the production guide, whose placeholders differ.
follow_guide() ( # host, runbook's arguments…
	unset RUNBOOK_PREVIOUS
	RUNBOOK=$docs/start/production.md RUNBOOK_ZONE=rack-$1 follow "$@"
)

install_node() { follow_guide "$1" "3. Start the nodes"; }

follow_everywhere() { # runbook's arguments…
	local host
	for host in "${cluster[@]}"; do follow "$host" "$@"; done
}

key() { sed -n "s/^$1 *= *//p" credentials; }

client() { # endpoints, load's arguments…
	AWS_ACCESS_KEY_ID=$(key aws_access_key_id) AWS_SECRET_ACCESS_KEY=$(key aws_secret_access_key) load -ca certs/ca.crt -endpoint "$@"
}

# under_load runs a function of this script while clients use the cluster.
under_load() { # [load's flag…] -- function, argument…
	local flags=() endpoints
	while [ "$1" != -- ]; do flags+=("$1") && shift; done
	endpoints=$(printf 'https://%s.example.org:9324,' "${cluster[@]}")
	client "${endpoints%,}" "${flags[@]}" bash -euo pipefail -c "$(declare -p machine cluster docs && declare -f); \"\$@\"" under_load "${@:2}"
}

# expect runs a command on a host, and requires a line of its output to match a regular expression.
expect() { # host, command, pattern
	local output
	if ! output=$(on "$1" "$2" 2>&1) || ! grep -Eq -e "$3" <<<"$output"; then
		printf 'on %s, "%s" should succeed and print "%s", but printed:\n%s\n' "$1" "$2" "$3" "$output" >&2
		return 1
	fi
}

expect_metric() { expect "$1" "curl -sS --cacert certs/ca.crt https://$1.example.org:9324/metrics | grep ^${2%%[ .]*}" "^$2"; }

expect_version() { # old or new
	local version host
	version=$("$LAB/share/$1/usr/bin/sqsd" --version | cut -d ' ' -f 1,2)
	for host in "${cluster[@]}"; do
		expect "$host" "/proc/$(main_pid "$host")/exe --version" "^${version//+/.}"
	done
}

format_of() { "$LAB/share/$1/usr/bin/sqsd" --version | sed -E 's/.*writes data format ([0-9]+).*/\1/'; }

# expect_members waits until the cluster is healthy, and has exactly this many members.
expect_members() { eventually expect a "sqsd status --wait 1s >/dev/null; sqsd members | grep -c example.org:7001" "^$1$"; }

main_pid() { on "$1" 'systemctl show --value -p MainPID sqsd'; }

restart() { on "$1" 'sqsd safe-to-stop --wait 2m; timeout 120 systemctl restart sqsd'; }

boot() {
	lab boot "${machine[$1]}" /sbin/init
	on "$1" "echo 'Defaults env_keep += DEBIAN_FRONTEND' >/etc/sudoers.d/quiet"
	on "$1" "cat /share/hosts - >/etc/hosts <<<'127.0.0.1 m${machine[$1]}'"
	eventually on "$1" 'systemctl is-system-running --wait'
}

# attach_disk gives a host an empty block device, /disk/NAME. In a container, systemd ignores fstab's entries below /dev.
attach_disk() { # host, name
	local device
	truncate --size 4G "$LAB/$2.img"
	device=$(losetup --find --show "$LAB/$2.img")
	# The kernel defers the detachment until the last user has gone, so the device ends with the lab.
	{ sleep infinity <&3 &>/dev/null & } 3<"$device"
	losetup --detach "$device"
	cp -a "$device" "$LAB/m${machine[$1]}/disk/$2"
}

test_install() {
	local host age
	echo "127.0.0.1 localhost" >"$LAB/share/hosts"
	for host in "${!machine[@]}"; do echo "10.77.0.${machine[$host]} $host.example.org"; done >>"$LAB/share/hosts"
	mount --bind "$LAB/share/hosts" /etc/hosts # only in the lab's mount namespace
	for host in "${!machine[@]}"; do boot "$host"; done
	for age in old new; do on a "dpkg-deb --extract /share/$age/sqsd.deb /share/$age"; done
	PATH=$LAB/share/new/usr/bin:$PATH
	env -u RUNBOOK_PREVIOUS RUNBOOK="$docs/start/production.md" RUNBOOK_HOSTS="$(printf '%s.example.org ' "${!machine[@]}")" \
		runbook -block 1 "2. Create the certificates"
	for host in "${cluster[@]}"; do install_node "$host"; done
	follow_guide a "4. Create the first user"
	client https://a.example.org:9324 -fill "$backlog"
	export RUNBOOK_PACKAGE=/share/new/sqsd.deb
}

reload() {
	local pid
	pid=$(main_pid "$1")
	on "$1" 'systemctl reload sqsd; sqsd status --wait 1m >/dev/null'
	[ "$(main_pid "$1")" = "$pid" ] || fail "the reload ended the process"
}

test_upgrade_and_roll_back() {
	under_load -- follow_everywhere -block 1 Upgrade
	expect_version new
	expect_metric a "sqsd_shard_format.* $(format_of old)$"
	under_load -- follow_everywhere "Roll back"
	expect_version old
	under_load -- follow_everywhere -block 1 Upgrade
	under_load -- follow_everywhere -block 2 Upgrade
	expect_version new
	eventually expect_metric a "sqsd_shard_format.* $(format_of new)$"
}

test_cli() {
	follow b -block 1 "Use the CLI"
	runbook -block 2 "Use the CLI" | grep jobs
}

test_reload() {
	reload a
	eventually expect a 'journalctl -u sqsd' 'msg=.*SIGHUP'
}

# start_target serves a target that takes five seconds for a call, and records its headers.
start_target() { # host
	on "$1" 'cat >/disk/target.pl; systemd-run --quiet --unit target perl /disk/target.pl' <<-'END'
		use IO::Socket::INET;
		$| = 1;
		my $port = IO::Socket::INET->new(LocalAddr => "127.0.0.1:8000", Listen => 9, ReuseAddr => 1);
		while (my $call = $port->accept) {
			local $/ = "\r\n\r\n";
			print scalar(<$call>) // next;
			sleep 5;
			print $call "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
			shutdown $call, 1;
			1 while <$call>;
		}
	END
}

test_worker() {
	start_target a
	on a "$(
		cat <<-'END'
			cd /etc/sqsd/workers
			sqsd queue create hook.fifo
			sqsd user add hook
			sqsd user policy hook consumer
			sqsd key create hook | install -m 640 -g sqsd-worker /dev/stdin hook.credentials
			echo 'Authorization: first' | install -m 640 -g sqsd-worker /dev/stdin hook.headers
			install -m 644 /share/home/certs/ca.crt .
			cat >hook.env <<EOF
			QUEUE=hook.fifo
			OPTIONS=--endpoint a.example.org:9324 --ca $PWD/ca.crt --url 127.0.0.1:8000 --success-status 2xx \
				--header 'X-Tenant: a shop' --header-file $PWD/hook.headers --metrics-listen 127.0.0.1:9326
			AWS_SHARED_CREDENTIALS_FILE=$PWD/hook.credentials
			AWS_PROFILE=hook
			EOF
			printf '[Service]\nTimeoutStopSec=1\n' | systemctl edit --stdin sqsd-worker@hook
			systemctl enable --now sqsd-worker@hook
			echo 'Authorization: second' >hook.headers
			systemctl reload sqsd-worker@hook
		END
	)"
	eventually expect a 'journalctl -u sqsd-worker@hook' 'reloaded the headers'
	eventually expect a 'curl -fsS 127.0.0.1:9326/health/ready' ready
	on a 'sqsd queue send hook.fifo hello --group g --deduplication-id 1'
	eventually expect a 'journalctl -u target' 'Authorization: second'
	on a 'systemctl stop sqsd-worker@hook' # during the call, which outlasts TimeoutStopSec
	expect a 'systemctl show --value -p Result sqsd-worker@hook' '^success$'
	expect a 'journalctl -u target' 'X-Tenant: a shop'
	expect a 'sqsd queue show hook.fifo -o json' '"ApproximateNumberOfMessagesNotVisible": "0"'
	on a 'systemctl disable sqsd-worker@hook; systemctl stop target'
}

test_scale() {
	under_load -- install_node d
	expect_members 4
	under_load -- follow d Scale
	expect_members 3
}

# The first disk replaces a directory, and the second one a disk.
test_replace_a_disk() {
	local disk
	for disk in first second; do
		attach_disk c "$disk"
		on c 'sqsd safe-to-stop --wait 2m'
		RUNBOOK_DEVICE=/disk/$disk under_load -- follow c "Replace a disk"
		expect c 'stat -c %d /var/lib/sqsd/sqsd.json' "^$(on c "stat -c %r /disk/$disk")$"
		expect_members 3
	done
}

test_resize_a_disk() {
	truncate --size 20G "$LAB/second.img"
	losetup --set-capacity "$LAB/m${machine[c]}/disk/second"
	under_load -- follow c "Resize a disk"
	eventually expect_metric c 'sqsd_disk_free_bytes [0-9.]+e\+10'
}

test_another_data_directory() {
	on b 'sqsd safe-to-stop --wait 2m; systemctl stop sqsd; mv /var/lib/sqsd /disk/data'
	on b 'sed -i "s|^data-dir.*|data-dir /disk/data|" /etc/sqsd/sqsd.conf; timeout 120 systemctl start sqsd'
	expect_members 3
}

test_port_443() {
	on b 'sed -i /^listen/s/:9324/:443/ /etc/sqsd/sqsd.conf'
	restart b
	on b 'curl -fsS --cacert certs/ca.crt https://b.example.org/health/ready; sed -i /^listen/s/:443/:9324/ /etc/sqsd/sqsd.conf'
	restart b
}

test_memory_limit() {
	on a 'systemctl set-property sqsd MemoryMax=512M'
	under_load -- restart a
	expect_metric a 'sqsd_flow_budget_bytes 1.34217728e\+08' # a quarter
}

crash() {
	on "$1" 'sqsd safe-to-stop --wait 2m; systemctl kill --kill-whom main --signal KILL sqsd'
	eventually expect "$1" 'systemctl show --value -p NRestarts sqsd' '^1$'
	expect_members 3
}

cut_power() {
	on "$1" 'sqsd safe-to-stop --wait 2m'
	lab halt "${machine[$1]}"
	boot "$1"
	expect_members 3
}

# These failures need an election.
test_crash() { under_load -max-outage 4s -- crash a; }
test_power_cut() { under_load -max-outage 4s -- cut_power c; }

has_full_socket() { on "$1" 'ss -xm' | sed -En 's/.*,t([0-9]+),tb([0-9]+),.*/\1 \2/p' | awk '$1 >= $2 { full = 1 } END { exit !full }'; }

stall_journald() {
	on a 'systemctl kill --signal STOP systemd-journald'
	on a '(head -c 32M /dev/zero | tr "\0" x >/disk/noise) &>/dev/null &'
	eventually has_full_socket a
	restart b # the shards of a log the elections
	on a 'timeout 60 sqsd queue create stalled; sqsd status --wait 1m >/dev/null; systemctl kill --signal CONT systemd-journald'
	eventually expect a 'journalctl -u sqsd --all | grep -o "action=CreateQueue.*"' queue=stalled
}

# The socket to journald holds 16 MB, more than the node logs in minutes. So a process that shares the socket fills it.
test_stalled_journald() {
	on a 'echo log-level debug >>/etc/sqsd/sqsd.conf; mkfifo -m 644 /disk/noise; systemctl edit --stdin sqsd' <<-'END'
		[Service]
		ExecStart=
		ExecStart=/bin/sh -c 'cat /disk/noise & exec /usr/bin/sqsd --config /etc/sqsd/sqsd.conf'
	END
	restart a
	under_load -- stall_journald
}

# Host b has its data in another directory by now, so the units have to find it.
test_back_up() {
	mkdir "$LAB/share/backups"
	on b 'mkdir -p /var/lib/sqsd-backups; mount --bind /share/backups /var/lib/sqsd-backups'
	under_load -- follow_guide b "6. Schedule backups"
	expect b 'systemctl list-timers' sqsd-backup-incremental.timer
	on b 'systemctl start sqsd-backup; sqsd check /var/lib/sqsd-backups/*.jsonl.gz'
}

test_restore() {
	local host points=("$LAB"/share/backups/*.point)
	for host in "${cluster[@]}"; do
		lab halt "${machine[$host]}"
		rm -rf "$LAB/m${machine[$host]}"
	done
	for host in "${cluster[@]}"; do boot "$host"; done
	for host in "${cluster[@]}"; do install_node "$host"; done
	on a 'mkdir /var/lib/sqsd-backups; mount --bind /share/backups /var/lib/sqsd-backups'
	RUNBOOK_POINT=${points[0]##*/} follow a Restore
	client https://c.example.org:9324 -drain "$backlog" # with the first cluster's access key
}

reimage() {
	lab halt "${machine[$1]}"
	rm -rf "$LAB/m${machine[$1]}"
	boot "$1"
}

# follow_page runs a section of another page on host d, with the paths that a sed script gives it.
follow_page() { # page, heading, sed script
	sed "$3" "$docs/$1" >"$LAB/page.md"
	env -u RUNBOOK_PACKAGE -u RUNBOOK_PREVIOUS RUNBOOK="$LAB/page.md" runbook "$2" lab on "${machine[d]}" env -C /share/archive </dev/null
}

test_archive() {
	reimage d
	follow_page start/install.md Archives "s/sqsd-VERSION-linux-amd64/$(basename "$LAB"/share/archive/*.tar.gz .tar.gz)/"
	on d 'sqsd status --wait 1m'
}

test_single_node_with_a_worker() {
	reimage d
	follow_page start/install.md "deb and rpm" 's|\./sqsd_VERSION_amd64.deb|/share/new/sqsd.deb|; /# Fedora/d'
	start_target d
	on d 'sqsd queue create jobs; sqsd queue send jobs hello'
	follow_page reference/worker.md "Running as a service" ''
	eventually expect d 'journalctl -u target' 'POST /jobs'
	on d 'apt-get remove -y sqsd; ! systemctl is-active sqsd && test -e /var/lib/sqsd/sqsd.json'
}

for name in install upgrade_and_roll_back cli reload worker scale replace_a_disk resize_a_disk \
	another_data_directory port_443 memory_limit crash power_cut stalled_journald back_up restore archive single_node_with_a_worker; do
	step "${name//_/ }"
	"test_$name"
done
