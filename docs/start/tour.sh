#!/usr/bin/env bash
# Follows a new user's path: builds sqsd, runs the example of docs/use/clients.md for each installed language, starts three nodes and
# kills one. Needs Go and curl. Stops at the first step that contradicts the documentation. Leaves only Go and package manager caches.
set -euo pipefail
cd "$(dirname "$0")/../.."
repository=$PWD
dir=$(mktemp -d)
log=$dir/log

step() {
	now=$*
	printf '%4ss  %s\n' "$SECONDS" "$now"
}

cleanup() {
	local code=$?
	set +e
	if [ $code != 0 ]; then
		tail -n 40 "$log"
		echo "Failed step: $now"
	fi
	step "clean up"
	{ kill -9 $(jobs -p); wait; } 2>/dev/null
	rm -rf "$dir"
	step "done"
}
trap cleanup EXIT

# serve starts node $1 on ports that end in its ID. Further arguments are passed to sqsd.
serve() {
	local node=$1
	shift
	"$dir/sqsd" --listen "127.0.0.1:1932$node" --admin-listen "127.0.0.1:1942$node" --data-dir "$dir/node$node" "$@" >>"$log" 2>&1 &
}

sqsd() { "$dir/sqsd" "$@" >>"$log"; }

# block prints the $1-th fenced code block of its input.
block() { awk -v n="$1" '/^```/ { i++; next } i == 2 * n - 1'; }

page=$(sed 's/127\.0\.0\.1:9324/127.0.0.1:19320/g' docs/use/clients.md)

# example runs section $1 of the page in a new directory. Command $2 detects the language, and command $3 prepares the directory.
example() {
	if ! eval "$2" >/dev/null 2>&1; then
		step "skip $1: not installed"
		return
	fi
	step "send a message from $1"
	local text program
	text=$(awk -v title="## $1" '/^## / { on = $0 == title } on' <<<"$page")
	program=$(sed -n 's/^Run `.* and save `\(.*\)`:$/\1/p' <<<"$text")
	mkdir "$dir/$1"
	cd "$dir/$1"
	block 1 <<<"$text" >"$program"
	{
		echo "$3"
		sed -n 's/^Run `\([^`]*\)`.* and save .*/\1/p' <<<"$text" # installs packages
		block 1 <<<"$page"                                        # sets the endpoint
		block 2 <<<"$text"
	} >steps
	bash -e steps 2>&1 | tee -a "$log" | grep 'done: ' >/dev/null
	cd "$repository"
}

step "build"
go build -o "$dir/sqsd" ./cmd/sqsd

step "start a single-node server"
serve 0
sqsd status --admin http://127.0.0.1:19420 --wait 30s

example Go 'go version' 'go mod init jobs'
example Python 'python3 -c "import ensurepip"' 'python3 -m venv . && . bin/activate'
example JavaScript 'npm --version' ''
example Java 'mvn --version' "cp '$repository/cmd/sqsd/interop/java/pom.xml' ."

step "start three nodes"
for node in 1 2 3; do serve $node --id $node --peers 1=127.0.0.1:19521,2=127.0.0.1:19522,3=127.0.0.1:19523; done
sqsd status --admin http://127.0.0.1:19421 --wait 30s
export AWS_ENDPOINT_URL_SQS=http://127.0.0.1:19321
for i in {1..20}; do sqsd queue create "jobs-$i"; done
for i in {1..20}; do sqsd queue send "jobs-$i" before; done

step "kill one node and keep sending"
{ kill -9 $! && wait $!; } 2>/dev/null || true
for i in {1..20}; do sqsd queue send "jobs-$i" after; done
"$dir/sqsd" queue list | awk '{ sum += $2 } END { exit sum < 40 }'

step "check that the console shows the node as unreachable"
deadline=$((SECONDS + 10))
until [[ $(curl -fsS http://127.0.0.1:19421/console/cluster) == *"no, for"* ]]; do [ $SECONDS -lt $deadline ]; done
