// Package metrics exports the state of a node's shards, jobs and peers to Prometheus.
//
// Its metrics can be summed over nodes and regions. So a job's figures come only from the leaders of its shards, and its
// records from the one command that applied each to shard 0. No label is called job, region or node: those are the
// scraper's own. A time is a Unix time in seconds, 0 before there is one, and an unknown figure is left out.
package metrics
