package worker

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
)

// FieldStats is what a worker has noticed in the records of a source, since it got that source. It is zero until one could be read.
type FieldStats struct {
	Records    uint64
	Whole      bool // they are all that the source has had
	Suspicions []fieldstats.Suspicion
}

// observe makes the new statistics of a main task or a pipe go on from what earlier tasks have seen, and returns it.
func (f *feeder) observe(s crdt.Source, fieldStats *fieldstats.Stats) *fieldstats.Stats {
	f.mu.Lock()
	defer f.mu.Unlock()
	if earlier := f.mu.fieldStats[s]; earlier != nil {
		fieldStats.CopyFrom(earlier)
	}
	return fieldStats
}

// keepFieldStats copies a task's statistics for the reports. They may be nil.
func (f *feeder) keepFieldStats(s crdt.Source, fieldStats *fieldstats.Stats) {
	if fieldStats == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.fieldStats[s] == nil {
		f.mu.fieldStats[s] = new(fieldstats.Stats)
	}
	f.mu.fieldStats[s].CopyFrom(fieldStats)
}

// forgetFieldStatsLocked drops those of sources that have gone to another worker, which may see what disproves them.
func (f *feeder) forgetFieldStatsLocked() {
	for s := range f.mu.fieldStats {
		if _, assigned := f.mu.sources[s]; !assigned {
			delete(f.mu.fieldStats, s)
			f.reportChangesLocked(s, nil, time.Time{})
		}
	}
}

func (f *feeder) fieldStatsLocked(s crdt.Source) FieldStats {
	fieldStats := f.mu.fieldStats[s]
	if fieldStats == nil {
		return FieldStats{}
	}
	changes := f.reportChangesLocked(s, fieldStats.SchemaChanges(), time.Now())
	if changes == nil && !fieldStats.Readable() {
		return FieldStats{}
	}
	return FieldStats{fieldStats.Records, fieldStats.Whole, append(changes, fieldStats.Suspicions()...)}
}
