package shard

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Withheld says in which windows of a stage a shard may have rows that exceed a limit. The zero value has none.
type Withheld struct {
	Any         bool
	Limit       rows.Caveat // of one of the rows
	First, Last int64       // window ends
}

// With returns the windows of both.
func (w Withheld) With(other Withheld) Withheld {
	if !w.Any || !other.Any {
		return cmp.Or(w, other)
	}
	w.First, w.Last = min(w.First, other.First), max(w.Last, other.Last)
	return w
}

// caveats returns the limit as a caveat.
func (w Withheld) caveats() (c Caveats) {
	if w.Any {
		c[w.Limit] = max(w.Last, 1)
	}
	return c
}

// AppendTo appends the encoding, which is empty for the zero value.
func (w Withheld) AppendTo(b []byte) []byte {
	if !w.Any {
		return b
	}
	return appendVarint(appendVarint(append(b, byte(w.Limit)), w.First), w.Last)
}

// Decode takes what AppendTo wrote.
func (w *Withheld) Decode(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	r := readerOf(b)
	*w = readWithheld(r)
	return r.Done()
}

func readWithheld(r *catalog.Reader) Withheld {
	w := Withheld{Any: true, Limit: rows.Caveat(r.Byte()), First: r.Varint(), Last: r.Varint()}
	if !w.Limit.Cuts() || w.First > w.Last || w.First == crdt.MinTime {
		r.Fail("withheld rows of no limit, or of no window")
		return Withheld{}
	}
	return w
}

// Suspects are the rows of a stage that were found withheld, and may still be. Only one is remembered by name.
type Suspects struct {
	Withheld
	Row   *rows.Withheld // nil if none is known; never changed
	Alone bool           // no other row was found
}

// Add notes a row. It does not keep the key.
func (x *Suspects) Add(row rows.Withheld) {
	x.Alone = !x.Any || (x.Alone && x.Row.End == row.End && bytes.Equal(x.Row.Key, row.Key))
	x.Withheld = x.With(Withheld{Any: true, Limit: row.Limit, First: row.End, Last: row.End})
	if x.Row == nil {
		row.Key = bytes.Clone(row.Key)
		x.Row = &row
	}
}

// Merge returns the suspects of both.
func (x Suspects) Merge(other Suspects) Suspects {
	switch {
	case other.Alone:
		x.Add(*other.Row)
	case other.Any:
		x = Suspects{Withheld: x.With(other.Withheld), Row: cmp.Or(x.Row, other.Row)}
	}
	return x
}

// Recheck returns what is left of some suspects in the snapshot. A row that is still withheld, by the stage or on one of some edges, becomes
// their Row. Without one, only the windows remain that have expired, since nothing can clear those. step is called for each row that is
// read, and its error ends the search.
func (s *Snapshot) Recheck(g *StageView, edges []plan.Edge, x Suspects, step func() error) (_ Suspects, err error) {
	if !x.Any {
		return x, nil
	}
	var row *rows.Withheld
	if x.Row != nil {
		row, err = s.findWithheld(g, edges, [][]byte{g.slotKey(x.Row.Key)}, rows.Span{From: x.Row.End - 1, To: x.Row.End}, step)
	}
	if row == nil && err == nil && !x.Alone && x.Last > g.Horizon {
		row, err = s.findWithheld(g, edges, nil, rows.Span{From: x.First - 1, To: x.Last}, step)
	}
	switch {
	case err != nil:
		return x, err
	case row != nil:
		x.Row, x.Limit = row, row.Limit
		return x, nil
	case x.First <= g.Horizon:
		x.Last = min(x.Last, g.Horizon)
		return Suspects{Withheld: x.Withheld}, nil
	}
	return Suspects{}, nil
}

// slotKey returns the key by which a row is read: that of a pair lacks its name.
func (g *StageView) slotKey(key []byte) []byte {
	if g.Spec.Needs().Pairs && valuesIn(key) == len(g.Spec.Key) {
		key, _ = record.Cut(key)
	}
	return key
}

// findWithheld returns the first withheld row of a span, or nil. It reads some keys, or all for nil.
func (s *Snapshot) findWithheld(g *StageView, edges []plan.Edge, keys [][]byte, span rows.Span, step func() error) (*rows.Withheld, error) {
	var found Suspects
	view := *g
	view.Withholds, view.unnoted = found.Add, true
	view.Working = func() error { // a key that exceeds a limit may give no row for long
		switch {
		case found.Any:
			return errEnough
		case g.Working != nil:
			return g.Working()
		}
		return step()
	}
	var relays []*relay.Relay
	for _, e := range edges {
		r := relay.New(g.Plan, e, 0, 1)
		r.Withheld, r.Wants = found.Add, func(keyspace.ShardID, crdt.Slot) bool { return false }
		relays = append(relays, r)
	}
	each := func(row *rows.Row) error {
		for _, r := range relays {
			r.Add(row)
		}
		if found.Any {
			return errEnough
		}
		return step()
	}
	var err error
	if keys == nil {
		err = s.Rows(&view, span, each)
	} else {
		err = s.RowsOfKeys(&view, keys, span, each)
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return found.Row, err
}

// Withholder names a stage or a preview that has withheld rows.
type Withholder struct {
	Generation crdt.GenerationID
	Number     int
}

// suspects has the withheld rows that a replica has come across. They show only when rows are made, so they are no part of the state.
type suspects struct {
	mu sync.Mutex
	of map[Withholder]Suspects
}

// NoteWithheld tells the reader of g, and the shard's leader, of a withheld row of the stage that g shows.
func (s *Snapshot) NoteWithheld(g *StageView, row rows.Withheld) {
	if row.Limit == rows.FailedExpression && row.Why != nil && s.isLenient() {
		s.NoteLeftOut(g, row.Key, row.End, row.Why)
		return
	}
	if g.Withholds != nil {
		g.Withholds(row)
	}
	if g.unnoted {
		return
	}
	if s.Format < format.Newest && row.Limit < rows.StoredCaveats { // Feeds carry it as a caveat, which nothing clears
		s.found.add(g, Withheld{Any: true, Limit: row.Limit, Last: row.End}.caveats())
	}
	all, id := s.suspects, Withholder{g.ID, g.Spec.Number}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of == nil {
		all.of = map[Withholder]Suspects{}
	}
	x := all.of[id]
	if !x.Any { // a follower never hands them over
		maps.DeleteFunc(all.of, func(id Withholder, _ Suspects) bool { return s.machine.State().Generation(id.Generation) == nil })
	}
	x.Add(row)
	all.of[id] = x
}

// isLenient is rows.Span.Lenient.
func (s *State) isLenient() bool { return s.Format < format.Newest }

// refeedFailed follows the raise that ends isLenient. A later stage may hold rows that are withheld from here on, and no difference would
// ever take them back. So their feeders replace all that they have fed.
func (a *applier) refeedFailed() {
	for _, g := range a.st.Generations() {
		for _, stage := range g.Plan.Stages {
			if !rows.MayGiveFailed(stage) {
				continue
			}
			for box := range a.outboxesOf(a.edit(g.ID), stage.Number) {
				if box.Feeds > 0 {
					box.Rewind(box.Horizon)
				}
			}
		}
	}
}

// TakeSuspects returns the withheld rows that the replica has come across since the last call.
func (m *Machine) TakeSuspects() map[Withholder]Suspects {
	m.suspects.mu.Lock()
	defer m.suspects.mu.Unlock()
	taken := m.suspects.of
	m.suspects.of = nil
	return taken
}

// Lacks returns a limit for which rows are withheld from the stage, or from an earlier one, in the windows that end after a time.
func (g *StageView) Lacks(after int64) (limit rows.Caveat, lacks bool) {
	if !slices.ContainsFunc(g.edges, func(e edge) bool { return e.caveats != Caveats{} }) {
		return 0, false
	}
	return lists.Find(g.Inherited().After(max(after, g.Horizon)), rows.Caveat.Cuts)
}
