#!/usr/bin/env bash
# Runs a command, and then lists what its tests have left out for want of a program, a right or data (see internal/leftout).
# The exit status is the command's if that has failed, else 75 if anything was left out.
#
#   jepsen/leftout.sh COMMAND [ARGUMENT...]
set -uo pipefail
list=$(mktemp) || exit
trap 'rm -f "$list"' EXIT
WATERSHED_LEFT_OUT=$list "$@"
status=$?
sort -u "$list" | sed 's/^/LEFT OUT: /' >&2
if [ $status = 0 ] && [ -s "$list" ]; then status=75; fi
exit $status
