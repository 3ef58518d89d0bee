package worker

import (
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor"
)

// Sight is what a worker has noticed in the records of a source, since it got that source. It is zero until one could be read.
type Sight struct {
	Records    uint64
	Whole      bool // they are all that the source has had
	Suspicions []processor.Suspicion
}

// observe makes the new Sight of a main task or a pipe go on from what earlier tasks have seen, and returns it.
func (f *feeder) observe(s crdt.Source, sight *processor.Sight) *processor.Sight {
	f.mu.Lock()
	defer f.mu.Unlock()
	if earlier := f.mu.sights[s]; earlier != nil {
		sight.CopyFrom(earlier)
	}
	return sight
}

// keepSight copies a task's Sight for the reports. It may be nil.
func (f *feeder) keepSight(s crdt.Source, sight *processor.Sight) {
	if sight == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.sights[s] == nil {
		f.mu.sights[s] = new(processor.Sight)
	}
	f.mu.sights[s].CopyFrom(sight)
}

// forgetSightsLocked drops those of sources that have gone to another worker, which may see what disproves them.
func (f *feeder) forgetSightsLocked() {
	for s := range f.mu.sights {
		if _, assigned := f.mu.sources[s]; !assigned {
			delete(f.mu.sights, s)
			f.reportChangesLocked(s, nil, time.Time{})
		}
	}
}

func (f *feeder) sightLocked(s crdt.Source) Sight {
	sight := f.mu.sights[s]
	if sight == nil {
		return Sight{}
	}
	changes := f.reportChangesLocked(s, sight.SchemaChanges(), time.Now())
	if changes == nil && !sight.Readable() {
		return Sight{}
	}
	return Sight{sight.Records, sight.Whole, append(changes, sight.Suspicions()...)}
}
