#!/usr/bin/env bash
# Generates the SDKs' protobuf code from processor.proto. Needs protoc (Debian: protobuf-compiler).
set -euo pipefail
cd "$(dirname "$0")"
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
protoc -I ../../proto --python_out="$out" --pyi_out="$out" watershed/processor/v1/processor.proto
cp "$out"/watershed/processor/v1/processor_pb2.py* python/watershed_processor/

# Lists of numbers and of booleans are read as bytes, which they are in a message: twice as fast, and equal on the wire.
sed -E 's/repeated (sfixed64|double|bool) /bytes /' ../../proto/watershed/processor/v1/processor.proto >"$out/processor.proto"
cd typescript
npm exec --yes --package=protobufjs-cli@2.7.1 -- bash -c '
  pbjs -t static-module -w es6 --no-create --no-verify --no-convert --no-delimited --no-typeurl --no-service "$0/processor.proto" -o "$0/contract.js"
  pbts --no-comments "$0/contract.js" -o src/contract.d.ts' "$out"
sed -E 's|^import .*|import $protobuf from "protobufjs/minimal.js";|; /^ *\/\*\*/,/\*\/ *$/d' "$out/contract.js" >src/contract.js
