#!/usr/bin/env bash
# Checks the SDK for Java: format, lints, tests, the contract, the examples, and the quickstart of docs/guides/java.md as it is printed.
# The argument is the watershed binary. Exit status 75 says that a JDK, Maven or a package is missing. It installs the SDK in ~/.m2.
set -euo pipefail
watershed=$(realpath "$1")
cd "$(dirname "$0")"
root=$(realpath ../../..)
examples=$root/examples/processors
missing() { echo "LEFT OUT: $1" >&2 && exit 75; }
fail() { echo "$1" >&2 && exit 1; }
command -v javac >/dev/null && command -v mvn >/dev/null || missing "a JDK or Maven is not installed"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export JAVA_TOOL_OPTIONS="${JAVA_TOOL_OPTIONS:-} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" # halves the work of a short run

# quietly runs a command, and shows what it said only if it fails.
quietly() { "$@" >"$work/said" 2>&1 || { cat "$work/said"; return 1; }; }

# build runs Maven with the compiler's lints as errors.
build() {
  quietly mvn -B -q -Dmaven.compiler.failOnWarning "$@" && return
  ! grep -q 'Could not transfer' "$work/said" || missing "the packages for Java can't be installed"
  exit 1
}

tools=${XDG_CACHE_HOME:-$HOME/.cache}/watershed-ci
formatter=$tools/google-java-format-2.0.0-all-deps.jar
[ -e "$formatter" ] || build dependency:copy -Dartifact=com.google.googlejavaformat:google-java-format:2.0.0:jar:all-deps -DoutputDirectory="$tools"
find src "$examples"/*.java -name '*.java' -exec java -jar "$formatter" --dry-run --set-exit-if-changed {} + ||
  fail "to format these files: java -jar $formatter --replace FILE..."

build install
build -f "$examples" package
quietly "$watershed" processor test java -cp "$examples/target/zones.jar:target/test-classes" checks.Conformance
grep -q 'Conformance.java:[0-9]*: InvalidException: on is null' "$work/said" || fail "a refusal does not name its line"

cd "$examples"
quietly "$watershed" processor test target/cards.jar
"$watershed" run --job cards.yaml --input payments=payments.jsonl --processor target/cards.jar 2>"$work/said" | diff alerts.jsonl - ||
  fail "$(cat "$work/said"; echo "cards.jar: other rows than alerts.jsonl")"
(cd "$root" && go build -o "$work/go" ./examples/processors/zones)
zones() { "$watershed" run --job zones.yaml --input ride-requests=../surge/ride-requests.jsonl --processor "$1"; }
zones "$work/go" >"$work/rows"
zones target/zones.jar | diff "$work/rows" - || fail "zones.jar: other rows than the function in Go"

# The quickstart becomes a script: its commands, and for each "Write `FILE`" one that writes the next block.
awk '/^## / { on = $0 == "## Quickstart" }
  !on { next }
  /^Write `/ { split($0, words, "`"); file = words[2] }
  /^```./ { inside = 1; if ($0 == "```json") file = "../first"; if (file) print "cat >" file " <<\"END\""; next }
  /^```$/ { if (file) print "END"; inside = 0; file = ""; next }
  inside' "$root/docs/guides/java.md" >"$work/quickstart"
mkdir "$work/bin"
ln -s "$watershed" "$work/bin/watershed"
ln -s "$root"/{examples,processor,proto} "$work"
cd "$work"
PATH=$work/bin:$PATH quietly bash -eu quickstart
cmp zones/src/main/java/Zones.java "$examples/Zones.java"
[ "$(grep -m1 '^{' said)" = "$(cat first)" ] || fail "$(cat said; echo "the quickstart shows another first row")"
