#!/usr/bin/env bash
# Builds the release artifacts and their checksums.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

all_kinds=archive,deb,rpm,wheel,npm,image,chart,sbom
all_platforms="linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64"

usage() { # problem
	cat >&2 <<-EOF
		package.sh: $1
		usage: package.sh [--only KIND,...] [--out DIR] [PLATFORM...]
		  kinds:     $all_kinds
		  platforms: $all_platforms
	EOF
	exit 2
}

kinds=$all_kinds platforms='' out=''
while [ $# -gt 0 ]; do
	case $1 in
	--only | --out)
		[ -n "${2:-}" ] || usage "$1 needs a value"
		if [ "$1" = --only ]; then kinds=$2; else out=$2; fi
		shift
		;;
	*)
		[[ " $all_platforms " == *" $1 "* ]] || usage "unknown platform or option $1"
		platforms+=" $1"
		;;
	esac
	shift
done
for kind in ${kinds//,/ }; do
	[[ ,$all_kinds, == *,$kind,* ]] || usage "unknown kind $kind"
done
if [ -z "$out" ]; then
	out=$root/out/release
	rm -rf "$out"
fi
mkdir -p "$out"
[ -z "$(ls -A "$out")" ] || usage "$out is not empty"
out=$(cd "$out" && pwd)

cd "$root"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0

wanted() { [[ ,$kinds, == *,$1,* ]]; }

step() { echo "package.sh: [${SECONDS}s] $*" >&2; }

# Without DWARF (-w), a download has half the size. Stack traces and profiles do not need it.
build() { # directory
	step "compiling sqsd for $(go env GOOS)/$(go env GOARCH), which takes minutes without a build cache"
	GOFLAGS="-trimpath -buildvcs=true -ldflags=-w $(go env GOFLAGS)" go build -o "$1/" ./cmd/sqsd
}

# These functions package $binary, which is built for $os and $arch, and $licenses, which is in the same directory.

package_archive() {
	step "packaging the archive"
	local dir=${binary%/*}
	cp -RL LICENSE README.md CHANGELOG.md docs "$dir"
	[ "$os" = windows ] || cp docs/deploy/sqsd*.{service,timer} docs/deploy/sqsd.conf "$dir"
	tar -C "$work" --owner=0 --group=0 -czf "$out/${dir##*/}.tar.gz" "${dir##*/}"
	if [ "$os" = windows ]; then (cd "$work" && zip -qrX "$out/${dir##*/}.zip" "${dir##*/}"); fi
}

# stage_image provides the files that the Dockerfile copies from its first stage.
stage_image() {
	mkdir -p "$work/image/$arch/data"
	cp "$binary" "$licenses" LICENSE "$work/image/$arch"
}

package_linux() { # deb or rpm
	step "packaging the $1"
	ARCH=$arch PROGRAM=$binary LICENSES=$licenses COMPLETION=$work/completion \
		go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 package -f docs/deploy/nfpm.yaml -p "$1" -t "$out"
}

package_wheel() {
	step "packaging the wheel"
	SQSD_WHEEL_BINARY=$binary SQSD_WHEEL_VERSION=$VERSION SQSD_WHEEL_PLATFORM=$os/$arch PYTHONDONTWRITEBYTECODE=1 \
		python3 -m pip wheel --quiet --no-deps --wheel-dir "$out" ./cmd/sqsd/packages/python
}

# package_npm builds the package for one platform, and adds its binary to the package for all platforms.
package_npm() (
	step "packaging for npm"
	cp -r "$work/npm" "$work/npm-$os-$arch"
	cd "$work/npm-$os-$arch"
	npm_os=${os/windows/win32} cpu=${arch/amd64/x64}
	mkdir -p bin "$work/npm-all/bin/$npm_os-$cpu"
	cp "$binary" "$licenses" "$work/npm-all/bin/$npm_os-$cpu"
	cp "$binary" bin
	cp "$licenses" .
	npm pkg set "bin.sqsd=bin/${binary##*/}" "os[0]=$npm_os" "cpu[0]=$cpu"
	mv "$(npm pack --loglevel=error)" "$out/sqsd-npm-$VERSION-$os-$arch.tgz"
)

# compile_npm prepares what the npm packages of all platforms share. "make packages" checks the types, so this needs only the compiler.
compile_npm() (
	step "compiling the npm package"
	mkdir "$work/npm"
	cp -r LICENSE cmd/sqsd/packages/npm/{package.json,tsconfig.json,src} "$work/npm"
	cd "$work/npm"
	npm exec --yes --package "typescript@$(node -p 'require("./package.json").devDependencies.typescript')" -- tsc --noCheck --types ''
	npm pkg delete devDependencies
	npm pkg set "version=$VERSION" bin.sqsd=dist/cli.js
	cp -r "$work/npm" "$work/npm-all"
)

if wanted archive && [[ ${platforms:-$all_platforms} == *windows* ]] && ! command -v zip >/dev/null; then
	echo "package.sh: the archives for Windows need the program zip" >&2
	exit 2
fi

# The binary names its own version, so the artifacts of a development build carry its commit.
host=$(go env GOHOSTOS)/$(go env GOHOSTARCH)
build "$work"
VERSION=$("$work/sqsd" --version | sed -E 's/^sqsd ([^ ,]+).*/\1/')
export VERSION
"$work/sqsd" completion bash >"$work/completion"
if wanted npm; then compile_npm; fi

for platform in ${platforms:-$all_platforms}; do
	os=${platform%/*} arch=${platform#*/}
	binary=$work/sqsd-$VERSION-$os-$arch/sqsd$(GOOS=$os go env GOEXE)
	mkdir "${binary%/*}"
	if [ "$platform" = "$host" ]; then cp "$work/sqsd" "$binary"; else GOOS=$os GOARCH=$arch build "${binary%/*}"; fi
	licenses=${binary%/*}/THIRD_PARTY_LICENSES
	step "collecting the licenses for $platform"
	go run ./cmd/internal/licenses "$binary" >"$licenses"
	for kind in ${kinds//,/ }; do
		case $kind in
		archive | wheel | npm) "package_$kind" ;;
		deb | rpm) if [ "$os" = linux ]; then package_linux "$kind"; fi ;;
		image) if [ "$os" = linux ]; then stage_image; fi ;;
		esac
	done
done

if wanted npm; then
	step "packaging all platforms for npm"
	(cd "$work/npm-all" && mv "$(npm pack --loglevel=error)" "$out/sqsd-universal-npm-$VERSION.tgz")
fi
if [ -d "$work/image" ]; then
	step "packaging the image"
	go run ./cmd/internal/image Dockerfile "${VERSION/+/_}" "$work/image" >"$out/sqsd-image-$VERSION.tar"
fi
if wanted chart; then
	step "packaging the chart"
	cp -RL docs/deploy/chart "$work"
	sed -E "s/^(version|appVersion): .*/\1: $VERSION/" docs/deploy/chart/Chart.yaml >"$work/chart/Chart.yaml"
	tar -C "$work" --transform "s/^chart/sqsd/" --owner=0 --group=0 -czf "$out/sqsd-chart-$VERSION.tgz" chart
fi
if wanted sbom; then
	step "writing the SBOM"
	go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 \
		app -json -licenses -main cmd/sqsd -output "$out/sqsd-$VERSION.cdx.json" .
fi

cd "$out"
[ -n "$(ls)" ] || usage "deb, rpm and image exist only for Linux"
if command -v sha256sum >/dev/null; then sha256sum -- * >SHA256SUMS; else shasum -a 256 -- * >SHA256SUMS; fi
ls -l "$out"
