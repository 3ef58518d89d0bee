package dialect

import (
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has the options by which Flink holds changes back, so that a sink gets only the last of each key.

const (
	miniBatch        = "table.exec.mini-batch.enabled"
	miniBatchLatency = "table.exec.mini-batch.allow-latency"
	miniBatchSize    = "table.exec.mini-batch.size"

	flushInterval = "sink.buffer-flush.interval"
	flushRows     = "sink.buffer-flush.max-rows"
)

// setBatching gives a view the longest interval for which Flink would hold back its changes.
func (r *result) setBatching(v *sql.CreateView) {
	if !r.isFlink() || !r.hasSink() {
		return
	}
	o := r.sinkOptions(r.of)
	longest := r.batchInterval(o.take(flushInterval), o.take(flushRows))
	if isTrue(r.setting(miniBatch)) {
		longest = max(longest, r.batchInterval(r.setting(miniBatchLatency), r.setting(miniBatchSize)))
	}
	if longest > 0 {
		v.Options = override(v.Options, option(v, "batch_interval", strict.FormatDuration(longest)))
	}
}

// batchInterval returns the milliseconds between batches that end after an interval or a number of rows, or 0. Either may be nil or empty.
func (r *result) batchInterval(interval, rows *sql.Literal) int64 {
	limited := rows != nil && rows.Text != "" && rows.Text != "0"
	switch {
	case limited && rows.Text == "1":
		return 0
	case limited:
		r.note(rows, "ignored: the number of rows that ends a batch. Only its interval does")
	}
	if interval == nil || interval.Text == "" {
		return 0
	}
	return millisOf(interval)
}
