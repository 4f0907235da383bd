#!/usr/bin/env bash
# Builds the release artifacts in out/release: archives, deb and rpm packages, the Helm chart, an SBOM and checksums.
set -euo pipefail
cd "$(dirname "$0")/../.."

out=out/release
rm -rf $out
mkdir -p $out
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export CGO_ENABLED=0

tool() { # runs a Go tool for the host platform
	(unset GOOS GOARCH; go run "$@")
}

build() { go build -trimpath -buildvcs=true -o "$1/" ./cmd/sqsd; }

# The binary names its own version, so the artifacts of a development build carry its commit.
build "$work"
VERSION=$("$work/sqsd" --version | sed -E 's/^sqsd ([^ ,]+).*/\1/')
export VERSION
"$work/sqsd" completion bash >"$work/completion"
for platform in linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64; do
	os=${platform%/*} arch=${platform#*/}
	name=sqsd-$VERSION-$os-$arch
	mkdir "$work/$name"
	GOOS=$os GOARCH=$arch build "$work/$name"
	cp LICENSE README.md CHANGELOG.md "$work/$name"
	[ "$os" = windows ] || cp docs/deploy/sqsd.service docs/deploy/sqsd.conf "$work/$name"
	tar -C "$work" --owner=0 --group=0 -czf "$out/$name.tar.gz" "$name"
	[ "$os" = linux ] || continue
	for kind in deb rpm; do
		ARCH=$arch PROGRAM=$work/$name/sqsd COMPLETION=$work/completion \
			tool github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 package -f docs/deploy/nfpm.yaml -p $kind -t $out
	done
done
cp -r docs/deploy/chart "$work"
sed -E "s/^(version|appVersion): .*/\1: $VERSION/" docs/deploy/chart/Chart.yaml >"$work/chart/Chart.yaml"
tar -C "$work" --transform "s/^chart/sqsd/" --owner=0 --group=0 -czf "$out/sqsd-chart-$VERSION.tgz" chart
tool github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 app -json -licenses -main cmd/sqsd -output "$out/sqsd-$VERSION.cdx.json" .
(cd $out && sha256sum -- * >SHA256SUMS)
ls -l $out
