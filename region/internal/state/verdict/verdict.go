// Package verdict decides about records that crash their processor: when a case may be opened, how it is decided, and which
// Advances a shard refuses for it. It is pure: region/shard keeps the verdicts, and region/workflow asks the regions.
package verdict

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Format is the first format of shards that has verdicts.
const Format = 5

// Bounds. Beyond the first two, the processor counts as broken, not the records.
const (
	MaxPerHour       = 10 // of one source
	MaxPerGeneration = 1000
	maxLive          = 20_000 // of all jobs: shards are told of them in one command
)

// ErrEntered says that the registry has the verdict already, or a later decision on its record.
var ErrEntered = errors.New("it is entered already")

// Enter is the command that opens a case, or decides one. It is valid only in the region that owns shard 0.
type Enter struct {
	Epoch   uint64 // of the owner
	Verdict registry.Verdict
}

// SetEpoch names the epoch by which the region owns the registry.
func (c *Enter) SetEpoch(epoch uint64) { c.Epoch = epoch }

// AppendBody appends the command's encoding.
func (c *Enter) AppendBody(b []byte) []byte {
	return c.Verdict.AppendTo(binary.AppendUvarint(b, c.Epoch))
}

// ReadBody decodes what AppendBody wrote.
func (c *Enter) ReadBody(r *registry.Reader) { c.Epoch, c.Verdict = r.Uvarint(), r.Verdict() }

// Entry returns the entry that the command adds to a registry, or why it adds none.
func (c *Enter) Entry(r *registry.Registry) (registry.Entry, error) {
	v, e := c.Verdict, r.Next(c.Epoch, registry.VerdictEntered)
	if err := Admit(r, v); err != nil {
		return e, err
	}
	if v.Finding == registry.Open {
		v.Case = e.Generation
	}
	e.File = v.AppendTo(nil)
	return e, nil
}

// Admit returns why a registry does not accept a verdict, or nil.
func Admit(r *registry.Registry, v registry.Verdict) error {
	if !slices.ContainsFunc(r.Jobs(), func(e registry.Entry) bool { return e.Generation == v.Generation }) {
		return errors.New("its job is gone")
	}
	list := r.VerdictsOf(v.Generation)
	i, known := slices.BinarySearchFunc(list, v, registry.CompareVerdicts)
	switch {
	case known && (v.Finding == registry.Open || list[i].Finding != registry.Open):
		return ErrEntered
	case v.Finding == registry.Open:
		return roomFor(r, v)
	case !known || list[i].Case != v.Case: // the entry that the shards were told of was rolled back, so they may have continued
		return errors.New("its case is not open")
	}
	return nil
}

// roomFor returns why another case may not be opened, or nil.
func roomFor(r *registry.Registry, v registry.Verdict) error {
	list, lately := r.VerdictsOf(v.Generation), 0
	for _, x := range list {
		if x.Source != v.Source {
			continue
		}
		if x.Finding == registry.Open {
			return fmt.Errorf("the regions have yet to agree on offset %d", x.Offset)
		}
		if age := v.Time - x.Time; max(age, -age) < time.Hour.Milliseconds() {
			lately++
		}
	}
	switch {
	case lately >= MaxPerHour && !mutant.On("verdict-for-every-record"):
		return fmt.Errorf("%d records of the source have ended the processor within an hour, so it is taken for broken", lately)
	case len(list) >= MaxPerGeneration:
		return fmt.Errorf("%d records of the job have ended the processor, and no more are passed over", len(list))
	case len(r.Verdicts()) >= maxLive:
		return fmt.Errorf("%d records of all jobs have ended their processors, and no more are passed over", maxLive)
	}
	return nil
}

// Decide returns the finding of an open case. points are those of the source in every shard of every region, each read
// after the shard was told of the case. From then on no shard moves past the record by itself, so any caller at any time
// reaches the same finding.
func Decide(r *registry.Registry, v registry.Verdict, points []crdt.Point) registry.Finding {
	for _, p := range points {
		// A shard that has skipped more records than the registry names was told of a decision that a later owner lacks.
		answered := p.Passed <= passedBelow(r.VerdictsOf(v.Generation), v.Generation, v.Source, p.Offset) || mutant.On("verdict-forgotten-by-the-next-owner")
		if p.Offset > v.Offset && answered && !mutant.On("verdict-whatever-was-taken") {
			return registry.Dismissed
		}
	}
	return registry.Passed
}

// of returns the part of a sorted list that is about one source.
func of(list []registry.Verdict, id crdt.GenerationID, s crdt.Source) []registry.Verdict {
	from, _ := slices.BinarySearchFunc(list, registry.Verdict{Generation: id, Source: s}, registry.CompareVerdicts)
	to := from
	for to < len(list) && list[to].Generation == id && list[to].Source == s {
		to++
	}
	return list[from:to]
}

// passedBelow counts the records of a source below an offset that are skipped.
func passedBelow(list []registry.Verdict, id crdt.GenerationID, s crdt.Source, offset int64) (n uint32) {
	return uint32(lists.Count(of(list, id, s), func(v registry.Verdict) bool { return v.Finding == registry.Passed && v.Offset < offset }))
}
