#!/usr/bin/env bash
# Apache Pulsar from Maven alone: fetches the broker once, and runs standalone brokers from it.
#
#   pulsar.sh fetch                                  fill the cache (needs java 25 and mvn; about 240 MB)
#   pulsar.sh run PORT DIR [HTTP_PORT BOOKIE_PORT]   run a broker on 127.0.0.1 with its data in DIR, in the foreground
#   pulsar.sh java ARGUMENT...                       run java with Pulsar's classes, such as its client
#
# HTTP_PORT is PORT+1 and BOOKIE_PORT is PORT+2 by default. The process becomes the broker: SIGTERM stops it cleanly, kill -9
# crashes it. The cache is $WATERSHED_PULSAR_CACHE, by default ~/.cache/watershed-pulsar. Further settings of the broker come
# from $PULSAR_PROPERTIES (lines).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${WATERSHED_PULSAR_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/watershed-pulsar}
libs=$cache/$(cksum <"$here/pom.xml" | cut -d' ' -f1)
small=(-Xmx512m -XX:MaxDirectMemorySize=512m -Xss512k -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
  -Djava.net.preferIPv4Stack=true "-Dlog4j2.configurationFile=$here/log4j2.properties")

fetch() {
  mkdir -p "$cache"
  exec 9>"$cache/lock"
  if command -v flock >/dev/null; then flock 9; fi
  if [[ ! -e $libs ]]; then
    echo "fetching Apache Pulsar into $libs" >&2
    rm -rf "$libs.part"
    mvn -q -B -f "$here/pom.xml" dependency:copy-dependencies -DincludeScope=runtime "-DoutputDirectory=$libs.part" >&2
    mv "$libs.part" "$libs"
  fi
  exec 9>&-
}

run() {
  local port=$1 dir=$2 http=${3:-$(($1 + 1))} bookie=${4:-$(($1 + 2))}
  fetch
  mkdir -p "$dir"
  cd "$dir"
  cat >standalone.conf <<EOF
clusterName=standalone
bindAddress=127.0.0.1
advertisedAddress=127.0.0.1
listeningInterface=lo
allowLoopback=true
brokerServicePort=$port
webServicePort=$http
managedLedgerDefaultEnsembleSize=1
managedLedgerDefaultWriteQuorum=1
managedLedgerDefaultAckQuorum=1
nettyMaxFrameSizeBytes=6291456
diskUsageThreshold=0.999
diskUsageWarnThreshold=0.999
transactionCoordinatorEnabled=true
brokerEntryMetadataInterceptors=org.apache.pulsar.common.intercept.AppendIndexMetadataInterceptor,org.apache.pulsar.common.intercept.AppendBrokerTimestampMetadataInterceptor
exposingBrokerEntryMetadataToClientEnabled=true
brokerDeleteInactiveTopicsEnabled=false
defaultRetentionTimeInMinutes=-1
defaultRetentionSizeInMB=-1
${PULSAR_PROPERTIES:-}
EOF
  exec java "${small[@]}" -cp "$libs/*" org.apache.pulsar.PulsarStandaloneStarter --config standalone.conf \
    --no-functions-worker --no-stream-storage --bookkeeper-port "$bookie"
}

case "${1:-}" in
fetch) fetch ;;
java)
  fetch
  exec java "${small[@]}" -cp "$libs/*" "${@:2}"
  ;;
run)
  if (($# < 3)); then
    echo "usage: pulsar.sh run PORT DIR [HTTP_PORT BOOKIE_PORT]" >&2
    exit 2
  fi
  run "${@:2}"
  ;;
*)
  sed -n '2,10s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2
  exit 2
  ;;
esac
