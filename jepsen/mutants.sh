#!/usr/bin/env bash
# Runs seeded bugs (mutants.md): each one's test must be green with the bug off and red with it on. Exit status 1 if any is not.
#
#   mutants.sh                            all of them
#   mutants.sh NAME|NUMBER...             these
#   mutants.sh --changed BASE [SECONDS]   those of the packages that differ from a commit, which also draws their order;
#                                         with SECONDS, none starts after that time, and none that needs a broker or more programs
#   mutants.sh --list                     none: prints them with their tests
#   mutants.sh --part 1/3                 the first of three parts; a package is in one part, so it is compiled once
#   mutants.sh --overlay DIR              none: writes DIR/overlay.json, for go build -tags mutant -overlay
#
# A run of all, or of a part, skips those that were seen for this commit; see .ci/passed.sh.
set -uo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
root=$PWD

if [ "${1:-}" = --overlay ]; then exec go run ./jepsen/internal/seeded/overlay "${2:-}" >/dev/null; fi
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
base= seconds=
if [ "${1:-}" = --changed ]; then
  base=$(git rev-parse --verify --quiet "${2:-}^{commit}") && [[ ${3:-} =~ ^[0-9]*$ ]] || { echo "--changed takes a commit, and may take seconds"; exit 1; }
  seconds=${3:-}
  git diff --name-only --no-renames "$base" | go run ./jepsen/internal/seeded/overlay "$bin/overlay" "$base" >"$bin/bugs" || exit 1
  [ -s "$bin/bugs" ] || { echo "no package with seeded bugs has changed"; exit; }
  set --
else
  go run ./jepsen/internal/seeded/overlay "$bin/overlay" >"$bin/bugs" || exit 1
fi

# play OVERLAY PACKAGE TEST [MUTANT]: runs one test of a package's binary, built once with the changes that a folder's overlay.json lists.
play() {
  local -x GOFLAGS="${GOFLAGS:-} -tags=mutant -overlay=$1/overlay.json" # also for the programs that tests build
  local exe=$1/${2//\//_}.test
  shift
  if [ ! -e "$exe" ]; then
    go test -C "$1" -c -o "$exe" >"$bin/out" 2>&1 || { cat "$bin/out"; exit 1; }
  fi
  local flags=()
  if [[ "$("$exe" -h 2>&1)" == *rapid.nofailfile* ]]; then flags=(-rapid.nofailfile -rapid.shrinktime=1s -rapid.seed=1); fi
  local pattern="^${2//\//\$/^}\$"
  (cd "$root/$1" && WATERSHED_MUTANT="${3:-}" "$exe" -test.run "$pattern" -test.timeout 5m -test.v "${flags[@]}") >"$bin/out" 2>&1
}

source .ci/passed.sh
use_record mutants
failed=0 count=0 earlier=0 left=0 part=1 parts=1 whole=
[[ -n $base || $# -gt 0 && $1 != --part ]] || whole=1
case ${1:-} in
--list)
  cut -d' ' -f1-4 "$bin/bugs"
  exit
  ;;
--part)
  [[ ${2:-} =~ ^([1-9][0-9]*)/([1-9][0-9]*)$ ]] || { echo "--part takes a fraction such as 1/3"; exit 1; }
  part=${BASH_REMATCH[1]} parts=${BASH_REMATCH[2]}
  shift 2
  ;;
esac
declare -A green=() place=() # place: the number of each package, from 0, in the order of their first rows
while read -r number name package test folder; do
  if [ $# -gt 0 ] && [[ " $* " != *" $number "* && " $* " != *" $name "* ]]; then continue; fi
  if [[ -n $seconds && ($SECONDS -ge $seconds || $package == @(*/pulsar|*/e2e|*-iceberg)) ]]; then
    left=$((left + 1))
    continue
  fi
  # All changes at once have the whole tree compiled again, which pays only if most packages are tested.
  if [ -n "$whole" ]; then overlay=$bin/overlay; else overlay=$bin/overlay/seeded/$folder; fi
  if [[ $package == */pulsar ]]; then # each of its tests starts a broker
    export WATERSHED_REAL_PULSAR=1 WATERSHED_PULSAR_MANY=1
  fi
  if [ -z "${place[$package]:-}" ]; then place[$package]=${#place[@]}; fi
  [ $((${place[$package]} % parts + 1)) = "$part" ] || continue
  count=$((count + 1))
  if [ -n "$whole" ] && has_passed "$name $package $test"; then
    earlier=$((earlier + 1))
    continue
  fi
  if [ -z "${green[$overlay $package $test]:-}" ]; then
    play "$overlay" "$package" "$test"
    status=$?
    if [ $status -ne 0 ] || ! grep -q '^--- PASS' "$bin/out"; then
      printf '%-4s %-32s %s %s is not green without it\n' "$number" "$name" "$package" "$test"
      tail -20 "$bin/out"
      failed=1
      continue
    fi
    green[$overlay $package $test]=1
  fi
  if play "$overlay" "$package" "$test" "$name"; then
    printf '%-4s %-32s NOT SEEN by %s %s\n' "$number" "$name" "$package" "$test"
    failed=1
  elif ! grep -q '^ *--- FAIL\|^panic:' "$bin/out"; then
    printf '%-4s %-32s broke the run instead of failing the test\n' "$number" "$name"
    tail -20 "$bin/out"
    failed=1
  else
    printf '%-4s %-32s seen by %s %s\n' "$number" "$name" "$package" "$test"
    note_passed "$name $package $test"
  fi
done <"$bin/bugs"
[ $((count + left)) -gt 0 ] || { echo "no such seeded bug"; exit 1; }
[ $earlier = 0 ] || echo "$earlier of $count seeded bugs were seen earlier for this commit"
[ $left = 0 ] || echo "NOT RUN: $left of $((count + left)) seeded bugs of the changed packages. Run all with: jepsen/mutants.sh --changed ${base:0:9}"
exit $failed
