#!/usr/bin/env bash
# Checks the client for Python: style, types, and its tests, which start `watershed dev`. Needs Python 3.15 or newer.
# The argument is the watershed binary. Exit status 75 says that its packages can't be installed.
set -euo pipefail
WATERSHED_BINARY=$(realpath "$1")
cd "$(dirname "$0")"
missing() { echo "LEFT OUT: $1 can't be installed" >&2 && exit 75; }
venv=${XDG_CACHE_HOME:-$HOME/.cache}/watershed-ci/python-client
[ -x "$venv/bin/pip" ] || python3 -m venv --clear "$venv" || missing "Python's venv"
export WATERSHED_BINARY PATH=$venv/bin:$PATH

# Installed as users do it, and not as editable, so that the tests find what the package lacks.
rm -rf build
pip install --quiet --disable-pip-version-check '.[dev]' || missing "the packages for Python"
rm -rf build
ruff check --quiet
ruff format --check --quiet
mypy watershed_client tests
pytest -q
