# The slow steps of .ci/run. One run takes as many as fit the budget: first those that watch changed files, then others in rotation.
# The budget shrinks to what the other steps have left of the limit, as they do from empty caches. Both are in seconds.
#
#   seconds    an estimate of the step's time on two cores of a 2.0 GHz Xeon, with warm caches; .ci/run prints what it took
#   packages   runs all tests of these packages, and watches their files
#   e2e        runs the tests in jepsen/e2e/NAME_test.go, and watches these files
#   paths      further files and directories that the step watches
#
# A function step_NAME in .ci/run takes the place of packages and e2e. A test fails if a long test belongs to no step.
budget: 600
limit: 1680 # two minutes short of half an hour, for estimates that are too low
steps:
  - name: nodes
    seconds: 130
    packages: [region, region/jobs/coordinator, region/raft/placement, region/wan/upkeep, region/raft/checkpoint, region/api/console, internal/objects]
    paths: [region/api/service, region/jobs/lifecycle, region/jobs/progress, region/jobs/workflow, region/api/access, region/api/read]
  - name: shards
    seconds: 80
    packages: [region/shard, region/raft/group, region/raft/group/internal/store, region/shard/verdict, region/node/migrate, keyspace, crdt, internal/long]
    paths: [region/raft/group, region/shard, region/raft/replica]
  - name: exchange
    seconds: 70
    packages: [region/wan/peer, failover/election, failover/ownedtable, log/mirror, log/archive]
  - name: emission
    seconds: 140
    packages: [region/flow/emission, region/flow/folding, region/flow/feeding, region/flow/consistency, processor/emit/files, processor/emit/postgres, processor/emit/valkey, processor/emit/webhook]
    paths: [internal/hang, processor/emit, region/flow/repair, region/shard/outbox]
  - name: mysql
    seconds: 90
    packages: [processor/emit/mysql]
    paths: [jepsen/mysql, processor/emit/emittest, processor/emit/internal]
  - name: types
    seconds: 60
    packages: [jepsen/internal/roundtrip]
    paths: [processor/internal/column, processor/decode, processor/sqljob/databasetypes.go, processor/emit/mysql, processor/emit/postgres, processor/emit/internal/rounding,
      processor/encode, docs/reference/types.md]
  - name: captures
    seconds: 580
    packages: [processor/capture/postgres, jepsen/internal/captures]
    paths: [processor/capture, region/jobs/capturing, internal/captured, processor/plan/capture.go, processor/job/capture.go, processor/rows/truncates.go,
      docs/guides/capture.md, docs/guides/tables.md, region/jobs/writing, region/api/dml]
  - name: captures-mysql
    seconds: 240
    packages: [processor/capture/mysql]
    paths: [processor/capture, jepsen/mysql]
  - name: cliffs
    seconds: 480
    packages: [region/api/read]
    paths: [processor/rows, processor/frame, region/shard, region/shard/totals, region/flow/feeding, region/flow/emission]
  - name: engine
    seconds: 130
    packages: [processor/worker, processor/bounded, processor/job, processor/remote, processor/rows, processor/rows/join, processor/rows/over,
      processor/sql/dialect, processor/sql/transpile, processor/sql/query, processor/sql/scalar, processor/sqljob, region/api/pgwire, jepsen/cases]
    paths: [processor/expr, processor/plan, processor/decode]
  - name: compose
    seconds: 320
    packages: [jepsen/compose]
    paths: [processor/sql, processor/sqljob, processor/job, processor/plan, processor/rows, processor/bounded, region/api/ddl, docs/reference/sql-limits.md]
  - name: commands
    seconds: 80
    packages: [cmd/watershed, cmd/watershed/internal/dev, bench]
    paths: [cmd/watershed]
  - name: kafka
    seconds: 240
    packages: [log/kafka, jepsen/kafka]
    paths: [log/kafka, go.mod]
  - name: release
    seconds: 120
    packages: [deploy]
    paths: [deploy]
  - name: harness
    seconds: 60
    packages: [jepsen, jepsen/browser, jepsen/internal/outlet, jepsen/internal/play, jepsen/internal/sandbox, jepsen/internal/series,
      jepsen/internal/workload/changes, jepsen/internal/workload/folds, jepsen/internal/workload/matrix, jepsen/internal/workload/random, jepsen/internal/workload/sinks, jepsen/internal/workload/stages, jepsen/internal/workload/switches]
  - name: parity
    seconds: 50
    packages: [jepsen/internal/parity]
    paths: [jepsen/internal/scenario, processor/sql/dialect, processor/sql/rewrite, processor/sql/bind, processor/sql/logical, processor/sqljob, processor/plan, processor/rows, region/flow/emission, region/flow/feeding,
      region/shard/outbox]
  - name: edits
    seconds: 300
    packages: [jepsen/internal/edits]
    paths: [processor/inherit, processor/batcher/cutover.go, processor/sqljob, region/jobs/backfill, region/jobs/switching, region/wan/peer/copy.go, region/api/service, region/jobs/lifecycle, region/jobs/progress]

  - name: e2e-sql
    seconds: 160
    e2e: [aggregates, differential, nested, numbers, ordinary, quiettopic, randomframes, run, run_bad, sqlport, sqlstored, subscribe, tpch, tpchmemory]
    paths: [processor/sql, processor/sqljob, processor/rows, region/api/pgwire]
  - name: e2e-rescale
    seconds: 120
    e2e: [rescalestate]
    paths: [processor/worker, region/jobs/switching, region/wan/peer/copy.go, region/jobs/workflow]
  - name: e2e-jobs
    seconds: 160
    e2e: [compacted, devjobs, expired, graph, history, invalidchange, largecopy, marketplace, now, psql, readers, renamedfield, replace, residency, someregions, stall, start, widerfilter, windows]
    paths: [processor/inherit, region/jobs/backfill, processor/sqljob/project, processor/topicscan, region/api/ddl, examples/marketplace, processor/job, processor/plan, processor/worker, region/jobs/coordinator, region/jobs/switching, region/flow/feeding, region/wan/upkeep]
  - name: e2e-sinks
    seconds: 200
    e2e: [appends, chained, compaction, cutover, flat, future, health, jointtl, once, openwindows, outage, restated, selected, sharedsinks, sinktargets, sinkwriters, stagedsinks, targets, valkey]
    paths: [internal/sinks, processor/emit, processor/encode, region/flow/emission, region/flow/repair, region/wan/absence, region/wan/stepdown, region/wan/autoflip, region/wan/freshness]
  - name: e2e-mysql
    seconds: 120
    e2e: [mysql]
    paths: [processor/emit/mysql, internal/sinks/mysql.go, processor/sql/dialect/mysql.go]
  - name: e2e-handoff
    seconds: 200
    e2e: [handoff]
    paths: [region/flow/emission/handoff.go, region/shard/handoff.go, region/shard/outbox/handoff.go, region/jobs/switching/rescale.go]
  - name: e2e-functions
    seconds: 100
    e2e: [faultyprocessor, folds, functions, pipes, recorded, reload]
    paths: [processor/fold, processor/pipe, processor/remote, region/flow/folding]
  - name: e2e-failover
    seconds: 210
    e2e: [autopartial, drill, forced, ledger, ownedtables, owner, pausedowner, staledisk, takeover, witness]
    paths: [failover, region/wan/owner]
  - name: e2e-catalog
    seconds: 100
    e2e: [catalog]
    paths: [jepsen/e2e/orders_test.go, region/shard/catalog, region/shard/ownedlog, region/jobs/coordinator, region/wan/owner, region/jobs/workflow]
  - name: e2e-regions
    seconds: 280
    e2e: [addregion, longabsence, lostregion, real, regions, removeregion, tables]
    paths: [region/wan/peer, region/jobs/link, region/jobs/workflow, region/shard]
  - name: e2e-restore
    seconds: 120
    e2e: [archive, checkpoint, lostall, manual, mirror, mirroracls, procedure, rejectedacls, runbook, split]
    paths: [log/archive, log/mirror, region/node/backup, region/raft/checkpoint, docs/operations, docs/runbook.md]
  - name: e2e-groups
    seconds: 340
    e2e: [groups]
    paths: [log/mirror/groups, region/flow/barrier, region/api/service/barrier.go, cmd/watershed/internal/setup/acls.go, docs/guides/consumer-failover.md]
  - name: e2e-nodes
    seconds: 90
    e2e: [badconditions, cut, devnodes, diskcorruption, diskfull, diskhang, elastic, grow, node, nodereplacement, placement]
    paths: [region/raft/group, region/raft/placement, region/raft/reassignment, region/raft/replica, region/raft/router, region/node/admission, region/base/datadir]
  - name: e2e-soak
    seconds: 100
    e2e: [soak]
    paths: [region/api/read, region/raft/group/tidy.go, region/raft/group/retention.go, keyspace/reclaim.go, keyspace/losses.go, region/base/config/memory.go]
  - name: e2e-manual
    seconds: 210
    e2e: [apipage, formats, httppage, inferred, install, pulsar, readme, reference, tutorial]
    paths: [README.md, docs/overview.md, docs/tutorial.md, docs/guides, docs/reference, examples]
  - name: e2e-console
    seconds: 160
    e2e: [console, consolejob, cost, demo, monitoring, traces]
    paths: [region/api/console, region/api/summary, region/api/metrics, region/base/trace, cmd/watershed/internal/demo]
  - name: e2e-teams
    seconds: 60
    e2e: [marked, teams]
    paths: [region/api/access, region/api/service, region/jobs/lifecycle, region/api/redact, proto/watershed/v1, docs/operations/teams.md, docs/runbook.md]
  - name: e2e-kubernetes
    seconds: 130
    e2e: [helm, kubernetes, machines, production]
    paths: [deploy, cmd/watershed/internal/setup, region/base/config, jepsen/kube, docs/operations]
  - name: cluster
    seconds: 380
    e2e: [kubelet]
    paths: [deploy/helm, deploy/image, cmd/watershed/internal/controller, cmd/watershed/internal/setup/releases.go, cmd/watershed/internal/setup/memory.go, jepsen/kube]
  - name: e2e-billing
    seconds: 340
    e2e: [billing]
    paths: [examples/billing, jepsen/e2e/billingshop_test.go, region/jobs/coordinator, region/jobs/switching, region/jobs/lifecycle/replayplan.go, region/wan/peer/copy.go]
  - name: e2e-alerts
    seconds: 300
    e2e: [alerts, balanced, bulk]
    paths: [jepsen/e2e/alertsconnector_test.go, region/flow/consistency, region/shard/cut, region/shard/step.go, region/shard/cuts.go, processor/job/transactions.go]
  - name: e2e-fraud
    seconds: 150
    e2e: [fraud]
    paths: [examples/fraud, processor/capture, processor/pattern, region/flow/emission, region/jobs/switching]
  - name: e2e-debezium
    seconds: 200
    e2e: [debezium]
    paths: [jepsen/debezium, processor/job/transactions.go, processor/plan/transactions.go, processor/internal/evaluator/origin.go,
      processor/internal/evaluator/position.go, processor/operator/repeats.go, processor/rows/truncates.go]
  - name: e2e-upgrade
    seconds: 600
    e2e: [released, upgrade]
    paths: [jepsen/e2e/builds_test.go, jepsen/e2e/trials_test.go, internal/format, processor/job/cutover.go, processor/migrate, proto/watershed, region/shard, docs/upgrade.md]
  - name: fixtures
    seconds: 600
    packages: [jepsen/fixtures]
    paths: [internal/format, processor/migrate, region/node/migrate, processor/job, processor/plan, crdt, keyspace, region/shard, region/raft/group, region/raft/checkpoint,
      region/flow/emission, processor/emit, log/embedded, go.mod]

  - {name: demo, seconds: 70, paths: [cmd/watershed/internal/demo]}
  - {name: elections, seconds: 60, paths: [failover/election]}
  - {name: spin, seconds: 60, paths: [failover/spin]}
  - {name: arm64, seconds: 60, paths: [crdt, processor/expr/internal/elementary]}
  - {name: minio, seconds: 60, paths: [internal/objects, region/raft/checkpoint]}
  - {name: pulsar, seconds: 120, paths: [log/pulsar, processor/emit/pulsar, jepsen/pulsar]}
  - {name: iceberg, seconds: 200, paths: [cmd/watershed-iceberg, processor/emit/files, log/archive]}
  - {name: schedules, seconds: 240, paths: [jepsen/internal, region/shard, region/wan/peer, region/wan/owner, region/flow/emission]}
  - {name: simulation, seconds: 600, paths: [jepsen/internal, jepsen/found, jepsen/recordings, jepsen/simulations.sh, failover/election, region/wan/owner, region/wan/absence, region/wan/liveness]}
  - {name: database, seconds: 100, paths: [jepsen/internal/workload/database, processor/emit/postgres, processor/emit/internal/deferred, processor/emit/internal/fence, region/flow/emission]}
  - {name: sinks, seconds: 120, paths: [processor/emit, internal/transaction, log/kafka]}
  - {name: sdks, seconds: 120, paths: [processor/sdk, processor/conformance, proto/watershed/processor]}
  - {name: client, seconds: 60, paths: [proto/python, proto/watershed/v1]}
  - {name: site, seconds: 40, paths: [docs, mkdocs.yml, .ci/site-requirements.txt]}
