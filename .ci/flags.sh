# The build settings of the scripts, CI and releases: `source .ci/flags.sh`. Go compiles every package again for other settings.
# They shorten builds, and don't change the program's code. Flags that GOFLAGS already has come after them, and so override them.
case ${GOFLAGS:-} in
*-d=gcstart=*) ;; # they are set already
*)
  # Tests often wait, and would leave a small machine idle if Go ran only one for each core.
  if [ "$(getconf _NPROCESSORS_ONLN)" -le 4 ]; then GOFLAGS="-p=6 ${GOFLAGS:-}"; fi
  # The compiler writes no debug information, and collects garbage only from 512 MiB on. The linters repeat the vet checks of `go test`.
  export CGO_ENABLED=0 GOFLAGS="-trimpath -vet=off '-gcflags=all=-dwarf=false -d=gcstart=512' -ldflags=-w ${GOFLAGS:-}"
  ;;
esac
