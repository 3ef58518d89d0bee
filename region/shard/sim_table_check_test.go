package shard

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// restore loses a region's disks, and brings it back from an old checkpoint or from nothing, as a new actor.
func (w *tableWorld) restore(r *tableRegion) {
	old := r.held
	if n := len(r.copies); n > 0 && w.rng.IntN(4) > 0 {
		w.stats["restored"]++
		c := r.copies[w.rng.IntN(n)]
		w.need1(r.m.Restore(c.dir))
		r.raft, r.base = make([][]byte, c.index), c.index
		r.held = maps.Clone(c.held)
		r.cursor = map[*tableRegion]uint64{}
	} else {
		w.stats["rebuilt"]++
		closeMachine(w.t, r.m)
		r.empty()
	}
	w.forget(r, old)
	r.copies = nil
	w.enter(r)
}

// forget notes what no region holds any more that one did, and has the others begin its log afresh.
func (w *tableWorld) forget(r *tableRegion, old map[table.ID]*simTableOp) {
	others := map[table.ID]bool{}
	for _, s := range w.regions {
		delete(s.cursor, r)
		for id := range s.held {
			others[id] = true
		}
	}
	for id := range old {
		if !others[id] {
			w.lost[id] = true
			w.stats["lost"]++
		}
	}
}

// startFromOldDisks has a region continue from a copy of its own disks, as the member that it is. It writes at once.
func (w *tableWorld) startFromOldDisks(r *tableRegion) {
	if len(r.copies) == 0 {
		return
	}
	c := r.copies[w.rng.IntN(len(r.copies))]
	if c.begun == 0 {
		return
	}
	at, old := r.tables().Tips[r.tables().Actor].Position, r.held
	w.need1(r.m.Restore(c.dir))
	forgot := at - min(at, r.tables().Tips[c.begun].Position)
	r.raft, r.base = make([][]byte, c.index), c.index
	r.held, r.cursor, r.told, r.drawn = maps.Clone(c.held), map[*tableRegion]uint64{}, map[*tableRegion]tables.Summary{}, 0
	w.forget(r, old)
	r.begin()
	n := w.rng.IntN(12)
	for range n {
		w.writeAs(&tableClient{}, r)
	}
	if uint64(n) > forgot {
		w.stats["old disks, more written"]++
	} else {
		w.stats["old disks, less written"]++
	}
}

func (r *tableRegion) value(n, key int) table.Value {
	snap, err := r.m.Snapshot()
	r.w.need1(err)
	v, err := snap.Tables().Value(simTable(n), simTypes[n], simKey(key))
	r.w.need1(errors.Join(err, snap.Close()))
	return v
}

// check compares what a region's values read as with the operations that it holds.
func (w *tableWorld) check(r *tableRegion) {
	w.t.Helper()
	snap, err := r.m.Snapshot()
	w.need1(err)
	defer func() { w.need1(snap.Close()) }()
	for n, of := range simTypes {
		seen := map[string]string{}
		limit := 1 + w.rng.IntN(3)
		for from := []byte(nil); ; {
			next, err := snap.Tables().Scan(simTable(n), of, from, limit, func(key []byte, v table.Value) error {
				seen[string(key)] = readTable(v)
				return nil
			})
			w.need1(err)
			if from = next; next == nil {
				break
			}
		}
		for key := range 2 {
			var ops []*simTableOp
			for _, op := range r.held {
				if op.table == n && op.key == key {
					ops = append(ops, op)
				}
			}
			v, err := snap.Tables().Value(simTable(n), of, simKey(key))
			w.need1(err)
			want := tableOracle(of, ops)
			if got := readTable(v); got != want {
				w.t.Fatalf("%s: key %d of the %s reads %s, its operations say %s", r.name, key, of, got, want)
			}
			if scanned, ok := seen[string(simKey(key))]; ok && scanned != want || !ok && want != readTable(table.New(of, 0)) {
				w.t.Fatalf("%s: key %d of the %s is scanned as %q, its operations say %s", r.name, key, of, scanned, want)
			}
		}
	}
}

func readTable(v table.Value) string {
	switch v := v.(type) {
	case *table.Counter:
		return v.Total().String()
	case *table.Register:
		data, ok := v.Get()
		return fmt.Sprintf("%q %t", data, ok)
	case *table.Set:
		return fmt.Sprint(v.Elements())
	case *table.LWWSet:
		return fmt.Sprint(v.Elements())
	}
	return "?"
}

// tableOracle reads a value off the operations on it.
func tableOracle(of table.Type, ops []*simTableOp) string {
	var total int64
	gone := map[table.ID]bool{}
	last := map[string]*simTableOp{}
	for _, op := range ops {
		total += op.Amount
		for _, id := range op.Observed {
			gone[id] = true
		}
		element := string(op.Data)
		if of == table.TypeRegister {
			element = ""
		}
		if was := last[element]; was == nil || was.Stamp().Compare(op.Stamp()) < 0 {
			last[element] = op
		}
	}
	var in []string
	for element, op := range last {
		switch {
		case of == table.TypeRegister && op.Kind == table.Assign:
			return fmt.Sprintf("%q true", op.Data)
		case of == table.TypeLWWSet && op.Kind == table.Insert:
			in = append(in, element)
		}
	}
	for _, op := range ops {
		if of == table.TypeSet && op.Kind == table.Insert && !gone[op.ID] {
			in = append(in, string(op.Data))
		}
	}
	slices.Sort(in)
	switch of {
	case table.TypeRegister:
		return `"" false`
	case table.TypeSet, table.TypeLWWSet:
		return fmt.Sprint(slices.Compact(in))
	}
	return fmt.Sprint(total)
}

// finish heals all, and compares before and after the floor has passed what it can.
func (w *tableWorld) finish() {
	w.quiet = true
	for _, r := range w.regions {
		r.cut = false
	}
	w.converge()
	for id := range w.acked {
		if w.regions[0].held[id] == nil && !w.lost[id] {
			w.t.Fatalf("%s was acknowledged and is nowhere", id)
		}
	}
	w.now += 10 * simDay
	for _, r := range w.regions {
		r.close()
	}
	w.converge()
	for _, r := range w.regions {
		if t := r.tables(); t.Kept != 0 || t.Beyond != 0 {
			w.t.Fatalf("%s keeps %d sessions below floor %d, %d operations beyond", r.name, t.Kept, t.Floor, t.Beyond)
		}
	}
}

func (w *tableWorld) converge() {
	for range 4 {
		for _, r := range w.regions {
			for r.tables().Staged != nil && r.tables().Staged.Adopted {
				r.merge(1 << 20)
			}
			for _, s := range w.regions {
				if r == s {
					continue
				}
				for r.pull(s) {
				}
				for tries := 0; !r.tables().Covers(s.tables().Tips) && tries < 100; tries++ {
					w.joinState(r, s)
					for r.tables().Staged != nil && r.tables().Staged.Adopted {
						r.merge(1 << 20)
					}
				}
			}
		}
		for _, r := range w.regions {
			w.raise(r)
		}
	}
	first := w.regions[0].digest()
	for _, r := range w.regions {
		w.check(r)
		if !r.begun() {
			w.t.Fatalf("%s never writes again", r.name)
		}
		if d := r.digest(); d != first {
			w.t.Fatalf("%s holds %x, %s %x", r.name, d, w.regions[0].name, first)
		}
	}
}

func (r *tableRegion) digest() crdt.Hash {
	snap, err := r.m.Snapshot()
	r.w.need1(err)
	d, err := snap.Tables().Digest()
	r.w.need1(errors.Join(err, snap.Close()))
	return d
}

// raise has a region hear from some others how they stand, and begin and raise its floor where it may.
func (w *tableWorld) raise(r *tableRegion) {
	for _, s := range w.regions {
		if s == r || r.cut || s.cut || !w.quiet && w.rng.IntN(4) == 0 {
			continue
		}
		tips := table.Tips{}
		tips.Join(s.tables().Tips)
		told := tables.Summary{Actor: table.Actor(s.member), Tips: tips, Floor: s.tables().Floor, Swept: s.tables().Swept}
		if s.tables().Actor.Member() == s.member {
			told.Actor = s.tables().Actor
		}
		r.told[s] = told
	}
	r.begin()
	if c := r.tables().NextFloor(r.others()); c != nil && r.begun() {
		w.stats["floor"]++
		if res := r.submit(c); res.Code != Applied {
			w.t.Fatalf("raise: %v %s", res.Code, res.Reason)
		}
	}
	if c := r.tables().NextSweep(r.others()); c != nil {
		w.stats["swept"]++
		if res := r.submit(c); res.Code != Applied {
			w.t.Fatalf("sweep: %v %s", res.Code, res.Reason)
		}
	}
}

func (r *tableRegion) crash() {
	w := r.w
	w.stats["crash"]++
	clone := crashed(r.fs, w.rng)
	was := image(w.t, r.m)
	closeMachine(w.t, r.m)
	r.fs, r.m = clone, openMachine(w.t, w.config(r), clone)
	for i := r.m.AppliedIndex(); i < uint64(len(r.raft)); i++ {
		r.m.Apply(i+1, r.raft[i])
	}
	if now := image(w.t, r.m); now != was {
		w.t.Fatalf("%s: a replay differs from the first run:\n%s\n%s", r.name, now, was)
	}
	r.drawn = 0
	if r.tables().Begun {
		r.begin() // another leader
	}
}

func (r *tableRegion) merge(size int) {
	snap, err := r.m.Snapshot()
	r.w.need1(err)
	c, err := snap.Tables().NextMerge(size)
	r.w.need1(errors.Join(err, snap.Close()))
	if c != nil {
		r.w.stats["merged"]++
		if res := r.submit(c); res.Code != Applied {
			r.w.t.Fatalf("merge: %v %s", res.Code, res.Reason)
		}
	}
}
