package switching

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Cause says why a generation lacks records. The numbers travel between regions.
type Cause uint8

// The last two matter only if the log's region does not take part in the switch: otherwise it speaks for its logs itself.
const (
	Sealed Cause = iota + 1
	Removed
	Trimmed // the log had lost them when the generation began
	Behind
)

// Lack says that a generation lacks records of a region that another one has. It names the log in which they are latest.
type Lack struct {
	Of     crdt.GenerationID // the one that has them
	Region crdt.RegionID
	Cause  Cause
	Coming bool // they are being copied, or read from a mirror's copy
	Log    string
	Offset int64 // that the generation has reached there
	Until  int64 // a time after their events; catalog.NeverWhole for the rows of a table, which don't age
}

// Gone reports whether the log's region will never read the records.
func (l Lack) Gone() bool { return l.Cause == Sealed || l.Cause == Removed }

// addLack keeps one Lack of each kind in a list.
func addLack(list []Lack, l Lack) []Lack {
	for i, x := range list {
		if x.Of == l.Of && x.Region == l.Region && x.Cause == l.Cause && x.Coming == l.Coming {
			if l.Until > x.Until {
				list[i] = l
			}
			return list
		}
	}
	return append(list, l)
}

// Lacks compares a generation with the others of its job in a shard, source by source.
func Lacks(st *shard.State, g *shard.Generation) (list []Lack) {
	for _, other := range st.Siblings(g) {
		for _, origin := range other.Origins() {
			inherits := st.Inherits(g, origin)
			for has := range other.Sources(origin) {
				for i := range g.Plan.Sources() {
					if l, lacks := lackOf(st, g, &g.Plan.Sources()[i], other, has); lacks {
						l.Coming = inherits
						list = addLack(list, l)
					}
				}
			}
		}
	}
	return list
}

// lackOf compares one input of a generation with a source of another.
func lackOf(st *shard.State, g *shard.Generation, in *plan.Input, other *shard.Generation, has *shard.SourceState) (_ Lack, lacks bool) {
	source := has.Source
	source.Input = uint16(in.Index)
	// Only a compacted topic's own region can copy it anew.
	recopied := cmp.Or(in.CopyOf, in.Topic) == cmp.Or(other.Plan.Sources()[has.Source.Input].CopyOf, source.Topic) && !g.Declared(source.Region)
	until := other.AfterEvents(has)
	if (in.Topic != source.Topic && !recopied) || has.Unread() || until == crdt.MinTime {
		return Lack{}, false
	}
	own, _ := g.SourceState(source)
	behind := own.Point.Offset < has.Point.Offset
	trimmed := own.First != nil && has.First != nil && own.First.Offset > has.First.Offset && (in.Table || !startsLater(st, g, other))
	trimmed = trimmed && !st.Inheritance(g).Suffices(source, own.First.Offset)
	l := Lack{Of: other.ID, Region: source.Region, Offset: own.Point.Offset, Until: until}
	switch {
	case !behind && !trimmed:
		return Lack{}, false
	case st.Regions().Removed(source.Region):
		l.Cause = Removed
	case behind && st.Seals().Sealed(catalog.LogOf(source)):
		l.Cause = Sealed
	case trimmed:
		l.Cause = Trimmed
	default:
		l.Cause = Behind
	}
	if in.Table || until == crdt.MaxTime {
		l.Until = catalog.NeverWhole
	}
	l.Log = fmt.Sprintf("%s/%s/%d", source.Region, source.Topic, source.Partition)
	return l, true
}

// startsLater reports whether a generation skips more of a log than another on purpose.
func startsLater(st *shard.State, g, other *shard.Generation) bool {
	mine, _ := st.Lineage(g).Generation(g.ID)
	theirs, _ := st.Lineage(g).Generation(other.ID)
	return mine.ReadsFrom() > theirs.ReadsFrom()
}

// UnreadUntil returns a time after every event that the job's other generations have from sealed logs and removed regions, and that g
// will never get.
func UnreadUntil(st *shard.State, g *shard.Generation) int64 {
	until := int64(crdt.MinTime)
	for _, l := range Lacks(st, g) {
		if l.Gone() && !l.Coming {
			until = max(until, l.Until)
		}
	}
	return until
}

// LostUntil returns a time after every event that a log has lost before a record with a timestamp. read is such a time as a generation
// knows it from reading those events, or crdt.MaxTime. lead is the greatest by which it has seen one ahead of its timestamp.
func LostUntil(in *plan.Input, read, lead, timestamp int64) int64 {
	switch most := in.MaxLead(lead); {
	case most != plan.NoMaxFuture:
		return min(read, timestamp+most+1)
	case read == crdt.MaxTime: // nothing bounds the lost events, and their timestamps are the best guess
		return timestamp + 1
	}
	return read
}

// ThroughStages returns a time after every row that the last stage reads, and that may depend on events before a time.
func ThroughStages(j *plan.Plan, until int64) int64 {
	reads := slices.Repeat([]int64{until}, len(j.Stages))
	for _, e := range j.Edges() {
		until, next := reads[e.From], j.Stages[e.To]
		switch w := j.Stages[e.From].Window; {
		case until == crdt.MinTime || until >= catalog.NeverWhole || w.Kind == keyspace.Global:
		case w.Kind == keyspace.Session:
			until += w.Size + j.MaxSession
		case next.Window.Original() != w.Original(): // else it has the same windows, which are whole as soon
			until = w.Original().EndOfLast(until - 1)
		}
		reads[e.To] = max(reads[e.To], until)
	}
	return reads[len(reads)-1]
}
