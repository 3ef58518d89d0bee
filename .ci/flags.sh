# The README's build settings, for scripts. Go compiles every package again for other settings, so a shell that has its own keeps them.
if [ -z "${GOFLAGS:-}" ]; then
  export CGO_ENABLED=0 GOFLAGS='-trimpath -vet=off -gcflags=all=-dwarf=false -ldflags=-w'
fi
