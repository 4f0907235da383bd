# shellcheck shell=bash
# What a test does on the host before it enters the lab. README.md shows how the functions fit together.
set -euo pipefail

lab_source=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
test_script=$(realpath "$0")
cache=$(realpath -m "${SQSD_LAB_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/sqsd-lab}")
cd "$lab_source/../.."

step() { echo "== [${SECONDS}s] $*"; }

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# eventually retries a command for up to two minutes, and shows its output only if it never succeeds.
eventually() { # command…
	local deadline=$((SECONDS + 120))
	while ((SECONDS < deadline)); do
		if "$@" &>/dev/null; then return; fi
		sleep 0.5
	done
	"$@" || fail "still failing after two minutes: $*"
}

# preflight lists everything that this machine lacks. If nothing is missing, it creates the test's work directory.
preflight() { # additional program…
	local program lacks=()
	[ "$(uname -s)" = Linux ] || lacks+=("Linux: this is $(uname -s)")
	[ "$(id -u)" = 0 ] || lacks+=("root: the lab creates namespaces, mounts and cgroups")
	[ -d /sys/fs/cgroup/memory ] || lacks+=("cgroup v1: boot a virtual machine with systemd.unified_cgroup_hierarchy=0")
	for program in go git debootstrap ip sysctl unshare nsenter setsid timeout "$@"; do
		command -v "$program" >/dev/null || lacks+=("the program $program")
	done
	if [ "$(id -u)" = 0 ]; then
		mkdir -p "$cache"
		if ! unshare --mount --net --pid --cgroup --fork true 2>/dev/null; then
			lacks+=("the right to create namespaces (CAP_SYS_ADMIN)")
		elif ! can_mount_overlay; then
			lacks+=("overlayfs on $cache: load the module, or set SQSD_LAB_CACHE to a directory on ext4 or XFS")
		fi
	fi
	if ((${#lacks[@]} > 0)); then
		echo "${test_script##*/} cannot run on this machine, which lacks:" >&2
		printf '  - %s\n' "${lacks[@]}" >&2
		exit 2
	fi
	create_work_directory
}

# create_work_directory sets $LAB to a directory that is removed when the test ends.
create_work_directory() {
	mkdir -p "$cache"
	LAB=$(mktemp -d "$cache/run.XXXXXX")
	export LAB
	trap leave_lab EXIT
	chmod 755 "$LAB"
	mkdir "$LAB"/{bin,share}
}

can_mount_overlay() (
	trial=$(mktemp -d "$cache/trial.XXXXXX")
	trap 'rm -rf "$trial"' EXIT
	cd "$trial"
	mkdir lower upper work merged
	unshare --mount mount -t overlay trial -o lowerdir=lower,upperdir=upper,workdir=work merged 2>/dev/null
)

# cached runs a command with a directory to fill, unless an earlier run has completed it.
cached() { # directory, command…
	local directory=$1
	shift
	[ ! -e "$directory" ] || return 0
	step "preparing $directory"
	"$@" "$LAB/partial"
	mv -T "$LAB/partial" "$directory"
}

# prepare_root provides the machines' root file system: Debian 13 with these packages. A changed list needs a new name.
prepare_root() { # name, package…
	local directory=$cache/root-$1
	shift
	cached "$directory" bootstrap_debian "$(IFS=, && echo "catatonit,iproute2,procps,$*")"
	ln -s "$(realpath "$directory")" "$LAB/root"
}

bootstrap_debian() { # packages, directory
	# In its own mount namespace, a failed debootstrap cannot leave /proc mounted in the directory.
	unshare --mount debootstrap --variant=minbase --include="$1" trixie "$2" >"$LAB/debootstrap.log" || fail "$(tail "$LAB/debootstrap.log")"
	# The machines cannot download anything, and apt would parse the package lists at each call.
	rm -f "$2"/var/cache/apt/archives/*.deb "$2"/var/lib/apt/lists/*_*
}

# prepare_tools provides programs from conda-forge, for the lab and its machines. A changed list needs a new name.
prepare_tools() { # name, package…
	local directory=$cache/$1
	shift
	cached "$directory" micromamba create --quiet --yes --channel conda-forge "$@" --prefix
	ln -s "$(realpath "$directory")" "$LAB/tools"
}

prepare_kubernetes() {
	prepare_tools kubernetes-1.34 kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm etcd coredns prometheus jq
}

# build puts artifacts of the latest release into $LAB/share/old, and those of the working tree into $LAB/share/new.
build() { # kind…: binary, chart or deb
	local kind version source
	read -r version source < <(go run ./jepsen/harness/previous)
	mkdir "$LAB"/share/{old,new}
	for kind in "$@"; do
		cached "$cache/$version-$kind" "build_$kind" "$source"
		cp -R "$cache/$version-$kind/." "$LAB/share/old"
		step "building the working tree's $kind"
		"build_$kind" "$PWD" "$LAB/share/new"
	done
}

build_binary() { # source, directory
	CGO_ENABLED=0 go build -C "$1" -trimpath -buildvcs=false -o "$2/" ./cmd/sqsd
}

build_chart() { # source, directory
	mkdir -p "$2"
	cp -RL "$1/docs/deploy/chart" "$2"
}

build_deb() { # source, directory
	mkdir -p "$2"
	bash "$1/docs/deploy/package.sh" --only deb --out "$LAB/packages" "linux/$(go env GOHOSTARCH)" >/dev/null
	mv "$LAB"/packages/*.deb "$2/sqsd.deb"
	rm -r "$LAB/packages"
}

# run_in_lab starts the lab and runs the test again inside it. Unless STEPS selects a part, it must run every block of the page.
run_in_lab() { # timeout, page, NAME=VALUE…
	local limit=$1 page=$PWD/$2
	shift 2
	go build -o "$LAB/bin/" ./jepsen/lab/load ./jepsen/lab/runbook
	"$lab_source/lab" up
	"$lab_source/lab" run RUNBOOK="$page" "$@" timeout --foreground "$limit" "$test_script"
	[ -n "${STEPS:-}" ] || RUNBOOK=$page "$LAB/bin/runbook" -check
	step passed
	exit
}

leave_lab() {
	local status=$?
	if [ "$status" != 0 ] && [ -n "${KEEP:-}" ]; then
		echo "The lab is still up. Enter it with: LAB=$LAB $lab_source/lab run bash" >&2
		echo "Remove it with: LAB=$LAB $lab_source/lab down" >&2
	else
		"$lab_source/lab" down
	fi
}
