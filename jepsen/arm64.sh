#!/usr/bin/env bash
# Runs the golden tests of cells and jobs on an emulated arm64, whose compiler fuses a product with a sum unless it is told not to.
# Regions may have either processor, and must agree to the bit. Needs qemu-aarch64 (Debian: qemu-user).
#
#   arm64.sh [PACKAGE...]   default: ./crdt ./processor
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- ./crdt ./processor
GOARCH=arm64 CGO_ENABLED=0 go test -count=1 -exec qemu-aarch64 -run '^Test(CellsKeepTheirBytesAndResults|JobsKeepTheirMeaningsPinsAndCells)$' "$@"
