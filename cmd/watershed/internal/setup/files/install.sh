#!/usr/bin/env bash
# Installs the nodes' files over ssh, and starts or restarts what needs it. It can be interrupted, and run again.
#
#   install.sh [--skip-check] [REGION | NODE]...    all if none is named
#   install.sh --tokens [REGION | NODE]...          only tokens.yaml, on every machine that answers
#
# No file comes into force before all machines have tried theirs. A node is restarted only while all others of its region are ready,
# and after its region has got the replicas that the deployment's file adds.
# PATIENCE is how many seconds it waits for a node or for the replicas (default 600). Written by `watershed init`, which undoes edits.
set -euo pipefail
cd "$(dirname "$0")"
export WATERSHED_ACCESS=$PWD/operator WATERSHED_ENDPOINT={{quote .Endpoints}}
new=/etc/watershed/.new
patience=${PATIENCE:-600}

# Region, kind, id, host, address without a port, data folder.
nodes=(
{{- range .Nodes}}
  "{{.Region}} {{.Kind}} {{.ID}} {{.Host}} {{.Address}} {{.Data}}"
{{- end}}
)

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

# each COMMAND... runs it for each chosen node, with the variables of that node.
each() {
  for node in "${nodes[@]}"; do
    read -r region kind id host address data <<<"$node"
    if [[ $chosen == "  " || $chosen == *" $region "* || $chosen == *" $id "* ]]; then "$@"; fi
  done
}

# await COMMAND... repeats it until it succeeds. What it prints says why not. Sets $output to what it printed last.
await() {
  local began=$SECONDS said=
  until output=$("$@" 2>&1); do
    ((SECONDS < began + patience)) || fail "gave up: $output. See journalctl -u watershed on the machine, and run this again"
    if ((SECONDS > began + 5)) && [[ $output != "$said" ]]; then
      echo "waiting: $output"
      said=$output
    fi
    sleep 0.5
  done
}

machine() { ssh -n "$host" "sudo bash $new/machine.sh $*"; }

send() {
  COPYFILE_DISABLE=1 tar -cf - machine.sh tokens.yaml -C "nodes/$id" . |
    ssh "$host" "sudo sh -c 'rm -rf $new && mkdir -p $new && tar -C $new --no-same-owner -xf -'"
}

# ready ID ADDRESS
ready() {
  local said
  said=$(curl --silent --show-error --globoff --noproxy '*' --max-time 5 "http://${2}7402/readyz" 2>&1) || true
  echo "$1: $said"
  [[ $said == ready* ]]
}

# empty RESPONSE succeeds if that is the response of a node without data, whose region is not founded or has lost its disks.
empty() { [[ $1 == *"watershed region found"* ]]; }

# An empty node has nothing to lose.
settled() {
  local said
  said=$(ready "$@") || empty "$said" || { echo "$said" && false; }
}

others_settled() {
  local other its_region its_id its_address
  for other in "${nodes[@]}"; do
    read -r its_region _ its_id _ its_address _ <<<"$other"
    if [[ $its_region == "$region" && $its_id != "$id" ]]; then settled "$its_id" "$its_address" || return; fi
  done
}

tokens() {
  if send && machine tokens; then echo "$id: has the tokens"; else failed+=" $id"; fi
}

check() {
  local said
  if said=$(send 2>&1 && machine prepare "$data" 2>&1 && { [[ $mode == --skip-check ]] || machine check 2>&1; }); then
    echo "$id: has its files"
    [[ ! -d founded ]] || sed -n "s/^note *residency/$id: residency/p" <<<"$said"
  else
    printf '%s on %s:\n%s\n' "$id" "$host" "$said" >&2
    failed+=" $id"
  fi
}

start() { machine start | sed "s/^/$id: /"; }

# Succeeds if the file asks for replicas that the region is not known to have, and sets $replicas.
lacks_replicas() {
  case $region in
{{- range $region, $n := .Replicas}}
    {{$region}}) replicas={{$n}} ;;
{{- end}}
    *) return 1 ;;
  esac
  [[ ! -e founded/.$region.$replicas ]]
}

# Prints the endpoint of a node of the region that responds, whether it was chosen or not. The current node may be unable to until it
# has restarted: it may be broken, or adopted and without this directory's token. A ready node is preferred, since one that is cut off
# responds with what it last knew.
responding_endpoint() {
  local other its_region its_id its_address said errors= unready=
  for other in "${nodes[@]}"; do
    read -r its_region _ its_id _ its_address _ <<<"$other"
    [[ $its_region == "$region" ]] || continue
    if said=$(watershed topology --timeout 5s --endpoint "${its_address}7401" 2>&1 >/dev/null); then
      if ready "$its_id" "$its_address" >/dev/null; then
        echo "${its_address}7401"
        return
      fi
      unready=${unready:-${its_address}7401}
    fi
    errors+=$'\n'"$its_id: $said"
  done
  if [[ -n $unready ]]; then
    echo "$unready"
    return
  fi
  echo "no node of $region responds, so it is unknown whether the region has $replicas replicas (see docs/operations/grow.md):$errors"
  false
}

# replicate [CONSEQUENCE] returns when each shard of the region has $replicas replicas.
replicate() {
  echo "$region: waiting until each shard has $replicas replicas"
  await responding_endpoint
  watershed region replicate "$replicas" --wait --timeout "${patience}s" --endpoint "$output" --output table ||
    fail "$region does not have $replicas replicas yet${1:-}. See docs/operations/grow.md, and run this again"
  touch "founded/.$region.$replicas"
}

# A shard with one replica is unavailable while its node restarts. A node that is merely not ready may have data, so it waits too.
replicate_before_restart() {
  if empty "$(ready "$id" "$address")"; then
    echo "$id: has no data, so its restart does not wait for $replicas replicas"
  elif [[ ! -e founded/$region ]]; then # an adopted node may not know this directory's token before it restarts
    echo "$id: $region is being adopted, so this restart assumes that it already has $replicas replicas"
  else
    replicate ", so $id was not restarted"
  fi
}

restart() {
  local stale
  stale=$(machine stale)
  [[ -n $stale ]] || return 0
  if lacks_replicas; then replicate_before_restart; fi
  await others_settled
  machine restart | sed "s/^/$id: /"
  await settled "$id" "$address"
}

# Empty disks may be lost ones, so a region is founded only once from this folder.
found() {
  local said
  [[ ! -e founded/$region ]] || return 0
  if [[ $kind == added ]]; then
    await watershed region add "$region"
  fi
  said=$(watershed region found --endpoint "${address}7401" --output table{{range .Removed}} --without {{.Name}}{{end}})
  echo "$said"
  mkdir -p founded
  if [[ $region == {{.Owner}} && $said != *already* ]]; then touch founded/.defaults; fi
  touch "founded/$region"
}

finish() {
  await ready "$id" "$address"
  machine clean
  echo "$id: ready"
}

print_region() { echo "$region"; }

# Adds the replicas that no restart has needed. Only the chosen nodes are known to run, so there must be enough of them.
grow() {
  lacks_replicas || return 0
  local running
  running=$(each print_region | grep -cxF "$region")
  if ((running >= replicas)); then
    replicate
  else
    echo "$id: $region may not have $replicas replicas yet, because fewer of its nodes were named. To add the replicas, run install.sh $region"
  fi
}

mode= failed=
if [[ ${1:-} == --tokens || ${1:-} == --skip-check ]]; then
  mode=$1
  shift
fi
for name in "$@"; do
  printf '%s\n' "${nodes[@]}" | awk -v name="$name" '$1 == name || $3 == name { found = 1 } END { exit !found }' ||
    fail "there is no region or node $name; usage: install.sh [--skip-check | --tokens] [REGION | NODE]..."
done
chosen=" $* "

if [[ $mode == --tokens ]]; then
  each tokens
  [[ -z $failed ]] || fail "these lack the tokens:$failed"
  exit
fi
each check
[[ -z $failed ]] || fail "nothing has come into force, because of$failed. Mend that, or name the regions or nodes to install"
each start
each restart
each found
each finish
each grow
if [[ -e founded/.defaults && $# == 0 ]]; then
  await watershed region ready --output table
  await watershed job defaults --unreachable partial=auto
  rm founded/.defaults
  echo "while a region is away, sinks get partial rows, which are completed later: see watershed job defaults"
fi
