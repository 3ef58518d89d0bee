#!/usr/bin/env bash
# Checks the SDKs for Python, TypeScript and Java: types, style, tests, and that they keep the contract. `go test` has the one for Go.
# Needs Python 3.15 or newer, Node.js, a JDK and Maven. The argument is the watershed binary. Exit status 75 says that their packages can't be installed.
set -euo pipefail
watershed=$(realpath "$1")
cd "$(dirname "$0")"
missing() { echo "LEFT OUT: $1 can't be installed" >&2 && exit 75; }
venv=${XDG_CACHE_HOME:-$HOME/.cache}/watershed-ci/python
[ -x "$venv/bin/pip" ] || python3 -m venv --clear "$venv" || missing "Python's venv"
export PATH=$venv/bin:$PATH

# kept runs the binary's checks of a processor, and shows them where one fails.
kept() { "$watershed" processor test "$1" >"$out" || { cat "$out"; exit 1; }; }
out=$(mktemp)
trap 'rm -f "$out" "$out".*' EXIT

(
  cd python
  pip install --quiet --disable-pip-version-check --editable '.[dev]' || missing "the packages for Python"
  ruff check --quiet
  ruff format --check --quiet
  mypy watershed_processor tests ../../../examples/processors
  python3 -m pytest -q
  kept tests/conformance.py
  kept ../../../examples/processors/zones.py
  kept ../../../examples/processors/cards.py
)
(
  cd typescript
  npm ci --no-audit --no-fund --loglevel=error || missing "the packages for TypeScript"
  npm run --silent lint
  npm test --silent
  kept build/conformance.js
  cd ../../../examples/processors
  npm install --no-audit --no-fund --no-package-lock --loglevel=error || missing "the packages for TypeScript"
  npm run --silent build
  kept zones.js

  (cd ../.. && go build -o "$out.zones" ./examples/processors/zones)
  for processor in zones.py zones.js "$out.zones"; do
    "$watershed" run --job zones.yaml --input ride-requests=../surge/ride-requests.jsonl --processor "$processor" >"$out"
    [ -s "$out" ] || { echo "$processor: no rows"; exit 1; }
    [ -e "$out.first" ] || cp "$out" "$out.first"
    diff "$out.first" "$out" || { echo "$processor: other rows than zones.py"; exit 1; }
  done

  (cd ../.. && go build -o "$out.cards" ./examples/processors/cards)
  for processor in cards.py cards.js "$out.cards"; do
    "$watershed" run --job cards.yaml --input payments=payments.jsonl --processor "$processor" 2>"$out.said" | diff alerts.jsonl - ||
      { cat "$out.said"; echo "$processor: other rows than alerts.jsonl"; exit 1; }
  done
)
java/test.sh "$watershed"
