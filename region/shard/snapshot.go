package shard

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/tables"
	"github.com/watershed-db/watershed/region/shard/totals"
)

// Snapshot is a shard's state, slots and small values at one applied index. It never changes; any number of goroutines
// may read it. It must be closed by one of them, after all have done so.
type Snapshot struct {
	*State
	cfg    *Config
	view   *keyspace.View
	shares atomic.Int32 // users beside the first
	closed func()       // tells the machine

	suspects     *suspects
	found        foundCaveats
	everFound    *foundCaveats // the machine's
	leftOut      *leftOut
	endings      *endings
	machine      *Machine
	views        *batchViews
	filters      *joinFilters
	frames       *frameCaches
	changeCaches *changeCaches
	totals       *totals.Cache
	memory       budget.Memory // may be nil
	chainAt      func(index uint64) (crdt.Hash, bool)
}

// ErrUnknownGeneration marks a read of a generation that the shard does not hold.
var ErrUnknownGeneration = errors.New("the requested version of the job is not present on this shard: it may have been deleted, or may not have arrived yet")

// Share returns the snapshot for one more user, who closes it too.
func (s *Snapshot) Share() *Snapshot {
	s.shares.Add(1)
	return s
}

// Close releases the snapshot.
func (s *Snapshot) Close() error {
	if s.shares.Add(-1) >= 0 {
		return nil
	}
	defer s.closed()
	return s.view.Close()
}

// Interrupt makes reads of the snapshot call check now and then, and end with its error. Only one goroutine may read then.
func (s *Snapshot) Interrupt(check func() error) { s.view.Interrupt(check) }

// Tables returns what the shard holds of tables, with their values.
func (s *Snapshot) Tables() tables.View { return s.State.tables.At(s.view) }

// Slots calls each with the slots of an origin whose times are in [from, to], in the order of time, key, class, until it
// returns false. Its arguments are valid during the call.
func (s *Snapshot) Slots(g *Generation, origin crdt.RegionID, from, to int64, each func(slot crdt.Slot, cell []byte) bool) error {
	return s.Walk(g.Current(origin), from, to, func(it *keyspace.Iter) bool { return each(it.Slot(), it.Cell()) })
}

// Walk is Slots for any copy, and for callers that need no whole cells. each must not move the iterator.
func (s *Snapshot) Walk(c keyspace.Copy, from, to int64, each func(*keyspace.Iter) bool) (err error) {
	it, err := s.Iter(c, from, to)
	if err != nil {
		return fmt.Errorf("scan slots: %w", err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for it.Next() {
		if !each(it) {
			break
		}
	}
	return nil
}

// Iter returns an iterator over the slots of a copy whose times are in [from, to]. Close it before the snapshot.
func (s *Snapshot) Iter(c keyspace.Copy, from, to int64) (*keyspace.Iter, error) {
	return s.view.Iter(c, from, to)
}

// DirtyRows lists the dirty rows of a generation's Outbox in order of window end and key, at most limit.
func (s *Snapshot) DirtyRows(g *OutletView, limit int) ([]outbox.DirtyRow, error) {
	return g.Outbox.DirtyRows(s.view, g.ID, limit)
}

// EachDirtyRow calls see with the same rows until it returns false, without holding them. A Key is valid during the call.
func (s *Snapshot) EachDirtyRow(g *OutletView, see func(outbox.DirtyRow) bool) error {
	return g.Outbox.EachDirtyRow(s.view, g.ID, see)
}

// PeerEntry names a command that other regions want, by its index in the shard's log.
type PeerEntry struct {
	Index uint64
	Kind  PeerEntryKind
	Actor table.Actor // PeerTable: whose entry the command is
	Tip   table.Tip   // and the actor's tip after it
}

// append appends all but the index.
func (o PeerEntry) append(b []byte) []byte {
	if b = append(b, byte(o.Kind)); o.Kind != PeerTable {
		return b
	}
	return tables.AppendTip(b, o.Actor, o.Tip)
}

func readPeerEntry(index uint64, value []byte) (PeerEntry, error) {
	r := readerOf(value)
	o := PeerEntry{Index: index, Kind: PeerEntryKind(r.Byte())}
	if o.Kind == PeerTable {
		o.Actor, o.Tip = tables.ReadTip(r)
	}
	return o, r.Done()
}

// PeerEntriesAfter lists, in order, at most limit of the commands above an index that other regions want. Complete is false
// if entries that far back are gone: then the origin's state has to be taken.
func (s *Snapshot) PeerEntriesAfter(index uint64, limit int) (list []PeerEntry, complete bool, err error) {
	if reach := s.cfg.PeerReach(); s.Index > reach && index < s.Index-reach {
		return nil, false, nil
	}
	err = s.view.Scan(keyspace.PeerEntryKey(index+1), keyspace.PeerEntryKey(s.Index+1), func(key, value []byte) bool {
		if len(list) == limit {
			return false
		}
		i, e := keyspace.ParsePeerEntryKey(key)
		out, e2 := readPeerEntry(i, value)
		if e = errors.Join(e, e2); e != nil {
			err = fmt.Errorf("%w: peer entry %x: %w", catalog.ErrState, key, e)
			return false
		}
		list = append(list, out)
		return true
	})
	return list, true, err
}
