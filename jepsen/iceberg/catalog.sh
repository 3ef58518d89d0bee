#!/usr/bin/env bash
# Apache Iceberg's own REST catalog from Maven, for tests and for trying things out. It asks for no password.
#
#   catalog.sh fetch           fill the cache (needs a JDK 25 and mvn; about 35 MB)
#   catalog.sh run PORT DIR    run a catalog on 127.0.0.1:PORT with its tables in DIR, in the foreground
#
# The process becomes the catalog: kill -9 crashes it, and it continues on the same DIR. The cache is in ~/.cache/watershed-iceberg.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/watershed-iceberg/$(cat "$here/pom.xml" "$here/Catalog.java" | cksum | cut -d' ' -f1)

fetch() (
  mkdir -p "$cache"
  exec 9>"$cache/lock"
  if command -v flock >/dev/null; then flock 9; fi
  if [[ -e $cache/libs ]]; then return; fi
  echo "fetching Apache Iceberg into $cache" >&2
  rm -rf "$cache/part"
  mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DincludeScope=runtime "-DoutputDirectory=$cache/part" >&2
  javac -proc:none -Xlint:all,-path,-classfile -Werror -cp "$cache/part/*" -d "$cache/part" "$here/Catalog.java"
  mv "$cache/part" "$cache/libs"
)

case "${1:-} $#" in
"fetch 1") fetch ;;
"run 3")
  fetch
  mkdir -p "$3"
  dir=$(cd "$3" && pwd)
  exec java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
    -Dorg.slf4j.simpleLogger.log.org.apache.iceberg.rest=off "-Dorg.sqlite.tmpdir=$dir" -cp "$cache/libs:$cache/libs/*" Catalog "$2" "$dir"
  ;;
*)
  sed -n '2,7s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2
  exit 2
  ;;
esac
