#!/usr/bin/env bash
# Runs seeded bugs (mutants.md): each one's test must be green with the bug off and red with it on. Exit status 1 if any is not.
#
#   mutants.sh                 all of them
#   mutants.sh NAME|NUMBER...  these
#   mutants.sh --sample        twelve that the commit chooses
#   mutants.sh --list          none: prints them with their tests
#   mutants.sh --part 1/3      the first of three parts; a package is in one part, so it is compiled once
#   mutants.sh --overlay DIR   none: writes DIR/overlay.json, for go build -tags mutant -overlay
#
# A run of all, or of a part, skips those that were seen for this commit; see .ci/passed.sh.
set -uo pipefail
cd "$(dirname "$0")/.."
root=$PWD

if [ "${1:-}" = --overlay ]; then exec go run ./jepsen/internal/seeded/overlay "${2:-}" >/dev/null; fi
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
go run ./jepsen/internal/seeded/overlay "$bin/overlay" >"$bin/bugs" || exit 1
export GOFLAGS="${GOFLAGS:-} -tags=mutant -overlay=$bin/overlay/overlay.json" # also for the programs that tests build

# play PACKAGE TEST [MUTANT]: runs one test of a package's binary, built once.
play() {
  local exe=$bin/${1//\//_}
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
failed=0 count=0 earlier=0 part=1 parts=1 resumes=
[[ $# -gt 0 && $1 != --part ]] || resumes=1
case ${1:-} in
--list)
  cat "$bin/bugs"
  exit
  ;;
--sample) # evenly spaced, and without those that start a broker
  grep -v '/pulsar ' "$bin/bugs" >"$bin/quick"
  every=$(($(wc -l <"$bin/quick") / 12))
  awk "NR % $every == $((0x$(git rev-parse --short=7 HEAD) % every))" "$bin/quick" >"$bin/bugs"
  shift
  ;;
--part)
  [[ ${2:-} =~ ^([1-9][0-9]*)/([1-9][0-9]*)$ ]] || { echo "--part takes a fraction such as 1/3"; exit 1; }
  part=${BASH_REMATCH[1]} parts=${BASH_REMATCH[2]}
  shift 2
  ;;
esac
declare -A green=() place=() # place: the number of each package, from 0, in the order of their first rows
while read -r number name package test; do
  if [ $# -gt 0 ] && [[ " $* " != *" $number "* && " $* " != *" $name "* ]]; then continue; fi
  if [[ $package == */pulsar ]]; then # each of its tests starts a broker
    export WATERSHED_REAL_PULSAR=1 WATERSHED_PULSAR_MANY=1
  fi
  if [ -z "${place[$package]:-}" ]; then place[$package]=${#place[@]}; fi
  [ $((${place[$package]} % parts + 1)) = "$part" ] || continue
  count=$((count + 1))
  if [ -n "$resumes" ] && has_passed "$name $package $test"; then
    earlier=$((earlier + 1))
    continue
  fi
  if [ -z "${green[$package $test]:-}" ]; then
    play "$package" "$test"
    status=$?
    if [ $status -ne 0 ] || ! grep -q '^--- PASS' "$bin/out"; then
      printf '%-4s %-32s %s %s is not green without it\n' "$number" "$name" "$package" "$test"
      tail -20 "$bin/out"
      failed=1
      continue
    fi
    green[$package $test]=1
  fi
  if play "$package" "$test" "$name"; then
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
[ $count -gt 0 ] || { echo "no such seeded bug"; exit 1; }
[ $earlier = 0 ] || echo "$earlier of $count seeded bugs were seen earlier for this commit"
exit $failed
