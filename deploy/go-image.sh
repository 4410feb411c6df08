#!/usr/bin/env bash
# Makes an image for the build stage of the Dockerfile from the local Go installation, on a Linux host that reaches no registry:
#
#   deploy/go-image.sh local-go
#   docker build -f deploy/Dockerfile --build-arg GO_IMAGE=local-go -t nekton .
#
# The image has the toolchain, the modules that the command needs, and their part of the build cache. A build with it needs no network.
set -euo pipefail
cd "$(dirname "$0")/.."
tag=${1:?usage: deploy/go-image.sh TAG}
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
mkdir -p "$root/tmp" "$root/go/cache" "$root/go/mod"
export CGO_ENABLED=0

# Compile on the host, then copy the compiled packages and the cache entries that refer to them. If any is missing, the build is slower.
go list -trimpath -export -deps -f '{{.Export}}' ./cmd/nekton | sed -n 's|.*/\(.*\)-d$|\1|p' >"$root/tmp/outputs"
(
	cd "$(go env GOCACHE)"
	{ sed 's|^\(..\).*|\1/&-d|' "$root/tmp/outputs" && grep -rlF --include='*-a' -f "$root/tmp/outputs" .; } |
		xargs cp --parents -t "$root/go/cache"
) || echo "the build cache is not copied" >&2

# Fill an empty module cache from that of the host.
GOPROXY=file://$(go env GOMODCACHE)/cache/download GOMODCACHE=$root/go/mod go list -modcacherw -deps ./cmd/nekton >/dev/null

tar -c -C "$root" tmp go -C "$(go env GOROOT)" --dereference --exclude=testdata --exclude='*_test.go' --exclude=src/cmd \
	--transform='s,^\(bin\|pkg\|src\|VERSION\|go\.env\),go/root/&,' bin pkg src VERSION go.env |
	docker import --change "LABEL nekton.go-image=$tag" \
		--change 'ENV PATH=/go/root/bin GOROOT=/go/root GOCACHE=/go/cache GOMODCACHE=/go/mod GOPROXY=off GOFLAGS=-buildvcs=false' - "$tag"
