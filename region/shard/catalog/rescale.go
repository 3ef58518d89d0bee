package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
)

// rescaleVersion is the first byte of a Lineage with a Rescale, which follows the fields of changesVersion.
const rescaleVersion = 4

// MaxRescaleText bounds the bytes of each text of a Rescale.
const MaxRescaleText = 1024

// Phase says how far a Rescale is. The numbers are stored.
type Phase uint8

// The phases, in order. From Pausing to HandingOver the job reads nothing beyond the Stop, and may go back to Copying.
const (
	Copying     Phase = iota + 1 // the new generation gets its state, and catches up
	Pausing                      // workers flush what they have read
	Aligning                     // both generations go on to the Stop, and feed their later stages
	HandingOver                  // both have the same rows: the old sinks finish, and the new ones take their place
	Switched                     // the new generation serves
	Done                         // the old one is deleted
	Cancelled                    // the new one is deleted
)

func (p Phase) String() string {
	return [...]string{"none", "copying", "pausing", "aligning", "handing over", "switched", "done", "cancelled"}[p]
}

// Rescale replaces a job's only generation with one that has the same rows on other shards. It stays in the Lineage when it has ended.
// Its lists are immutable. region/jobs/switching/DESIGN.md has the protocol.
type Rescale struct {
	From, To             crdt.GenerationID
	FromShards, ToShards keyspace.ShardRange
	Phase                Phase
	Attempt              uint32 // how often it has gone back to Copying
	Stop                 Stop   // in Aligning and HandingOver
	EpochStep            uint64 // from HandingOver on: what the switch adds to Lineage.EpochLift
	// Forced says that a new owner of the catalog has switched without knowing whether the sinks were handed over.
	Forced bool
	// Unswitched says that all regions were found in this phase of Copying. So a switch of which a sink tells was lost with their state.
	Unswitched bool
	// Removed lists the regions that have state in the job, and can't copy it themselves. It is sorted.
	Removed []crdt.RegionID

	Reason   string // why it began by itself; "" if a user asked for it
	WaitsFor string // what has held it up
	Failure  string // why the nodes have cancelled it
	// The times are in Unix milliseconds. PausedAt is when the last attempt stopped the job. It ends with the switch, or with a Failure.
	BeganAt, PausedAt, EndedAt int64
}

// Underway reports whether both generations live. r may be nil.
func (r *Rescale) Underway() bool { return r != nil && r.Phase < Done }

// Pending reports whether the switch is still to come. r may be nil.
func (r *Rescale) Pending() bool { return r != nil && r.Phase < Switched }

// Stopped reports whether both generations wait at the Stop. r may be nil.
func (r *Rescale) Stopped() bool { return r.Pending() && r.Phase > Copying }

// Copies reports whether each new shard has one Parent. Otherwise the new generation reads its topics again.
func (r *Rescale) Copies() bool { return r.ToShards.Count%r.FromShards.Count == 0 }

// Parent returns the old shard that has all keys of a new one. Shard 0 is its own if it only tracks the new generation.
func (r *Rescale) Parent(child keyspace.ShardID) keyspace.ShardID {
	if !r.ToShards.Has(child) {
		return 0
	}
	return r.FromShards.At(r.ToShards.Index(child) / keyspace.ShardID(r.ToShards.Count/r.FromShards.Count))
}

// Rescaling reports whether a rescale of the job is under way.
func (l Lineage) Rescaling() bool { return l.Rescale.Underway() }

// RescaleOf returns the job's Rescale if a generation is its old or its new one, and else nil. l may be nil.
func (l *Lineage) RescaleOf(id crdt.GenerationID) *Rescale {
	if l == nil || l.Rescale == nil || (id != l.Rescale.From && id != l.Rescale.To) {
		return nil
	}
	return l.Rescale
}

// Rescale is Lineage.RescaleOf for any generation.
func (r *Catalog) Rescale(id crdt.GenerationID) *Rescale {
	l := r.lineages[r.jobOf[id]]
	return l.RescaleOf(id)
}

// Original returns the entry that began the generation from which one or more rescales have made another, if they have.
func (r *Catalog) Original(id crdt.GenerationID) (e Entry, rescaled bool) {
	for at := r.PositionOf(id); at > 0; at = r.PositionOf(id) {
		e = r.entries[at-1]
		x := e.Lineage.RescaleOf(id)
		if x == nil || x.To != id {
			return e, rescaled
		}
		id, rescaled = x.From, true
	}
	return Entry{}, false
}

// Rescaled returns the Lineage in which the new generation has taken the place of the old one.
func (l Lineage) Rescaled(now int64) Lineage {
	l = l.Clone()
	r := l.Rescale
	r.Phase, r.Stop, r.WaitsFor, r.EndedAt = Switched, Stop{}, "", now
	l.EpochLift += r.EpochStep
	replace := func(id *crdt.GenerationID) {
		if *id == r.From {
			*id = r.To
		}
	}
	replaced := func(t Timeline) Timeline {
		t = slices.Clone(t)
		for i := range t {
			replace(&t[i].Generation)
		}
		return t
	}
	l.Assign(l.Assignment().edited(replaced))
	l.Appends = replaced(l.Appends)
	for i := range l.Cutovers {
		replace(&l.Cutovers[i].Generation)
	}
	for i := range l.Seams {
		replace(&l.Seams[i].Generation)
	}
	from, to := &l.Generations[0], &l.Generations[1]
	to.Rate = from.Rate
	from.Rate, from.Retired = 0, true
	return l
}

// without returns the Rescale after the deletion of a generation.
func (r *Rescale) without(id crdt.GenerationID) *Rescale {
	if !r.Underway() {
		return r
	}
	next := *r
	next.Stop, next.WaitsFor = Stop{}, ""
	switch id {
	case r.From:
		next.Phase = Done
	case r.To:
		next.Phase = Cancelled
	default:
		return r
	}
	return &next
}

// ErrRescaling returns why a job that is Rescaling can't be changed, and what to do.
func (l Lineage) ErrRescaling() error {
	if l.Rescale.Pending() {
		return fmt.Errorf("a rescale to parallelism %d is under way: wait until it has ended, or run `watershed job rescale %s --cancel`", l.Rescale.ToShards.Count, l.Job)
	}
	return fmt.Errorf("the job still keeps its state from before a rescale, and `watershed job show %s` says why: wait, or run `watershed job delete %s --force`", l.Job, l.Generations[0].Label())
}

// checkRescale refuses what would interfere with a rescale that is under way.
func (l Lineage) checkRescale() error {
	if l.Rescaling() && (l.Hold != nil || len(l.Generations) != 2 || l.Generations[0].ID != l.Rescale.From || l.Generations[1].ID != l.Rescale.To) {
		return l.ErrRescaling()
	}
	return nil
}

// beginRescale completes the Rescale of an entry that begins one.
func (r *Catalog) beginRescale(e Entry, shards int) error {
	x := e.Lineage.Rescale
	if x == nil || x.To != (crdt.GenerationID{}) {
		return nil
	}
	x.To, x.ToShards = e.Generation, job.ShardsOf(e.Pinned, shards)
	if serving, _ := r.Serving(e.Lineage.Job); !bytes.Equal(serving.File, e.File) {
		return errors.New("another file was applied meanwhile: try again")
	}
	return nil
}

// inheritVerdicts makes the new generation of a rescale skip the records that the old one does. The catalog must be a clone.
func (r *Catalog) inheritVerdicts(added Entry) {
	x := added.Lineage.RescaleOf(added.Generation)
	if x == nil || len(r.verdicts[x.From]) == 0 {
		return
	}
	r.verdicts = maps.Clone(r.verdicts)
	r.verdicts[x.To] = lists.Map(r.verdicts[x.From], func(v Verdict) Verdict {
		v.Generation = x.To
		return v
	})
	r.changed[VerdictEntered] = added.stamp()
}

func (r *Rescale) appendTo(b []byte) []byte {
	b = append(append(b, r.From[:]...), r.To[:]...)
	b = appendShardRange(appendShardRange(b, r.FromShards), r.ToShards)
	b = binary.AppendUvarint(append(b, byte(r.Phase)), uint64(r.Attempt))
	b = AppendRegions(r.Stop.appendTo(b), r.Removed)
	b = wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(b, r.Reason), r.WaitsFor), r.Failure)
	b = wire.AppendBool(wire.AppendBool(binary.AppendUvarint(b, r.EpochStep), r.Forced), r.Unswitched)
	return binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(b, r.BeganAt), r.PausedAt), r.EndedAt)
}

func (r *Reader) rescale() *Rescale {
	x := &Rescale{
		From: r.Take16(), To: r.Take16(), FromShards: r.shardRange(), ToShards: r.shardRange(),
		Phase: Phase(r.Byte()), Attempt: r.Uint32(), Stop: r.stop(), Removed: r.Regions(),
		Reason: r.Text(MaxRescaleText), WaitsFor: r.Text(MaxRescaleText), Failure: r.Text(MaxRescaleText),
		EpochStep: r.Uvarint(), Forced: r.Bool(), Unswitched: r.Bool(), BeganAt: r.Varint(), PausedAt: r.Varint(), EndedAt: r.Varint(),
	}
	if x.Phase < Copying || x.Phase > Cancelled {
		r.Fail("a rescale in the unknown phase %d", x.Phase)
	}
	return x
}

func appendShardRange(b []byte, shards keyspace.ShardRange) []byte {
	return wire.AppendNumbers(b, uint64(shards.First), uint64(shards.Count))
}

func (r *Reader) shardRange() keyspace.ShardRange {
	shards := keyspace.ShardRange{First: keyspace.ShardID(r.UvarintTo(math.MaxUint16)), Count: int(r.UvarintTo(math.MaxUint16))}
	if shards.Count == 0 {
		r.Fail("a range without shards")
	}
	return shards
}
