#!/usr/bin/env bash
# Runs the golden tests of cells and jobs on an emulated arm64, whose compiler fuses a product with a sum unless it is told not to.
# Regions may have either processor, and must agree to the bit. Needs qemu-aarch64 (Debian: qemu-user).
#
#   arm64.sh [PACKAGE...]   default: ./crdt ./processor/batcher ./processor/expr/internal/elementary
set -euo pipefail
cd "$(dirname "$0")/.."
source .ci/flags.sh
[ $# -gt 0 ] || set -- ./crdt ./processor/batcher ./processor/expr/internal/elementary
export GOARCH=arm64 CGO_ENABLED=0

# A fused product changes a last bit, which a rounded estimate seldom shows. So look for the instructions.
code=$(go build -gcflags=-S ./crdt 2>&1)
if grep -E '\sFN?M(ADD|SUB)[DS]\s' <<<"$code"; then
  echo "crdt has fused products: write float64(a * b) + c"
  exit 1
fi
go test -count=1 -exec qemu-aarch64 -run '^Test(CellsKeepTheirBytesAndResults|JobsKeepTheirMeaningsPinsAndCells|FunctionsKeepTheirBits)$' "$@"
