# Each alert fires when it should, and not otherwise: promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - name: a shard without a leader is one that no node knows a leader of
    interval: 15s
    input_series:
      - {series: 'watershed_shard_leaderless{job="w", region="a", instance="a-1", shard="0"}', values: "1x20"}
      - {series: 'watershed_shard_leaderless{job="w", region="a", instance="a-2", shard="0"}', values: "1x20"}
      - {series: 'watershed_shard_leaderless{job="w", region="a", instance="a-1", shard="1"}', values: "1x20"}
      - {series: 'watershed_shard_leaderless{job="w", region="a", instance="a-2", shard="1"}', values: "0x20"}
      - {series: 'watershed_shard_leaderless{job="w", region="b", instance="b-1", shard="0"}', values: "0x20"}
    alert_rule_test:
      - {eval_time: 0s, alertname: WatershedShardWithoutLeader}
      - eval_time: 1m
        alertname: WatershedShardWithoutLeader
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, shard: "0"}
            exp_annotations:
              summary: Shard 0 of a has no leader and takes no writes.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-shard-has-no-leader

  - name: only a lasting overload is reported
    interval: 1m
    input_series:
      - {series: 'watershed_probe_slack_seconds{job="w", region="a", instance="a-1"}', values: "2x12"}
      - {series: 'watershed_probe_slack_seconds{job="w", region="a", instance="a-2"}', values: "0x5 2x6"}
    alert_rule_test:
      - eval_time: 11m
        alertname: WatershedNodeOverloaded
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, instance: a-1}
            exp_annotations:
              summary: Node a-1 is overloaded, so failovers take longer.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-overloaded

  - name: a stale node is named after two minutes, also if its reason changes
    interval: 1m
    input_series:
      - {series: 'watershed_stale{job="w", region="a", instance="a-1", reason="isolated"}', values: "1 1 0 0"}
      - {series: 'watershed_stale{job="w", region="a", instance="a-1", reason="lagging"}', values: "0 0 1 0"}
      - {series: 'watershed_stale{job="w", region="b", instance="b-1", reason="lagging"}', values: "0 1 0 0"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedNodeStale}
      - eval_time: 2m
        alertname: WatershedNodeStale
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, instance: a-1}
            exp_annotations:
              summary: a-1 in a serves stale results.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-stale
      - {eval_time: 3m, alertname: WatershedNodeStale}

  - name: work that stalls is named at once, except for a region that can't be reached
    interval: 15s
    input_series:
      - {series: 'watershed_stalled_seconds{job="w", region="a", instance="a-1", job_name="surge", kind="rows"}', values: "0 0 25 40 0"}
      - {series: 'watershed_stalled_seconds{job="w", region="a", instance="a-1", job_name="surge", kind="peer"}', values: "0 0 25 40 55"}
      - {series: 'watershed_stalled_seconds{job="w", region="a", instance="a-2", job_name="surge", kind="rows"}', values: "0x4"}
      - {series: 'watershed_peer_unreachable_shards{job="w", region="a", instance="a-1", peer="b"}', values: "0 2 2 2 0"}
    alert_rule_test:
      - {eval_time: 15s, alertname: WatershedWorkStalls}
      - eval_time: 30s
        alertname: WatershedWorkStalls
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: surge, kind: rows}
            exp_annotations:
              summary: "Work of surge in a is due and has not moved for 25s: rows."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#work-stalls
      - eval_time: 1m
        alertname: WatershedWorkStalls
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: surge, kind: peer}
            exp_annotations:
              summary: "Work of surge in a is due and has not moved for 55s: peer."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#work-stalls

  - name: cells that differ are named at once, and once for a region, until they are mended
    interval: 15s
    input_series:
      - {series: 'watershed_audit_differing{job="w", region="a", instance="a-1", job_name="surge", shard="3"}', values: "_ _ 1 1 stale"}
      - {series: 'watershed_audit_differing{job="w", region="a", instance="a-2", job_name="surge", shard="3"}', values: "_ _ 1 stale"}
    alert_rule_test:
      - {eval_time: 15s, alertname: WatershedRegionsDiffer}
      - eval_time: 30s
        alertname: WatershedRegionsDiffer
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: surge, shard: "3"}
            exp_annotations:
              summary: The state of surge in shard 3 of a differs from another region's.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#regions-differ
      - {eval_time: 1m, alertname: WatershedRegionsDiffer}

  - name: a damaged replica is named at once
    interval: 15s
    input_series:
      - {series: 'watershed_replica_damaged{job="w", region="a", instance="a-1", shard="0"}', values: "0x3 1x3"}
      - {series: 'watershed_replica_damaged{job="w", region="a", instance="a-2", shard="0"}', values: "0x9"}
    alert_rule_test:
      - {eval_time: 30s, alertname: WatershedReplicaDamaged}
      - eval_time: 90s
        alertname: WatershedReplicaDamaged
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, instance: a-1, shard: "0"}
            exp_annotations:
              summary: The copy of shard 0 on a-1 is damaged and out.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-replica-is-damaged

  - name: regions are apart when one node has not heard from the other for long
    interval: 15s
    input_series:
      - {series: 'watershed_peer_heard_timestamp_seconds{job="w", region="a", instance="a-1", peer="b"}', values: "0+15x20"}
      - {series: 'watershed_peer_heard_timestamp_seconds{job="w", region="a", instance="a-2", peer="b"}', values: "0+15x4 60x20"}
      - {series: 'watershed_peer_heard_timestamp_seconds{job="w", region="a", instance="a-1", peer="c"}', values: "0+15x20"}
    alert_rule_test:
      - {eval_time: 90s, alertname: WatershedRegionsApart}
      - eval_time: 3m
        alertname: WatershedRegionsApart
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, peer: b}
            exp_annotations:
              summary: a has not heard from b for 2m 0s.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#regions-dont-hear-each-other

  - name: a region that lacks another for its takeover waits ten minutes
    interval: 15s
    input_series:
      - {series: 'watershed_owner_lacking_regions{job="w", region="a", instance="a-1", shard="0"}', values: "0x60"}
      - {series: 'watershed_owner_lacking_regions{job="w", region="a", instance="a-1", shard="1"}', values: "1x60"}
      - {series: 'watershed_owner_lacking_regions{job="w", region="b", instance="b-1", shard="1"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 9m, alertname: WatershedNextLossNeedsAPerson}
      - eval_time: 11m
        alertname: WatershedNextLossNeedsAPerson
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a}
            exp_annotations:
              summary: Were a lost now, no other region could take over its shards by itself.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#nobody-could-take-over

  - name: replication falls behind when its lag grows, and not while it catches up
    interval: 15s
    input_series:
      - {series: 'watershed_peer_lag_records{job="w", region="a", instance="a-1", peer="b"}', values: "0+100x120"}
      - {series: 'watershed_peer_lag_records{job="w", region="a", instance="a-1", peer="c"}', values: "9000-10x120"}
    alert_rule_test:
      - {eval_time: 10m, alertname: WatershedReplicationFallsBehind}
      - eval_time: 15m
        alertname: WatershedReplicationFallsBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, peer: b}
            exp_annotations:
              summary: "a falls further behind b: 6000 records."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#replication-falls-behind

  - name: a source is behind when its lag grows, over all nodes that read it
    interval: 15s
    input_series:
      - {series: 'watershed_source_lag_records{job="w", region="a", instance="a-1", job_name="surge", origin="a", topic="rides"}', values: "0+100x120"}
      - {series: 'watershed_source_lag_records{job="w", region="a", instance="a-2", job_name="surge", origin="a", topic="rides"}', values: "0x120"}
      - {series: 'watershed_source_lag_records{job="w", region="a", instance="a-1", job_name="surge", origin="a", topic="pings"}', values: "9000-10x120"}
    alert_rule_test:
      - {eval_time: 10m, alertname: WatershedSourceBehind}
      - eval_time: 15m
        alertname: WatershedSourceBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, job_name: surge, origin: a, topic: rides}
            exp_annotations:
              summary: "a falls behind topic rides with job surge: 6000 records."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-partition-falls-behind

  - name: Kafka is gone when it answers no node of the region
    interval: 15s
    input_series:
      - {series: 'watershed_kafka_connected{job="w", region="a", instance="a-1"}', values: "0x20"}
      - {series: 'watershed_kafka_connected{job="w", region="a", instance="a-2"}', values: "1x4 0x16"}
      - {series: 'watershed_kafka_connected{job="w", region="b", instance="b-1"}', values: "1x20"}
      - {series: 'watershed_kafka_connected{job="w", region="b", instance="b-2"}', values: "0x20"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedKafkaGone}
      - eval_time: 3m
        alertname: WatershedKafkaGone
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a}
            exp_annotations:
              summary: The Kafka of a answers none of its nodes.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#kafka-does-not-answer

  - name: windows are late when the slowest source stands still, and not when none is waited for
    interval: 15s
    input_series:
      - series: 'watershed_job_slowest_source_timestamp_seconds{job="w", region="a", instance="a-1", job_name="surge", origin="b", topic="rides", partition="3"}'
        values: "10x60"
      - series: 'watershed_job_slowest_source_timestamp_seconds{job="w", region="a", instance="a-1", job_name="shop", origin="a", topic="orders", partition="0"}'
        values: "0+15x60"
      - series: 'watershed_job_slowest_source_timestamp_seconds{job="w", region="a", instance="a-1", job_name="quiet", origin="a", topic="nights", partition="0"}'
        values: "0 stale"
    alert_rule_test:
      - {eval_time: 9m, alertname: WatershedWindowsLate}
      - eval_time: 11m
        alertname: WatershedWindowsLate
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: surge, origin: b, topic: rides, partition: "3"}
            exp_annotations:
              summary: Windows of surge in a wait for b/rides/3.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#windows-stay-open

  - name: rows that wait are told by reason, with the number of shards
    interval: 15s
    input_series:
      - {series: 'watershed_job_held_shards{job="w", region="a", instance="a-1", job_name="surge", reason="sink"}', values: "2x40"}
      - {series: 'watershed_job_held_shards{job="w", region="a", instance="a-2", job_name="surge", reason="sink"}', values: "1x40"}
      - {series: 'watershed_job_held_shards{job="w", region="a", instance="a-2", job_name="shop", reason="sink"}', values: "1x8 0x32"}
    alert_rule_test:
      - {eval_time: 4m, alertname: WatershedRowsWait}
      - eval_time: 6m
        alertname: WatershedRowsWait
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: surge, reason: sink}
            exp_annotations:
              summary: "Rows of surge are not sent from 3 shards of a: sink."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-wait

  - name: a disk is nearly full at twice what is reserved
    interval: 15s
    input_series:
      - {series: 'watershed_disk_free_bytes{job="w", region="a", instance="a-1"}', values: "1610612736x40"}
      - {series: 'watershed_disk_reserved_bytes{job="w", region="a", instance="a-1"}', values: "1073741824x40"}
      - {series: 'watershed_disk_free_bytes{job="w", region="a", instance="a-2"}', values: "3221225472x40"}
      - {series: 'watershed_disk_reserved_bytes{job="w", region="a", instance="a-2"}', values: "1073741824x40"}
      - {series: 'watershed_job_disk_bytes{job="w", region="a", instance="a-1", job_name="sales"}', values: "1073741824x40"}
      - {series: 'watershed_job_disk_bytes{job="w", region="a", instance="a-2", job_name="sales"}', values: "1073741824x40"}
      - {series: 'watershed_job_disk_bytes{job="w", region="a", instance="a-1", job_name="clicks"}', values: "1610612736x40"}
    alert_rule_test:
      - {eval_time: 4m, alertname: WatershedDiskNearlyFull}
      - eval_time: 6m
        alertname: WatershedDiskNearlyFull
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, instance: a-1}
            exp_annotations:
              summary: a-1 has 1.5GiB left.
              description: The largest job is sales, with 2GiB. Give it a retention or a ttl, or add disk space.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-disk-is-full

  - name: a disk that loses 10 GB an hour is reported while it has hours left, and one that loses 0.1 GB is not
    interval: 1m
    input_series:
      - {series: 'watershed_disk_free_bytes{job="w", region="a", instance="a-1"}', values: "100000000000-166666666x120"}
      - {series: 'watershed_disk_reserved_bytes{job="w", region="a", instance="a-1"}', values: "1073741824x120"}
      - {series: 'watershed_disk_free_bytes{job="w", region="a", instance="a-2"}', values: "100000000000-1666666x120"}
      - {series: 'watershed_disk_reserved_bytes{job="w", region="a", instance="a-2"}', values: "1073741824x120"}
      - {series: 'watershed_job_disk_bytes{job="w", region="a", instance="a-1", job_name="sales"}', values: "1073741824x120"}
    alert_rule_test:
      - {eval_time: 80m, alertname: WatershedDiskFilling}
      - {eval_time: 100m, alertname: WatershedDiskNearlyFull}
      - eval_time: 100m
        alertname: WatershedDiskFilling
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, instance: a-1}
            exp_annotations:
              summary: a-1 will stop ingesting within a day, because its disk is filling.
              description: The largest job is sales, with 1GiB. Give it a retention or a ttl, or add disk space.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-disk-is-full

  - name: a checkpoint is old after four intervals, by the node that knows the newest
    interval: 15s
    input_series:
      - {series: 'watershed_checkpoint_timestamp_seconds{job="w", region="a", instance="a-1"}', values: "0x60"}
      - {series: 'watershed_checkpoint_timestamp_seconds{job="w", region="a", instance="a-2"}', values: "0+15x8 120x52"}
      - {series: 'watershed_checkpoint_interval_seconds{job="w", region="a", instance="a-1"}', values: "15x60"}
      - {series: 'watershed_checkpoint_interval_seconds{job="w", region="a", instance="a-2"}', values: "15x60"}
    alert_rule_test:
      - {eval_time: 7m, alertname: WatershedCheckpointOld}
      - eval_time: 9m
        alertname: WatershedCheckpointOld
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a}
            exp_annotations:
              summary: The newest checkpoint of a is 7m 0s old.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#checkpoints-are-old

  - name: a shard is owned by nobody when no region says that it does
    interval: 15s
    input_series:
      - {series: 'watershed_owner_epoch{job="w", region="a", instance="a-1", shard="0"}', values: "3x20"}
      - {series: 'watershed_owner_epoch{job="w", region="b", instance="b-1", shard="0"}', values: "0x20"}
      - {series: 'watershed_owner_epoch{job="w", region="a", instance="a-1", shard="1"}', values: "0x20"}
      - {series: 'watershed_owner_epoch{job="w", region="b", instance="b-1", shard="1"}', values: "0x20"}
    alert_rule_test:
      - {eval_time: 30s, alertname: WatershedShardOwnedByNobody}
      - eval_time: 2m
        alertname: WatershedShardOwnedByNobody
        exp_alerts:
          - exp_labels: {severity: page, job: w, shard: "1"}
            exp_annotations:
              summary: No region owns shard 1. Owned tables there take no writes, and no rows go out.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#nobody-owns-a-shard

  - name: a certificate is told of two weeks before its end
    interval: 1m
    input_series:
      - {series: 'watershed_certificate_expiry_timestamp_seconds{job="w", instance="a-1", file="cert"}', values: "1210800x60"}
      - {series: 'watershed_certificate_expiry_timestamp_seconds{job="w", instance="a-1", file="ca"}', values: "99999999x60"}
    alert_rule_test:
      - {eval_time: 19m, alertname: WatershedCertificateEnds}
      - eval_time: 50m
        alertname: WatershedCertificateEnds
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, instance: a-1, file: cert}
            exp_annotations:
              summary: The cert of a-1 ends in 13d 23h 30m 0s.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-certificate-ends

  - name: a token is told of in its last week, unless it is short-lived
    interval: 1m
    input_series:
      - {series: 'watershed_token_expiry_timestamp_seconds{job="w", instance="a-1", name="ci"}', values: "262800x1500"}
      - {series: 'watershed_token_expiry_timestamp_seconds{job="w", instance="a-1", name="guest"}', values: "3600x1500"}
    alert_rule_test:
      - eval_time: 25h
        alertname: WatershedTokenEnds
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, name: ci}
            exp_annotations:
              summary: The token of ci ends in 2d 0h 0m 0s.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-token-ends

  - name: files that can't be used are told of unless they are mended soon
    interval: 1m
    input_series:
      - {series: 'watershed_access_file_broken{job="w", instance="a-1", file="tls"}', values: "0 1 1 0 1x20"}
      - {series: 'watershed_config_file_broken{job="w", instance="a-1"}', values: "0 1 1 0 1x20"}
    alert_rule_test:
      - {eval_time: 8m, alertname: WatershedAccessFileBroken}
      - eval_time: 10m
        alertname: WatershedAccessFileBroken
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, instance: a-1, file: tls}
            exp_annotations:
              summary: a-1 can't use its new tls files, and would not start again.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#new-tls-files-or-tokens-are-not-used
      - {eval_time: 8m, alertname: WatershedConfigFileBroken}
      - eval_time: 10m
        alertname: WatershedConfigFileBroken
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, instance: a-1}
            exp_annotations:
              summary: a-1 can't use its new configuration file, and would not start again.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-nodes-file-cant-be-used

  - name: an Iceberg table that is behind is told of
    interval: 1m
    input_series:
      - {series: 'watershed_iceberg_behind_seconds{job="i", region="a", table="streams.rides"}', values: "0+60x40"}
      - {series: 'watershed_iceberg_behind_seconds{job="i", region="a", table="streams.pings"}', values: "59x40"}
    alert_rule_test:
      - {eval_time: 15m, alertname: WatershedIcebergBehind}
      - eval_time: 30m
        alertname: WatershedIcebergBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: i, region: a, table: streams.rides}
            exp_annotations:
              summary: The Iceberg table streams.rides is 30m 0s behind.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#an-iceberg-table-is-behind

  - name: an archive that is behind, cut off or overtaken is told of
    interval: 1m
    input_series:
      - {series: 'watershed_archive_behind_seconds{job="m", region="a", archive="/lake", topic="rides", partition="0"}', values: "0+60x40"}
      - {series: 'watershed_archive_behind_seconds{job="m", region="a", archive="/lake", topic="pings", partition="0"}', values: "5x40"}
      - {series: 'watershed_archive_unanswered{job="m", instance="m-1", archive="/lake"}', values: "1 0 1x38"}
      - {series: 'watershed_archive_lost_offsets_total{job="m", region="a", archive="/lake", topic="rides", partition="0"}', values: "0x20 7x19"}
    alert_rule_test:
      - {eval_time: 15m, alertname: WatershedArchiveBehind}
      - {eval_time: 15m, alertname: WatershedArchiveUnanswered}
      - {eval_time: 15m, alertname: WatershedArchiveHasAHole}
      - eval_time: 30m
        alertname: WatershedArchiveBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: m, region: a, archive: /lake, topic: rides}
            exp_annotations:
              summary: The archive of rides in a is 30m 0s behind.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-is-behind
      - eval_time: 30m
        alertname: WatershedArchiveUnanswered
        exp_alerts:
          - exp_labels: {severity: ticket, job: m, instance: m-1, archive: /lake}
            exp_annotations:
              summary: m-1 can't learn which topics to archive.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-is-behind
      - eval_time: 30m
        alertname: WatershedArchiveHasAHole
        exp_alerts:
          - exp_labels: {severity: ticket, job: m, region: a, archive: /lake, topic: rides}
            exp_annotations:
              summary: Kafka in a deleted 7 offsets of rides before they were archived.
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#the-archive-has-a-hole

  - name: a region is silent when none of its nodes can be scraped
    interval: 1m
    input_series:
      - {series: 'up{job="watershed", region="a", instance="a-1"}', values: "0x9"}
      - {series: 'up{job="watershed", region="a", instance="a-2"}', values: "1x3 0x5"}
      - {series: 'up{job="other", region="b", instance="x"}', values: "0x9"}
    alert_rule_test:
      - {eval_time: 3m, alertname: WatershedRegionSilent}
      - eval_time: 6m
        alertname: WatershedRegionSilent
        exp_alerts:
          - exp_labels: {severity: page, job: watershed, region: a}
            exp_annotations:
              summary: "No node of a can be scraped: the region is lost, or the scraper is locked out."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-region-is-lost

  - name: a node or mirror that can't be scraped is named, unless it only restarts
    interval: 1m
    input_series:
      - {series: 'up{job="watershed-mirrors", region="a", instance="m-1"}', values: "0 0 1 0x9"}
      - {series: 'up{job="other", region="a", instance="x"}', values: "0x12"}
    alert_rule_test:
      - {eval_time: 7m, alertname: WatershedScrapeFails}
      - eval_time: 9m
        alertname: WatershedScrapeFails
        exp_alerts:
          - exp_labels: {severity: ticket, job: watershed-mirrors, region: a, instance: m-1}
            exp_annotations:
              summary: "m-1 can't be scraped, so its other alerts can't fire."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-down

  - name: a node is down when no other hears it, whatever it says of them
    interval: 1m
    input_series:
      - {series: 'watershed_node_down{job="w", region="a", instance="a-1", peer_node="a-3"}', values: "1x9"}
      - {series: 'watershed_node_down{job="w", region="a", instance="a-2", peer_node="a-3"}', values: "1x9"}
      - {series: 'watershed_node_down{job="w", region="a", instance="a-2", peer_node="a-1"}', values: "0x9"}
      - {series: 'watershed_node_down{job="w", region="a", instance="a-3", peer_node="a-1"}', values: "1x9"}
    alert_rule_test:
      - {eval_time: 4m, alertname: WatershedNodeDown}
      - eval_time: 6m
        alertname: WatershedNodeDown
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, peer_node: a-3}
            exp_annotations:
              summary: "No other node of a hears a-3."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-node-is-down

  - name: a region is not ready while one of its nodes has an obstacle
    interval: 1m
    input_series:
      - {series: 'watershed_takeover_obstacles{job="w", region="a", instance="a-1", check="sink"}', values: "2x9 0"}
      - {series: 'watershed_takeover_obstacles{job="w", region="a", instance="a-2", check="sink"}', values: "0x10"}
      - {series: 'watershed_takeover_obstacles{job="w", region="a", instance="a-1", check="mirror"}', values: "0x10"}
    alert_rule_test:
      - {eval_time: 4m, alertname: WatershedRegionNotReady}
      - {eval_time: 10m, alertname: WatershedRegionNotReady}
      - eval_time: 6m
        alertname: WatershedRegionNotReady
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, check: sink}
            exp_annotations:
              summary: "a could not take over now: the check of sink fails."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-region-is-not-ready

  - name: lost writes are counted over all shards, until they are settled
    interval: 1m
    input_series:
      - {series: 'watershed_owner_conflicts{job="w", region="a", instance="a-1", shard="0"}', values: "0 30x3 0"}
      - {series: 'watershed_owner_conflicts{job="w", region="a", instance="a-2", shard="1"}', values: "0 2x3 0"}
    alert_rule_test:
      - {eval_time: 0m, alertname: WatershedWritesLost}
      - {eval_time: 5m, alertname: WatershedWritesLost}
      - eval_time: 3m
        alertname: WatershedWritesLost
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a}
            exp_annotations:
              summary: "32 lost writes are unresolved in the ledger of a."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#writes-were-lost

  - name: stopped sources are told of, also when they move to another node
    interval: 1m
    input_series:
      - {series: 'watershed_worker_stopped_sources{job="w", region="a", instance="a-1"}', values: "2 2 0x5"}
      - {series: 'watershed_worker_stopped_sources{job="w", region="a", instance="a-2"}', values: "0 0 2x3 0"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedSourceStopped}
      - {eval_time: 6m, alertname: WatershedSourceStopped}
      - eval_time: 3m
        alertname: WatershedSourceStopped
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a}
            exp_annotations:
              summary: "2 sources of a are stopped, and are not read."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-partition-is-stopped

  - name: a slot that holds much of the log is told of
    interval: 1m
    input_series:
      - {series: 'watershed_capture_held_bytes{job="w", region="a", target="postgres:shop"}', values: "100 6000000000x9"}
    alert_rule_test:
      - {eval_time: 3m, alertname: WatershedCaptureHoldsLog}
      - eval_time: 8m
        alertname: WatershedCaptureHoldsLog
        exp_alerts:
          - exp_labels: {severity: page, job: w, target: "postgres:shop"}
            exp_annotations:
              summary: "The database postgres:shop keeps more than 5 GB of its log for a capture."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind

  - name: a capture that lags is told of, and a snapshot only once it reads no more rows
    interval: 1m
    input_series:
      - {series: 'watershed_capture_lag_bytes{job="w", region="a", target="mysql:shop"}', values: "100 2000000000x40"}
      - {series: 'watershed_capture_tables{job="w", region="a", target="mysql:shop", state="snapshot"}', values: "1x41"}
      - {series: 'watershed_capture_snapshot_rows_total{job="w", region="a", target="mysql:shop"}', values: "0+100x20 2000x20"}
    alert_rule_test:
      - {eval_time: 10m, alertname: WatershedCaptureBehind}
      - {eval_time: 25m, alertname: WatershedSnapshotWaits}
      - eval_time: 20m
        alertname: WatershedCaptureBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, target: "mysql:shop"}
            exp_annotations:
              summary: "The capture of mysql:shop is more than 1 GB behind the database's log."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind
      - eval_time: 40m
        alertname: WatershedSnapshotWaits
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, target: "mysql:shop"}
            exp_annotations:
              summary: "A snapshot of mysql:shop reads no rows."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-capture-is-behind

  - name: a wrong clock is told of, and a tick's delay is not
    interval: 1m
    input_series:
      - {series: 'watershed_job_clock_offset_seconds{job="w", region="a", instance="a-1", job_name="j", origin="a"}', values: "-2x6"}
      - {series: 'watershed_job_clock_offset_seconds{job="w", region="a", instance="a-1", job_name="j", origin="b"}', values: "3600x4 -2 -2"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedClocksDiffer}
      - {eval_time: 6m, alertname: WatershedClocksDiffer}
      - eval_time: 3m
        alertname: WatershedClocksDiffer
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b}
            exp_annotations:
              summary: "The time that now() has from b differs from the clock of a."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#clocks-differ

  - name: many invalid records are told of, and a stray one is not
    interval: 1m
    input_series:
      - {series: 'watershed_job_records_total{job="w", region="a", instance="a-1", job_name="surge", outcome="aggregated"}', values: "0+900x20"}
      - {series: 'watershed_job_records_total{job="w", region="a", instance="a-1", job_name="surge", outcome="invalid"}', values: "0+100x20"}
      - {series: 'watershed_job_records_total{job="w", region="a", instance="a-1", job_name="fares", outcome="aggregated"}', values: "0+900x20"}
      - {series: 'watershed_job_records_total{job="w", region="a", instance="a-1", job_name="fares", outcome="invalid"}', values: "0x9 1x10"}
    alert_rule_test:
      - {eval_time: 4m, alertname: WatershedRecordsInvalid}
      - eval_time: 20m
        alertname: WatershedRecordsInvalid
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, job_name: surge}
            exp_annotations:
              summary: "10% of the records of surge in a are invalid, and do not count."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#records-are-invalid

  - name: a changed schema is told of while it lasts
    interval: 1m
    input_series:
      - {series: 'watershed_schema_changes{job="w", region="a", instance="a-1", job_name="invoices", topic="customers"}', values: "_ 1 1 0"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedSchemaChanged}
      - {eval_time: 3m, alertname: WatershedSchemaChanged}
      - eval_time: 2m
        alertname: WatershedSchemaChanged
        exp_alerts:
          - exp_labels: {severity: page, job: w, region: a, job_name: invoices, topic: customers}
            exp_annotations:
              summary: "A field that invoices reads has disappeared from customers in a, or its type no longer fits."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-sources-schema-has-changed

  - name: a pipe's first rejected row is told of
    interval: 1m
    input_series:
      - {series: 'watershed_pipe_rejected_rows_total{job="w", region="a", instance="a-1", pipe="scores"}', values: "_ _ 1x30"}
    alert_rule_test:
      - {eval_time: 25m, alertname: WatershedPipeRowsRejected}
      - eval_time: 5m
        alertname: WatershedPipeRowsRejected
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, pipe: scores}
            exp_annotations:
              summary: "Rows of the pipe scores are too large for its topic in a."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-were-rejected

  - name: the first rejected row is told of, and so is each later one
    interval: 1m
    input_series:
      - {series: 'watershed_job_rejected_rows_total{job="w", region="a", instance="a-1", job_name="surge", kind="postgres"}', values: "_ _ 1x30 2x30"}
    alert_rule_test:
      - {eval_time: 1m, alertname: WatershedRowsRejected}
      - {eval_time: 25m, alertname: WatershedRowsRejected}
      - {eval_time: 55m, alertname: WatershedRowsRejected}
      - eval_time: 5m
        alertname: WatershedRowsRejected
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, job_name: surge, kind: postgres}
            exp_annotations:
              summary: "A postgres sink of surge has rejected rows in a."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-were-rejected
      - eval_time: 35m
        alertname: WatershedRowsRejected
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, job_name: surge, kind: postgres}
            exp_annotations:
              summary: "A postgres sink of surge has rejected rows in a."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#rows-were-rejected

  - name: a repair that is owed for long is told of, and a sink that can't be read is not
    interval: 1m
    input_series:
      - {series: 'watershed_sink_repairs_owed{job="w", region="a", instance="a-1", job_name="surge", sink="kafka", state="waiting"}', values: "1x40"}
      - {series: 'watershed_sink_repairs_owed{job="w", region="a", instance="a-1", job_name="surge", sink="db", state="unreadable"}', values: "1x40"}
    alert_rule_test:
      - {eval_time: 29m, alertname: WatershedRepairOwed}
      - eval_time: 31m
        alertname: WatershedRepairOwed
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, job_name: surge, sink: kafka}
            exp_annotations:
              summary: "Sink kafka of surge is not repaired yet, and may hold wrong rows."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-repair-does-not-end

  - name: one halted partition names its copy
    interval: 1m
    input_series:
      - {series: 'watershed_mirror_halted{job="w", region="a", instance="a-1", origin="b", topic="rides", partition="0"}', values: "0 1x5"}
      - {series: 'watershed_mirror_halted{job="w", region="a", instance="a-1", origin="b", topic="rides", partition="1"}', values: "0x6"}
      - {series: 'watershed_mirror_halted{job="w", region="a", instance="a-1", origin="b", topic="pings", partition="0"}', values: "0x6"}
    alert_rule_test:
      - {eval_time: 0m, alertname: WatershedMirrorHalted}
      - eval_time: 3m
        alertname: WatershedMirrorHalted
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b, topic: rides}
            exp_annotations:
              summary: "The copy of b/rides in a has stopped for good."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-copy-of-another-regions-topic-has-stopped

  - name: offsets are stale when a group's are old, or the mirror can't find the groups
    interval: 1m
    input_series:
      - {series: 'watershed_mirror_offsets_failing{job="w", region="a", instance="a-1", origin="b"}', values: "1x12 0x30"}
      - {series: 'watershed_mirror_group_age_seconds{job="w", region="a", instance="a-1", origin="b", group="billing", topic="paid"}', values: "2x20 0+60x20"}
    alert_rule_test:
      - {eval_time: 9m, alertname: WatershedGroupOffsetsStale}
      - {eval_time: 20m, alertname: WatershedGroupOffsetsStale}
      - eval_time: 11m
        alertname: WatershedGroupOffsetsStale
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b}
            exp_annotations:
              summary: "Consumers that move from b to a would find no current offsets."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-consumer-groups-offsets-are-stale
      - eval_time: 35m
        alertname: WatershedGroupOffsetsStale
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b, group: billing}
            exp_annotations:
              summary: "Consumers that move from b to a would find no current offsets."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-consumer-groups-offsets-are-stale

  - name: a job can't widen only if more shards would help it
    interval: 1m
    input_series:
      - {series: 'watershed_job_autoscale_state{job="w", region="a", instance="a-1", job_name="large", state="failed"}', values: "1x40"}
      - {series: 'watershed_job_autoscale_state{job="w", region="a", instance="a-1", job_name="hot", state="skewed"}', values: "1x40"}
    alert_rule_test:
      - {eval_time: 29m, alertname: WatershedJobCannotWiden}
      - eval_time: 31m
        alertname: WatershedJobCannotWiden
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, job_name: large}
            exp_annotations:
              summary: "The job large needs more shards, and has not got them."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-job-does-not-widen

  - name: a mirror is behind when it lags, or has never reached its origin
    interval: 1m
    input_series:
      - {series: 'watershed_mirror_unanswered{job="w", region="a", instance="a-1", origin="b"}', values: "1x12 0x30"}
      - {series: 'watershed_mirror_behind_seconds{job="w", region="a", instance="a-1", origin="b", topic="rides", partition="0"}', values: "0x20 0+60x20"}
    alert_rule_test:
      - {eval_time: 9m, alertname: WatershedMirrorBehind}
      - {eval_time: 20m, alertname: WatershedMirrorBehind}
      - eval_time: 11m
        alertname: WatershedMirrorBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b}
            exp_annotations:
              summary: "The copies of b in a lack records."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-mirror-is-behind
      - eval_time: 35m
        alertname: WatershedMirrorBehind
        exp_alerts:
          - exp_labels: {severity: ticket, job: w, region: a, origin: b}
            exp_annotations:
              summary: "The copies of b in a lack records."
              runbook_url: https://github.com/watershed-db/watershed/blob/main/docs/runbook.md#a-mirror-is-behind
