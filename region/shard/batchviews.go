package shard

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// viewLife is after how many bytes of commands a view is given up. It keeps all that they have replaced on disk.
const viewLife = 1 << 30

// batchViews has the two views that an outlet compares: that of its last batch while anything has changed since, and that of its open
// plan. Every replica takes them, so a new leader goes on where the last one was. They are no part of the state, and may be missing.
type batchViews struct {
	store *keyspace.Store

	mu      sync.Mutex
	held    map[viewID]heldView
	applied int64 // bytes of commands
	closed  bool
	// What fit has reserved, and how far the store had written then. stale says that views have come or gone since.
	memory  budget.Reservation
	written uint64
	stale   bool
}

type viewID struct {
	generation crdt.GenerationID
	outlet     string
	planned    bool
	atCut      bool // it is no outlet's; see Snapshot.AtCut
}

type heldView struct {
	snap  *Snapshot
	batch uint64 // the outbox's LastView, or the index of its plan
	taken int64  // batchViews.applied at that time
}

// comparesViews reports whether an outlet finds its rows by comparing views.
func (g *Generation) comparesViews(box *outbox.State) bool {
	return box.Feeds > 0 || g.Plan.Last().Computed != nil || g.Plan.DeliveryOf(box.Outlet).Compared
}

// wantedViews lists the views that a command calls for: of the state before it where it is the first to mark a row, or of the
// state after it where it is a plan.
func wantedViews(before, after *State, planned bool) (wanted map[viewID]uint64) {
	for id, g := range after.generations {
		was := before.generations[id]
		for i := 0; was != nil && was != g && i < len(g.outboxes); i++ {
			box := &g.outboxes[i]
			batch, due := box.LastView(), box.Pending > 0
			if planned {
				batch, due = after.Index, box.Open != nil && box.Open.Index == after.Index
			}
			if !due || !g.comparesViews(box) {
				continue
			}
			if old := was.outboxes.Find(box.Outlet); planned || (old != nil && old.Pending == 0) {
				if wanted == nil {
					wanted = map[viewID]uint64{}
				}
				wanted[viewID{generation: id, outlet: box.Outlet, planned: planned}] = batch
			}
		}
	}
	return wanted
}

// takeViews keeps the present state as some views. m.mu is held.
func (m *Machine) takeViews(wanted map[viewID]uint64) error {
	if len(wanted) == 0 {
		return nil
	}
	// Waiting for a write costs little. A view that has to be given up costs replacing a whole stage.
	if err := m.views.makeRoom(); err != nil {
		return err
	}
	snap, err := m.snapshot()
	if err != nil {
		return err
	}
	for id, batch := range wanted {
		err = errors.Join(err, m.views.put(id, batch, snap))
	}
	return errors.Join(err, snap.Close())
}

// makeRoom has the store write its memtables if a further view could not keep them.
func (v *batchViews) makeRoom() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	views := make([]*keyspace.View, 0, len(v.held))
	for _, h := range v.held {
		views = append(views, h.snap.view)
	}
	return v.store.MakeRoom(views)
}

func (v *batchViews) put(id viewID, batch uint64, snap *Snapshot) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return nil
	}
	if v.held == nil {
		v.held = map[viewID]heldView{}
	}
	err := v.drop(id)
	v.held[id] = heldView{snap.Share(), batch, v.applied}
	v.stale = true
	return err
}

func (v *batchViews) drop(id viewID) error {
	h, ok := v.held[id]
	if !ok {
		return nil
	}
	delete(v.held, id)
	v.stale = true
	return h.snap.Close()
}

// fit counts the views against the node's memory, and gives up the oldest while they keep too much. It follows every command.
func (v *batchViews) fit() (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.stale && (len(v.held) == 0 || v.written == v.store.Written()) {
		return nil
	}
	v.written = v.store.Written()
	ids := slices.SortedFunc(maps.Keys(v.held), func(a, b viewID) int { return cmp.Compare(v.held[b].snap.Index, v.held[a].snap.Index) })
	var pinned int64
	for _, size := range v.store.Pinned(lists.Map(ids, func(id viewID) *keyspace.View { return v.held[id].snap.view })) {
		if pinned+size > v.memory.Bytes() && !v.memory.Resize(pinned+size) {
			break
		}
		pinned += size
		ids = ids[1:]
	}
	for _, id := range ids {
		err = errors.Join(err, v.drop(id))
	}
	v.memory.Resize(pinned)
	v.stale = false
	return err
}

// follow takes the state after a command of that size. The view of a plan that is done becomes that of the last batch.
func (v *batchViews) follow(st *State, size int, life int64) (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.applied += int64(size)
	for id, h := range v.held {
		var box *outbox.State
		if g := st.generations[id.generation]; g != nil && v.applied-h.taken <= life {
			box = g.outboxes.Find(id.outlet)
		}
		switch {
		case id.atCut && v.applied-h.taken <= life && keepsCut(h.snap.State, st, id.generation):
		case box == nil, id.atCut:
			err = errors.Join(err, v.drop(id))
		case id.planned && box.Open != nil && box.Open.Index == h.batch:
		case !id.planned && box.Pending > 0 && box.LastView() == h.batch:
		case id.planned && box.Pending > 0 && box.LastView() == h.snap.Index:
			delete(v.held, id)
			id.planned = false
			err = errors.Join(err, v.drop(id))
			v.held[id] = heldView{h.snap, h.snap.Index, h.taken}
		default:
			err = errors.Join(err, v.drop(id))
		}
	}
	return err
}

// close gives up all views, and takes no more.
func (v *batchViews) close() (err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.closed = true
	v.memory.Release()
	for id := range v.held {
		err = errors.Join(err, v.drop(id))
	}
	return err
}

// get returns a view of a batch that is no later than an index, or nil. It must be closed.
func (v *batchViews) get(id viewID, batch, index uint64) *Snapshot {
	v.mu.Lock()
	defer v.mu.Unlock()
	if h, ok := v.held[id]; ok && h.batch == batch && h.snap.Index <= index {
		return h.snap.Share()
	}
	return nil
}

func (v *batchViews) sent(g *OutletView, index uint64) *Snapshot {
	return v.get(viewID{generation: g.ID, outlet: g.Outbox.Outlet}, g.Outbox.LastView(), index)
}

// Planned returns the view of an outlet's open plan, or nil if the replica lacks it. It must be closed.
func (s *Snapshot) Planned(g *OutletView) *Snapshot {
	return s.views.get(viewID{generation: g.ID, outlet: g.Outbox.Outlet, planned: true}, g.Outbox.Open.Index, s.Index)
}

// KeepPlanned makes the snapshot the view of an outlet's open plan, on this replica.
func (s *Snapshot) KeepPlanned(g *OutletView) error {
	return s.views.put(viewID{generation: g.ID, outlet: g.Outbox.Outlet, planned: true}, g.Outbox.Open.Index, s)
}
