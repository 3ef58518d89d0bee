# Alerts for Prometheus. Targets have the label `region`, as in prometheus.yaml. docs/runbook.md says what to do about each alert. The
# tests are in alerts_test.yaml: promtool test rules alerts_test.yaml
groups:
  - name: watershed
    rules:
      # This rule and the next name the scrape jobs of prometheus.yaml. Change them if yours have other names.
      - alert: WatershedRegionSilent
        expr: max by (job, region) (up{job="watershed"}) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "No node of {{ $labels.region }} can be scraped: the region is lost, or the scraper is locked out."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-region-is-lost

      - alert: WatershedScrapeFails
        expr: up{job=~"watershed.*"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} can't be scraped, so its other alerts can't fire."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-down

      - alert: WatershedNodeDown
        expr: min by (job, region, peer_node) (watershed_node_down) == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "No other node of {{ $labels.region }} hears {{ $labels.peer_node }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-down

      - alert: WatershedNodeStale
        expr: max by (job, region, instance) (watershed_stale) == 1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.region }} serves stale results."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-stale

      - alert: WatershedShardWithoutLeader
        expr: min by (job, region, shard) (watershed_shard_leaderless) == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: Shard {{ $labels.shard }} of {{ $labels.region }} has no leader and takes no writes.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-shard-has-no-leader

      - alert: WatershedNodeOverloaded
        expr: watershed_probe_slack_seconds > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Node {{ $labels.instance }} is overloaded, so failovers take longer.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-overloaded

      - alert: WatershedReplicaDamaged
        expr: watershed_replica_damaged == 1
        labels: {severity: ticket}
        annotations:
          summary: The copy of shard {{ $labels.shard }} on {{ $labels.instance }} is damaged and out.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-replica-is-damaged

      - alert: WatershedRegionsDiffer
        expr: max by (job, region, job_name, shard) (watershed_audit_differing) == 1
        labels: {severity: page}
        annotations:
          summary: The state of {{ $labels.job_name }} in shard {{ $labels.shard }} of {{ $labels.region }} differs from another region's.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#regions-differ

      - alert: WatershedRegionsApart
        expr: time() - min by (job, region, peer) (watershed_peer_heard_timestamp_seconds) > 30
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.region }} has not heard from {{ $labels.peer }} for {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#regions-dont-hear-each-other

      - alert: WatershedReplicationFallsBehind
        expr: >-
          max by (job, region, peer) (watershed_peer_lag_records) > 1000
          and deriv(max by (job, region, peer) (watershed_peer_lag_records)[10m:30s]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.region }} falls further behind {{ $labels.peer }}: {{ $value }} records."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#replication-falls-behind

      - alert: WatershedNextLossNeedsAPerson
        expr: max by (job, region) (watershed_owner_lacking_regions) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Were {{ $labels.region }} lost now, no other region could take over its shards by itself.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#nobody-could-take-over

      - alert: WatershedRegionNotReady
        expr: max by (job, region, check) (watershed_takeover_obstacles) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.region }} could not take over now: the check of {{ $labels.check }} fails."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-region-is-not-ready

      - alert: WatershedWritesLost
        expr: sum by (job, region) (watershed_owner_conflicts) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} lost writes are unresolved in the ledger of {{ $labels.region }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#writes-were-lost

      - alert: WatershedJobCannotWiden
        expr: max by (job, job_name) (watershed_job_autoscale_state{state=~"no_spare_cores|changing|failed|widening"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: The job {{ $labels.job_name }} needs more shards, and has not got them.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-job-does-not-widen

      - alert: WatershedSourceStopped
        expr: sum by (job, region) (watershed_worker_stopped_sources) > 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value }} sources of {{ $labels.region }} are stopped, and are not read."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-partition-is-stopped

      - alert: WatershedCaptureHoldsLog
        expr: max by (job, target) (watershed_capture_held_bytes) > 5e9
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The database {{ $labels.target }} keeps more than 5 GB of its log for a capture."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind

      - alert: WatershedCaptureBehind
        expr: max by (job, target) (watershed_capture_lag_bytes) > 1e9
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "The capture of {{ $labels.target }} is more than 1 GB behind the database's log."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind

      - alert: WatershedSnapshotWaits
        expr: >-
          sum by (job, target) (watershed_capture_tables{state="snapshot"}) > 0
          and sum by (job, target) (rate(watershed_capture_snapshot_rows_total[5m])) == 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "A snapshot of {{ $labels.target }} reads no rows."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind

      - alert: WatershedClocksDiffer
        expr: max by (job, region, origin) (abs(watershed_job_clock_offset_seconds)) > 30
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "The time that now() has from {{ $labels.origin }} differs from the clock of {{ $labels.region }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#clocks-differ

      - alert: WatershedSourceBehind
        expr: >-
          sum by (job, region, job_name, origin, topic) (watershed_source_lag_records) > 1000
          and deriv(sum by (job, region, job_name, origin, topic) (watershed_source_lag_records)[10m:30s]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.region }} falls behind topic {{ $labels.topic }} with job {{ $labels.job_name }}: {{ $value }} records."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-partition-falls-behind

      - alert: WatershedKafkaGone
        expr: max by (job, region) (watershed_kafka_connected) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: The Kafka of {{ $labels.region }} answers none of its nodes.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#kafka-does-not-answer

      - alert: WatershedWindowsLate
        expr: time() - max by (job, region, job_name, origin, topic, partition) (watershed_job_slowest_source_timestamp_seconds) > 300
        for: 5m
        labels: {severity: page}
        annotations:
          summary: >-
            Windows of {{ $labels.job_name }} in {{ $labels.region }} wait for {{ $labels.origin }}/{{ $labels.topic }}/{{ $labels.partition }}.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#windows-stay-open

      # A node waits 25 s before it counts work as stalled. Regions that can't be reached are left to WatershedRegionsApart.
      - alert: WatershedWorkStalls
        expr: >-
          max by (job, region, job_name, kind) (watershed_stalled_seconds unless on (job, instance, kind)
          label_replace(watershed_peer_unreachable_shards != 0, "kind", "peer", "", "")) > 0
        labels: {severity: page}
        annotations:
          summary: "Work of {{ $labels.job_name }} in {{ $labels.region }} is due and has not moved for {{ $value | humanizeDuration }}: {{ $labels.kind }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#work-stalls

      - alert: WatershedRowsWait
        expr: sum by (job, region, job_name, reason) (watershed_job_held_shards or watershed_fold_waiting_shards) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "Rows of {{ $labels.job_name }} are not sent from {{ $value }} shards of {{ $labels.region }}: {{ $labels.reason }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-wait

      - alert: WatershedRecordsInvalid
        expr: >-
          sum by (job, region, job_name) (rate(watershed_job_records_total{outcome="invalid"}[15m]))
          / sum by (job, region, job_name) (rate(watershed_job_records_total[15m])) > 0.001
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the records of {{ $labels.job_name }} in {{ $labels.region }} are invalid, and do not count."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#records-are-invalid

      - alert: WatershedSchemaChanged
        expr: sum by (job, region, job_name, topic) (watershed_schema_changes) > 0
        for: 20s
        labels: {severity: page}
        annotations:
          summary: "A field that {{ $labels.job_name }} reads has disappeared from {{ $labels.topic }} in {{ $labels.region }}, or its type no longer fits."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-sources-schema-has-changed

      - alert: WatershedPipeRowsRejected
        expr: >-
          sum by (job, region, pipe) (
          (watershed_pipe_rejected_rows_total unless last_over_time(watershed_pipe_rejected_rows_total[1h] offset 15m))
          or increase(watershed_pipe_rejected_rows_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "Rows of the pipe {{ $labels.pipe }} are too large for its topic in {{ $labels.region }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-were-rejected

      # The counter begins with the first such row, which increase() does not see.
      - alert: WatershedRowsRejected
        expr: >-
          sum by (job, region, job_name, kind) (
          (watershed_job_rejected_rows_total unless last_over_time(watershed_job_rejected_rows_total[1h] offset 15m))
          or increase(watershed_job_rejected_rows_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "A {{ $labels.kind }} sink of {{ $labels.job_name }} has rejected rows in {{ $labels.region }}."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-were-rejected

      - alert: WatershedRepairOwed
        expr: sum by (job, region, job_name, sink) (watershed_sink_repairs_owed{state=~"running|waiting"}) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "Sink {{ $labels.sink }} of {{ $labels.job_name }} is not repaired yet, and may hold wrong rows."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-repair-does-not-end

      - alert: WatershedDiskFilling
        expr: >-
          predict_linear(watershed_disk_free_bytes[6h], 86400) < watershed_disk_reserved_bytes
          and watershed_disk_free_bytes < 0.9 * max_over_time(watershed_disk_free_bytes[6h])
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} will stop ingesting within a day, because its disk is filling."
          description: &largest-job >-
            {{ with printf "topk(1, sum by (job_name) (watershed_job_disk_bytes{job=%q, region=%q}))" $labels.job $labels.region | query -}}
            The largest job is {{ . | first | label "job_name" }}, with {{ . | first | value | humanize1024 }}B. Give it a retention or a ttl, or add disk space.
            {{- end }}
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-disk-is-full

      - alert: WatershedDiskNearlyFull
        expr: watershed_disk_free_bytes < 2 * watershed_disk_reserved_bytes
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left."
          description: *largest-job
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-disk-is-full

      - alert: WatershedCheckpointOld
        expr: >-
          time() - max by (job, region) (watershed_checkpoint_timestamp_seconds)
          > 4 * max by (job, region) (watershed_checkpoint_interval_seconds)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The newest checkpoint of {{ $labels.region }} is {{ $value | humanizeDuration }} old.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#checkpoints-are-old

      # If your issuer makes certificates for less than a month, lower the two weeks (in seconds) to a quarter of their life.
      - alert: WatershedCertificateEnds
        expr: watershed_certificate_expiry_timestamp_seconds - time() < 1209600
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: The {{ $labels.file }} of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-certificate-ends

      # It waits a day, so that a token which was made for a few hours raises nothing.
      - alert: WatershedTokenEnds
        expr: min by (job, name) (watershed_token_expiry_timestamp_seconds) - time() < 604800 > 0
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: The token of {{ $labels.name }} ends in {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-token-ends

      - alert: WatershedAccessFileBroken
        expr: watershed_access_file_broken == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} can't use its new {{ $labels.file }} files, and would not start again."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#new-tls-files-or-tokens-are-not-used

      - alert: WatershedConfigFileBroken
        expr: watershed_config_file_broken == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} can't use its new configuration file, and would not start again."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-nodes-file-cant-be-used

  # These need the mirrors to be scraped.
  - name: watershed-mirrors
    rules:
      - alert: WatershedMirrorHalted
        expr: max by (job, region, origin, topic) (watershed_mirror_halted) == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "The copy of {{ $labels.origin }}/{{ $labels.topic }} in {{ $labels.region }} has stopped for good."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-copy-of-another-regions-topic-has-stopped

      - alert: WatershedMirrorBehind
        expr: >-
          max by (job, region, origin) (watershed_mirror_behind_seconds) > 60
          or max by (job, region, origin) (watershed_mirror_unanswered) == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The copies of {{ $labels.origin }} in {{ $labels.region }} lack records."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-mirror-is-behind

      - alert: WatershedGroupOffsetsStale
        expr: >-
          max by (job, region, origin, group) (watershed_mirror_group_age_seconds) > 60
          or max by (job, region, origin) (watershed_mirror_offsets_failing) == 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "Consumers that move from {{ $labels.origin }} to {{ $labels.region }} would find no current offsets."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-consumer-groups-offsets-are-stale

  # These need the mirrors that write an archive to be scraped.
  - name: watershed-archive
    rules:
      - alert: WatershedArchiveBehind
        expr: max by (job, region, archive, topic) (watershed_archive_behind_seconds) > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The archive of {{ $labels.topic }} in {{ $labels.region }} is {{ $value | humanizeDuration }} behind.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-is-behind

      - alert: WatershedArchiveUnanswered
        expr: watershed_archive_unanswered == 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} can't learn which topics to archive."
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-is-behind

      - alert: WatershedArchiveHasAHole
        expr: sum by (job, region, archive, topic) (watershed_archive_lost_offsets_total) > 0
        labels: {severity: ticket}
        annotations:
          summary: Kafka in {{ $labels.region }} deleted {{ $value }} offsets of {{ $labels.topic }} before they were archived.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-has-a-hole

  # This needs the committers of Iceberg tables to be scraped. It suits an --every of up to 10 minutes.
  - name: watershed-iceberg
    rules:
      - alert: WatershedIcebergBehind
        expr: min by (job, region, table) (watershed_iceberg_behind_seconds) > 900
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The Iceberg table {{ $labels.table }} is {{ $value | humanizeDuration }} behind.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#an-iceberg-table-is-behind

  # These compare regions. Leave the group out if a Prometheus scrapes only some of them.
  - name: watershed-across-regions
    rules:
      - alert: WatershedShardOwnedByNobody
        expr: max by (job, shard) (watershed_owner_epoch) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: No region owns shard {{ $labels.shard }}. Owned tables there take no writes, and no rows go out.
          runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#nobody-owns-a-shard
