#!/usr/bin/env bash
# Builds a release: static binaries with manual pages and completion, container images, bills of materials and checksums.
#
#   deploy/release.sh VERSION [DIR]     for example: deploy/release.sh v0.7.0; DIR is ./dist by default
#
# PLATFORMS lists what is built: linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 by default. What it builds from one commit is the same
# each time, with the same Go and tools. It needs Go and GNU tar, and fetches what makes the bills of materials.
set -euo pipefail

version=${1:-}
if [[ ! $version =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
  echo "usage: deploy/release.sh VERSION [DIR]: a version such as v0.7.0 or v0.7.0-rc.1, not ${version:-nothing}" >&2
  exit 2
fi
mkdir -p "${2:-dist}"
out=$(cd "${2:-dist}" && pwd)
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source .ci/flags.sh # a binary records its flags, so they must not depend on whether the shell has these
if [[ -n $(ls -A "$out") ]]; then
  echo "release: $out is not empty" >&2
  exit 1
fi
if [[ -n $(git status --porcelain) ]]; then
  echo "release: the checkout has changes that no commit has; \`watershed version\` will say so" >&2
fi
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH CGO_ENABLED=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

programs=(watershed watershed-iceberg)
build() { # PROGRAM GOOS GOARCH FILE
  GOOS=$2 GOARCH=$3 go build -C "cmd/$1" -trimpath -buildvcs=true -ldflags "-s -w -X main.release=$version" -o "$4"
}

build watershed "" "" "$work/here"
"$work/here" man "$work/man"
mkdir "$work/completion"
for shell in bash zsh fish powershell; do "$work/here" completion "$shell" >"$work/completion/watershed.$shell"; done

architectures=() # of Linux
for platform in ${PLATFORMS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
  suffix=${version}_${platform/\//_}
  name=watershed_$suffix
  echo "building $name" >&2
  mkdir "$work/$name"
  for program in "${programs[@]}"; do
    build "$program" "${platform%/*}" "${platform#*/}" "$work/$name/$program"
    GOFLAGS=-trimpath go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 \
      bin -json -noserial -version "$version" -output "$out/${program}_$suffix.cdx.json" "$work/$name/$program"
  done
  cp -r LICENSE CHANGELOG.md docs "$work/man" "$work/completion" deploy/node.yaml deploy/mirror.yaml deploy/deployment.yaml "$work/$name"
  if [[ $platform == linux/* ]]; then
    cp deploy/*.service "$work/$name"
    architectures+=("${platform#*/}")
  fi
  tar --create --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=u+rw,go=rX \
    --directory "$work" "$name" | gzip -n >"$out/$name.tar.gz"
done
if ((${#architectures[@]})); then
  for program in "${programs[@]}"; do
    binaries=()
    for arch in "${architectures[@]}"; do binaries+=("$arch=$work/watershed_${version}_linux_$arch/$program"); done
    go run ./deploy/image --program "$program" --version "$version" --out "$out/${program}_${version}_image.tar" "${binaries[@]}"
  done
fi
(cd "$out" && sha256sum -- * >"$work/sums" && mv "$work/sums" SHA256SUMS)
echo "$version is in $out" >&2
