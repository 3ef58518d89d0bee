# What has passed for the commit that is checked out, so that a long run can go on where it was interrupted.
# Nothing is recorded or skipped while the tree has other changes. CI_AGAIN=1 skips nothing.

# use_record NAME: chooses the list that the functions below work on.
use_record() {
  record=
  [ -z "$(git status --porcelain)" ] || return 0
  record=${XDG_CACHE_HOME:-$HOME/.cache}/watershed-ci/passed/$(git rev-parse HEAD)-$1
  mkdir -p "${record%/*}"
}

has_passed() { [ "${CI_AGAIN:-}" != 1 ] && grep -sqxF -- "$1" "$record"; }

note_passed() { [ -z "$record" ] || echo "$1" >>"$record"; }
