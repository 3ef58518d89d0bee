package shard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/seals"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// load reads the state that a store holds.
func load(cfg *Config, v *keyspace.View) (*State, error) {
	st := newState()
	st.Shard, st.Index, st.Chain = cfg.Shard, v.Index(), v.Chain()
	record, known, err := v.Get(formatKey())
	if err != nil {
		return nil, err
	}
	st.Format, err = readFormat(record, known)
	if err != nil {
		return nil, err
	}
	if st.Index == 0 {
		st.Format = cmp.Or(cfg.Format, format.Newest)
	}
	id, known, err := v.Get(identityKey())
	if err != nil {
		return nil, err
	}
	if known != (st.Index > 0) {
		return nil, fmt.Errorf("%w: the applied Raft index is %d and the stored shard id is %q, but both must be set, or neither. To replace a damaged replica, use `watershed shard rebuild`", catalog.ErrState, st.Index, id)
	}
	if known && !bytes.Equal(id, cfg.identity()) {
		return nil, fmt.Errorf("%w: the stored state was written for another shard, region or set of regions; expected shard %d of %d, in region %s of %s",
			catalog.ErrState, cfg.Shard, cfg.Shards, cfg.Self, cfg.Regions)
	}
	own, known, err := v.Get(ownedlog.Key())
	if err != nil {
		return nil, err
	}
	st.own, err = readOwnership(cfg, own, known, st.Index)
	if err != nil {
		return nil, err
	}
	st.restored = st.own.Incarnation != cfg.founding().Incarnation
	reach, known, err := v.Get(reachKey())
	if err != nil {
		return nil, err
	}
	if known {
		r := readerOf(reach)
		r.RecordVersion()
		st.Unreachable = r.Regions()
		if err := r.Done(); err != nil {
			return nil, fmt.Errorf("%w: %w", catalog.ErrState, err)
		}
	}
	l := loader{st: st, v: v, cfg: cfg}
	l.scan(nameGeneration, l.generation)
	l.scan(nameOrigin, l.origin)
	l.scan(nameAbsence, l.absence)
	l.scan(nameDropped, l.dropped)
	l.scan(nameHidden, l.hidden)
	l.scan(nameSource, l.source)
	l.scan(nameQueried, l.queried)
	l.scan(nameOldest, l.oldest)
	l.scan(nameSteps, l.steps)
	l.scan(namePart, l.part)
	outbox.LoadDirtyRows(l.scanName, func(name *catalog.Reader) outbox.Set { return l.of(name).outboxes })
	l.scanCatalog()
	l.scan(nameNote, l.note)
	l.tells()
	st.regions, st.seals = members.Load(l.scanName), seals.Load(l.scanName)
	st.removed = st.regions.Removed(cfg.Self)
	st.tables = tables.Load(l.scanName)
	l.finishGenerations()
	st.catalog.Sort()
	return st, l.err
}

// finishGenerations derives what follows from all the records of each generation.
func (l *loader) finishGenerations() {
	for _, g := range l.st.generations {
		for _, origin := range g.origins {
			origin.sources.seal()
		}
		if g.Plan != nil { // else the load has failed
			g.outboxes.Loaded(g.outlets())
			l.st.loadShares(g)
		}
	}
	l.st.shelve(LastTell[*catalog.TellLineages](l.st))
}

// loader builds a state from the store's small values, kind by kind. Its first error is sticky.
type loader struct {
	st  *State
	v   *keyspace.View
	cfg *Config
	err error
}

// scan calls f with each value of a kind, and the rest of its name after the kind.
func (l *loader) scan(kind byte, f func(name, value *catalog.Reader)) { l.scanName(name(kind), f) }

// scanCatalog loads the catalog's entries, and what the region has recorded beside them.
func (l *loader) scanCatalog() {
	l.scan(nameEntry, l.entry)
	var merged []catalog.Entry
	l.scan(nameMerged, func(name, value *catalog.Reader) {
		name.Take16()
		merged = append(merged, value.LinkedEntry())
	})
	if l.err == nil {
		l.st.catalog, _ = l.st.catalog.Merged(merged)
	}
	l.scan(nameDecided, l.decided)
	l.scan(nameStopped, l.stopped)
	l.scan(nameWhole, l.whole)
}

// scanName calls f with each value whose name begins with prefix, and the rest of its name.
func (l *loader) scanName(prefix []byte, f func(name, value *catalog.Reader)) {
	if l.err != nil {
		return
	}
	from, to := keyspace.PrefixRange(prefix)
	err := l.v.Scan(from, to, func(key, value []byte) bool {
		n, v := readerOf(bytes.Clone(key[len(from):])), readerOf(bytes.Clone(value))
		f(n, v)
		if err := errors.Join(n.Done(), v.Done()); err != nil {
			l.err = fmt.Errorf("%w: record %q: %w", catalog.ErrState, key, err)
		}
		return l.err == nil
	})
	l.err = errors.Join(l.err, err)
}

func (l *loader) generation(name, value *catalog.Reader) {
	g := &Generation{ID: name.Take16(), origins: map[crdt.RegionID]*originState{}}
	g.readHead(value)
	file, _, err := l.v.Get(fileKey(g.ID))
	if err == nil && value.Err == nil {
		var j *plan.Plan
		j, err = job.LoadIn(l.st.Format, g.Name, bytes.Clone(file), g.Pinned)
		if err == nil {
			g.setPlan(j, l.cfg)
		}
	}
	if err != nil {
		value.Fail("file of generation %x: %v", g.ID, err)
	}
	l.st.setGeneration(g.ID, g)
}

// of returns the generation that a name begins with.
func (l *loader) of(name *catalog.Reader) *Generation {
	g := l.st.generations[name.Take16()]
	if g == nil {
		name.Fail("of no generation")
		g = &Generation{origins: map[crdt.RegionID]*originState{}, outboxes: outbox.NewSet()}
	}
	return g
}

func (l *loader) origin(name, value *catalog.Reader) {
	g, origin := l.of(name), &originState{}
	origin.readHead(value)
	g.origins[crdt.RegionID(name.Rest())] = origin
}

func (l *loader) source(name, value *catalog.Reader) {
	g := l.of(name)
	st := SourceState{Source: name.Source()}
	st.read(value)
	origin := g.origins[st.Source.Region]
	if origin == nil {
		name.Fail("of no origin")
		return
	}
	st.clock = g.IsClock(st.Source)
	origin.sources.put(st, place{})
}

func (l *loader) entry(name, value *catalog.Reader) {
	e := value.Entry()
	name.Take(8)
	if r := l.st.catalog; value.Err == nil && e.Position == r.Position()+1 {
		r.Enter(e)
		return
	}
	value.Fail("registry entry %d out of order", e.Position)
}

func (l *loader) decided(name, value *catalog.Reader) {
	id := crdt.GenerationID(name.Take16())
	if len(name.B) == 0 { // it sorts before the sources that were decided later
		value.RecordVersion()
		l.st.catalog.Decide(id, nil)
		return
	}
	d := catalog.Decided{SourcePoint: crdt.SourcePoint{Source: name.Source()}}
	d.Read(value)
	l.st.catalog.Decide(id, append(l.st.catalog.Decided(id), d))
}

func (l *loader) stopped(name, value *catalog.Reader) {
	id := crdt.GenerationID(name.Take16())
	x := catalog.Stopped{Source: name.Source()}
	if len(value.B) > 0 && value.B[0] == hasCause {
		value.Byte()
		x.Cause = value.Text(MaxCause)
	}
	x.Reason = string(value.Rest())
	l.st.catalog.Stop(id, append(l.st.catalog.Stopped(id), x))
}
