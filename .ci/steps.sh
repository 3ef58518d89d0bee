# How .ci/run runs its steps. A step is a function step_NAME. It ends at its first failure, or with 75 if it is left out.

work=$(mktemp -d)
export WATERSHED_LEFT_OUT=$work/left-out # tests add to this list too; see internal/leftout
trap '[ -z "${background:-}" ] || kill -- "-$background"; rm -rf "$work"' EXIT

say() { printf '\n== %s (%s)\n' "$1" "$(date -u +%T)"; }

# needs COMMAND...: leaves the step out unless the command succeeds.
needs() { "$@" >/dev/null || exit 75; }

# none MESSAGE: fails if its input has a line.
none() { if grep .; then echo "$1" && return 1; fi; }

use_tools() {
  say tools
  eval "$(.ci/tools)"
}

# run STEP...: must not stand in a condition, where bash would ignore set -e.
run() {
  for name; do
    say "$name"
    (
      set -e
      "step_$name"
    )
    case $? in
    0) ;;
    75) echo "step $name, or a part of it" >>"$WATERSHED_LEFT_OUT" ;;
    *) echo "FAILED: $name" | tee -a "$work/failed" ;;
    esac
  done
}

# beside NICENESS STEP...: runs steps in the background, in a process group of their own. await prints their output.
beside() {
  set -m
  (
    renice -n "$1" -p $BASHPID >/dev/null
    run "${@:2}"
  ) </dev/null >"$work/beside" 2>&1 &
  background=$!
  set +m
}

await() {
  wait "$background" || echo "FAILED: the steps in the background were ended" >>"$work/failed"
  background=
  cat "$work/beside"
}

main() {
  for name; do
    if ! declare -F -- "step_$name" >/dev/null; then
      echo "usage: .ci/run [STEP...], of: $(compgen -A function step_ | cut -c6- | paste -sd' ' -)" >&2
      exit 2
    fi
  done
  if [ $# = 0 ]; then
    all
  else
    [[ $* =~ ^((format|build|lint|elections|race) ?)+$ ]] || use_tools
    run "$@"
  fi
  say result
  if [ -s "$WATERSHED_LEFT_OUT" ]; then
    sort -u "$WATERSHED_LEFT_OUT" | sed 's/^/LEFT OUT: /'
    [[ ${CI_ALLOW_LEFT_OUT:-} = 1 || ${CI_SHORT:-} = 1 ]] || echo "FAILED: CI_ALLOW_LEFT_OUT=1 would allow that" >>"$work/failed"
  fi
  if [ -s "$work/failed" ]; then
    cat "$work/failed"
    exit 1
  fi
  echo "all that ran has passed"
}
