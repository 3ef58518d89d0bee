#!/usr/bin/env bash
# Plays the project's series in the simulator. It exits as jepsen does: 1 for a violation, 2 if a schedule is undecided or can't be played.
#
#   jepsen/simulations.sh seeds [FIRST [COUNT]]   seeds 1001 to 1500 if none are named
#   jepsen/simulations.sh rescales [FIRST [COUNT]]   seeds 2001 to 2500, whose jobs are rescaled during the faults
#   jepsen/simulations.sh forms [FIRST [COUNT]]   seeds 3001 to 3100, with range joins, now(), percentiles and expiring joins
#   jepsen/simulations.sh matrix [FIRST [COUNT]]  seeds 6000 to 6527, which set each kind of job and sink against each operation
#   jepsen/simulations.sh upgrades [FIRST [COUNT]]   seeds 4001 to 4300, which upgrade from the previous release's data during the faults
#   jepsen/simulations.sh conversions [FIRST [COUNT]]   seeds 5001 to 5030, which start on the data of the release before
#   jepsen/simulations.sh record VERSION BINARY [NAME...]   records that data, as jepsen/recordings/README.md describes
#   jepsen/simulations.sh found [FILE...]         the schedules in jepsen/found, each of which has shown a defect
#   jepsen/simulations.sh twice [FIRST [COUNT]]   plays 100 seeds twice, and lists those whose histories differ; a few still do
#   jepsen/simulations.sh long                    26 hours
#   jepsen/simulations.sh e2e [TEST...]           the end-to-end tests that jepsen/e2e/simulated.txt lists
#
# Several series can follow each other. jepsen/README.md is the manual.
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
bin=$(mktemp -d)
trap 'rm -rf "$bin" "/dev/shm/${bin##*/}"' EXIT
trap 'exit 2' INT TERM

play() {
  [ -x "$bin/simulator" ] || { go build -o "$bin/" ./jepsen && go run ./jepsen/internal/simulator/build -o "$bin/simulator"; } || exit 2
  "$bin/jepsen" --simulate --watershed "$bin/simulator" "$@"
}

series_seeds() { play --seed "${1:-1001}" --schedules "${2:-500}" --keep-going; }

series_rescales() { play --rescale --seed "${1:-2001}" --schedules "${2:-500}" --keep-going; }

series_forms() { play --workload forms --seed "${1:-3001}" --schedules "${2:-100}" --keep-going; }

series_matrix() { play --matrix --seed "${1:-6000}" --schedules "${2:-528}" --keep-going; }

previous=0.7.0 converted=0.6.0

series_upgrades() { play --from "jepsen/recordings/$previous" --seed "${1:-4001}" --schedules "${2:-300}" --keep-going; }

series_conversions() { play --from "jepsen/recordings/$converted" --seed "${1:-5001}" --schedules "${2:-30}" --keep-going; }

series_record() {
  local version=${1:?name the version of the release} binary=${2:?name its binary}
  shift 2
  # shellcheck disable=SC2046 # a list of names
  [ $# -gt 0 ] || set -- $(basename -s .yaml jepsen/recordings/*.yaml)
  go build -o "$bin/" ./jepsen || exit 2
  for schedule; do
    "$bin/jepsen" --watershed "$binary" --schedule "jepsen/recordings/$schedule.yaml" --record "jepsen/recordings/$version/$schedule.tar.zst"
  done
}

series_found() {
  [ $# -gt 0 ] || set -- jepsen/found/*.yaml
  for file; do
    play --schedule "$file" --shrink 0 >"$bin/said" 2>&1 || { status=$? && cat "$bin/said" && exit $status; }
    echo "held  $file"
  done
}

series_twice() {
  for run in 1 2; do
    { play --seed "${1:-1}" --schedules "${2:-100}" --keep-going --shrink 0 2>&1 || true; } | sed -n 's/^\(seed [0-9]*\):.*; history/\1/p' | sort >"$bin/$run"
  done
  diff "$bin/1" "$bin/2" && [ "$(wc -l <"$bin/1")" = "${2:-100}" ]
  echo "each of ${2:-100} seeds has given the same history twice"
}

series_long() { play --schedule jepsen/long.yaml --shrink 0; }

# Killed processes stay in a simulation's memory, so each test has its own.
run_test() {
  local temp=/dev/shm/${bin##*/}/$1
  mkdir -p "$temp"
  if (cd jepsen/e2e && env -i GOMAXPROCS=1 GOGC=off TZ=UTC TMPDIR="$temp" WATERSHED_BINARY=/proc/self/exe WATERSHED_VERSITYGW=/proc/self/exe \
    WATERSHED_SIMULATOR_SEED="${SEED:-1}" timeout "${WITHIN:-600}" "$bin/e2e" -test.run "^$1\$" -test.v) >"$bin/$1.log" 2>&1 &&
    grep -q "^--- PASS: $1 " "$bin/$1.log"; then
    echo "ok    $1"
    rm -rf "$temp"
  else
    echo "FAIL  $1" && tail -40 "$bin/$1.log" && return 1
  fi
}

series_e2e() {
  # shellcheck disable=SC2046 # a list of tests
  [ $# -gt 0 ] || set -- $(grep -v '^#' jepsen/e2e/simulated.txt)
  go run ./jepsen/internal/simulator/build -tests jepsen/e2e -o "$bin/e2e" || exit 2
  export -f run_test
  export bin
  printf '%s\n' "$@" | xargs -n 1 -P "$(nproc)" bash -c 'run_test "$1"' run_test || exit 1
}

is_series() { declare -F "series_${1:-}" >/dev/null; }
is_series "${1:-}" || { sed -n '2,/^set/s/^# \{0,1\}//p' "$0" >&2 && exit 2; }
while [ $# -gt 0 ]; do
  name=$1 arguments=()
  shift
  while [ $# -gt 0 ] && ! is_series "$1"; do arguments+=("$1") && shift; done
  "series_$name" "${arguments[@]}"
done
