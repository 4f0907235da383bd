#!/usr/bin/env bash
# Tests the release that package.sh has built from this tree, outside the checkout and on loopback only. It needs Linux, Go, Python, npm,
# curl, jq, unzip and dpkg-deb, and either crane and helm, or micromamba to install them.
#
#   verify.sh [DIR]    # the default is out/release
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
release=$(cd "${1:-$root/out/release}" && pwd)
arch=$(go env GOHOSTARCH)
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill || true; wait; rm -rf "$work"' EXIT
cd "$work"
unset "${!SQSD_@}"
loopback=(--listen 127.0.0.1:0 --admin-listen 127.0.0.1:0)

step() { echo "verify.sh: [${SECONDS}s] $*"; }

fail() {
	echo "verify.sh: $*" >&2
	exit 1
}

# start runs a server in the background, and sets $announced to the first match of a pattern in its output.
start() { # pattern, command…
	local log deadline=$((SECONDS + 120))
	log=$(mktemp -p "$work")
	"${@:2}" >"$log" 2>&1 &
	until announced=$(grep -m 1 -oP "$1" "$log"); do
		if ! kill -0 $! 2>/dev/null || ((SECONDS > deadline)); then fail "${*:2} did not start: $(cat "$log")"; fi
		sleep 0.2
	done
}

call() { # action, request
	curl --silent --show-error --fail --max-time 60 --noproxy '*' "$announced" --data "$2" \
		--header "X-Amz-Target: AmazonSQS.$1" --header 'Content-Type: application/x-amz-json-1.0'
}

# round_trip starts a durable server, sends and receives a message, and expects a clean shutdown.
round_trip() { # command…
	local queue body
	start '^sqsd .* \Khttp://127\.0\.0\.1:\d+$' "$@" "${loopback[@]}" --data-dir "$(mktemp -d -p "$work")"
	queue=$(call CreateQueue '{"QueueName": "release"}')
	call SendMessage "$(jq '.MessageBody = "hello"' <<<"$queue")" >/dev/null
	body=$(call ReceiveMessage "$(jq '.WaitTimeSeconds = 20' <<<"$queue")" | jq -r '.Messages[0].Body')
	[ "$body" = hello ] || fail "$* delivered $body instead of hello"
	kill $!
	wait $! || fail "$* exited with $?"
}

if ! command -v crane >/dev/null || ! command -v helm >/dev/null; then
	micromamba create -y -q -p "$work/tools" -c conda-forge crane kubernetes-helm >/dev/null || fail "install crane and helm"
	PATH=$PATH:$work/tools/bin
fi

step "checksums and archives"
(cd "$release" && sha256sum --check --quiet SHA256SUMS)
mkdir archives
for archive in "$release"/*.tar.gz; do tar -C archives -xzf "$archive"; done
binary=$(echo archives/*-linux-"$arch"/sqsd)
version=$("$binary" --version | sed -E 's/^sqsd ([^ ,]+).*/\1/')
platforms=$(cd archives && for name in *; do echo "${name#"sqsd-$version-"}"; done)
archived=archives/sqsd-$version
for platform in $platforms; do
	[[ $platform == windows-* ]] || continue
	unzip -q "$release/sqsd-$version-$platform.zip" -d zip
	diff -r "$archived-$platform" "zip/sqsd-$version-$platform"
done

step "the image, through a registry"
start 'serving on port \K\d+' crane registry serve --address 127.0.0.1:0
repository=127.0.0.1:$announced/test/sqsd
image=$repository:${version/+/_}
"$root/docs/deploy/push.sh" "$release" "$repository" --plain-http
crane validate --remote "$image"
for platform in $platforms; do
	[[ $platform == linux-* ]] || continue
	mkdir "image-$platform"
	crane export --platform "${platform/-//}" "$image" - | tar -C "image-$platform" -x
	cmp "$archived-$platform/sqsd" "image-$platform/sqsd"
done
crane config --platform "linux/$arch" "$image" |
	jq -r --arg root "image-linux-$arch" '.config | .Env[], $root + .Entrypoint[0], .Cmd[]' >arguments
mapfile -t arguments <arguments
round_trip env -i SQSD_OPEN_ACCESS=true "${arguments[@]}"

step "the chart, through a registry"
helm pull "oci://$repository/charts/sqsd" --version "$version" --plain-http
helm template sqsd "sqsd-$version.tgz" --kube-version 1.31.0 --set openAccess=true,insecurePeers=true >rendered.yaml
grep -qF "image: \"$image\"" rendered.yaml || fail "the chart does not install $image"

step "the deb"
dpkg-deb --extract "$release"/sqsd_*_"$arch".deb deb
cmp "$binary" deb/usr/bin/sqsd
round_trip deb/usr/bin/sqsd --config deb/etc/sqsd/sqsd.conf

step "the wheel"
python3 -m venv --without-pip venv
python3 -m pip --python venv/bin/python install --quiet --no-index --pre --find-links "$release" sqsd
cmp "$binary" venv/bin/sqsd
round_trip venv/bin/sqsd

step "the npm packages"
mkdir npm npm-single
npm=(npm --offline --ignore-scripts --no-audit --no-fund --loglevel=error --cache "$work/npm-cache")
"${npm[@]}" install --prefix npm-single "$release/sqsd-npm-$version-linux-$arch.tgz"
cmp "$binary" npm-single/node_modules/sqsd/bin/sqsd
test -s npm-single/node_modules/sqsd/THIRD_PARTY_LICENSES
round_trip npm-single/node_modules/.bin/sqsd
# As in a team: a Mac writes the lock file, and CI installs from it.
"${npm[@]}" install --prefix npm --package-lock-only --os darwin --cpu arm64 "$release/sqsd-universal-npm-$version.tgz"
"${npm[@]}" ci --prefix npm
for platform in $platforms; do
	name=${platform/windows/win32}
	installed=(npm/node_modules/sqsd/bin/"${name/amd64/x64}"/sqsd*)
	cmp "$archived-$platform/${installed[0]##*/}" "${installed[0]}"
done
round_trip npm/node_modules/.bin/sqsd

step "a second build, in another directory and with an empty build cache"
mkdir "second source"
tar -C "$root" --exclude ./out --exclude ./bin --exclude ./sqsd-data -c . | tar -C "second source" --no-same-owner -x
GOCACHE=$work/go-cache "second source/docs/deploy/package.sh" --only archive --out second "linux/$arch" >/dev/null
tar -C second -xzf second/*.tar.gz
cmp "$binary" second/*/sqsd || fail "the binaries differ: was $release built from this tree, with this version of Go?"
step passed
