package worker

import (
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
)

// changeLingers is how long a change that a writer's schema has proved is reported after its last record. So it shows also while only some
// of a topic's producers have it.
const changeLingers = 15 * time.Minute

// noticedChange is a fieldstats.SchemaChange that a feeder knows of.
type noticedChange struct {
	last     int64     // the offset of its last record,
	at       time.Time // and when that was noticed
	reported bool
}

// reportChangesLocked replaces the changes of a source, and returns those to warn of. It logs and counts them too.
func (f *feeder) reportChangesLocked(s crdt.Source, changes []fieldstats.SchemaChange, now time.Time) (warnings []fieldstats.Suspicion) {
	before := f.mu.changes[s]
	if len(before)+len(changes) == 0 {
		return nil
	}
	after := map[string]noticedChange{}
	for _, c := range changes {
		n, known := before[c.What]
		if !known || n.last != c.Last {
			n.last, n.at = c.Last, now
		}
		n.reported = c.Ongoing || now.Sub(n.at) < changeLingers
		if after[c.What] = n; !n.reported {
			continue
		}
		hint := strings.ToValidUTF8(c.Explain(fmt.Sprintf("%s offset %d", s, c.First)), "?")
		warnings = append(warnings, fieldstats.Suspicion{What: c.What, Hint: hint, Proved: true})
		if !before[c.What].reported && f.omissions.Due(c.What) {
			f.logger.Warn("the schema of a source has changed", "change", c.What, "source", s.String(), "offset", c.First)
		}
	}
	more := len(warnings)
	for _, n := range before {
		if n.reported {
			more--
		}
	}
	f.w.metrics.schemaChanges.WithLabelValues(f.job.Name, s.Topic).Add(float64(more))
	f.mu.changes[s] = after
	if len(after) == 0 {
		delete(f.mu.changes, s)
	}
	return warnings
}

// forgetChanges takes those of a feeder that has ended out of the metric.
func (f *feeder) forgetChanges() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.mu.fieldStats)
	for s := range f.mu.changes {
		f.reportChangesLocked(s, nil, time.Time{})
	}
}
