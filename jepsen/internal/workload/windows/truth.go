package windows

import (
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// outcomes are what can become of a record, in the order of a point's counts.
var outcomes = []string{"counted", "filtered", "late", "implausible", "invalid"}

// entry is what the checkers need of a record. The stream's logs have no gaps, so its index is its offset.
type entry struct {
	key       string // the event's k
	time      int64
	watermark int64 // of its partition, after it
	// afterSilence says that its partition may have counted as idle just before it.
	afterSilence bool
}

// digest returns the entries of each source. start is that of the journal.
func digest(topic string, records []stream.Record, start time.Time, outOfOrderness int64) map[oracle.Source][]entry {
	logs, sent := map[oracle.Source][]entry{}, map[oracle.Source]time.Time{}
	for _, r := range records {
		source := oracle.Source{Region: r.Region, Topic: topic, Partition: r.Partition}
		var event stream.Event
		_ = json.Unmarshal(r.Value, &event) // garbage has no time
		e := entry{key: event.K, time: event.TS, watermark: watermarkAt(logs[source], int64(len(logs[source])))}
		if e.time != 0 && e.time <= r.Time.Add(stream.MaxFuture).UnixMilli() {
			e.watermark = max(e.watermark, e.time-outOfOrderness)
		}
		// The broker took the record before it no sooner than that was sent, and this one no later than it has arrived here. Half
		// of idle_after is enough, since a node's clock may run fast.
		e.afterSilence = start.Add(r.Arrived).Sub(sent[source]) >= stream.IdleAfter/2
		logs[source], sent[source] = append(logs[source], e), r.Time
	}
	return logs
}

// watermarkAt returns a partition's watermark after the records below an offset.
func watermarkAt(log []entry, offset int64) int64 {
	if offset == 0 {
		return math.MinInt64
	}
	return log[offset-1].watermark
}

// mayIdle reports whether a partition may have counted as idle at an offset from one to another, both included.
func mayIdle(log []entry, from, to int64) bool {
	return to == int64(len(log)) || slices.ContainsFunc(log[from:to+1], func(e entry) bool { return e.afterSilence })
}

// truth is what the oracle makes of the whole logs for one job.
type truth struct {
	rows []oracle.Row
	// fates has, for each record, the index of its outcome.
	fates map[oracle.Source][]uint8
}

func newTruth(j *job, logs []oracle.Partition) (truth, error) {
	result, err := j.oracle.Run(logs)
	t := truth{result.Rows, map[oracle.Source][]uint8{}}
	for _, log := range logs {
		t.fates[oracle.Source{Region: log.Region, Topic: log.Topic, Partition: log.Number}] = make([]uint8, len(log.Records))
	}
	for _, a := range slices.Concat(result.Aside, result.Filtered) {
		t.fates[a.Source][a.Offset] = uint8(slices.Index(outcomes, a.Reason))
	}
	return t, err
}

// counts returns the outcomes of a source's records below an offset.
func (t truth) counts(source oracle.Source, offset int64) []uint64 {
	counts := make([]uint64, len(outcomes))
	for _, fate := range t.fates[source][:offset] {
		counts[fate]++
	}
	return counts
}
