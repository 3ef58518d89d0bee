package table

import (
	"maps"
	"slices"
)

// exchange has r take what s holds: entry by entry, or as state where its logs don't reach.
func (w *world) exchange(r, s *region) {
	if r == s || r.cutAt != 0 || s.cutAt != 0 {
		return
	}
	if s.swept > r.sessions.Floor() { // what it dropped, r may never have had
		w.count("behind what was swept")
		w.joinState(r, s)
		return
	}
	var missing []entry
	for _, a := range slices.Sorted(maps.Keys(s.tips)) {
		if r.tips.Holds(a, s.tips[a], r.sessions.Floor()) {
			continue
		}
		from := r.tips[a].Position
		n := int(s.tips[a].Position) - int(from)
		if n > len(s.log[a]) {
			w.joinState(r, s)
			return
		}
		if n > 0 {
			missing = append(missing, s.log[a][len(s.log[a])-n:]...)
		}
	}
	w.rng.Shuffle(len(missing), func(i, j int) {
		missing[i], missing[j] = missing[j], missing[i]
	})
	for len(missing) > 0 {
		missing = slices.DeleteFunc(missing, func(e entry) bool { return w.follow(r, e) })
	}
	w.admit(r)
}

// follow takes an entry if it is the next one of its actor.
func (w *world) follow(r *region, e entry) bool {
	if !r.tips.Follow(e.actor, e.tip) {
		if e.tip.Position <= r.tips[e.actor].Position {
			w.t.Fatalf("entry %v again", e)
		}
		return false
	}
	r.log[e.actor] = append(r.log[e.actor], e)
	if e.op != nil {
		if e.op.ID.Session.Born < r.sessions.Floor() && r.held[e.op.ID] == nil {
			w.t.Fatalf("%s comes below the floor %d", e.op.ID, r.sessions.Floor())
		}
		w.take(r, e.op)
	}
	return true
}

// joinState takes all that s holds, of keys that either has.
func (w *world) joinState(r, s *region) {
	w.count("by state")
	for key := range simKeys {
		v, theirs := r.value(key), s.value(key)
		before := string(theirs.Append(nil))
		if v.Join(theirs); string(theirs.Append(nil)) != before {
			w.t.Fatal("a join changed its argument")
		}
		r.values[key] = v
	}
	r.sessions.Join(s.sessions)
	r.tips.Join(s.tips)
	r.log = map[Actor][]entry{} // what was joined came without entries
	maps.Copy(r.held, s.held)
	for key := range simKeys {
		w.check(r, key)
	}
	w.admit(r)
}

// admit has a region that has come back write again, once it holds all that the floor was told with.
func (w *world) admit(r *region) {
	if !r.admitted && w.adopt(r) {
		w.begin(r)
	}
}

// adopt raises a region's floor to the catalog's.
func (w *world) adopt(r *region) bool {
	if !r.tips.Covers(w.need, r.sessions.Floor()) {
		return false
	}
	r.sessions.Raise(w.floor)
	return true
}

// raise is what a connected region does with the catalog: it tells its tip, has departed actors sealed, raises the
// floor as far as all members allow, and its own with it.
func (w *world) raise(r *region) {
	if r.cutAt != 0 {
		return
	}
	if r.admitted {
		w.told[r.actor] = r.tips[r.actor]
		if i := slices.IndexFunc(w.members, func(a Actor) bool { return a.Member() == r.actor.Member() }); i >= 0 {
			w.members[i] = r.actor
		}
	}
	for a, tip := range r.tips {
		if w.former(a) {
			w.told.Join(Tips{a: tip})
		}
	}
	w.seal()
	if floor := w.closed(); floor > w.floor {
		w.count("floor")
		w.floor, w.need = floor, maps.Clone(w.told)
	}
	w.adopt(r)
}

// closed returns the least that members, and those that left and are not yet sealed, have closed.
func (w *world) closed() int64 {
	floor := int64(maxMillis)
	for _, a := range append(slices.Clone(w.departed), w.members...) {
		floor = min(floor, w.told[a].Closed)
	}
	return floor
}

// seal fixes where the histories of actors that have left end, once every region can say how far it holds them; and again
// where the last region that held one so far is lost as well.
func (w *world) seal() {
	for _, r := range w.regions {
		if r.cutAt != 0 && !r.removed {
			return
		}
	}
	for _, a := range slices.Collect(maps.Keys(w.told)) {
		if slices.Contains(w.members, a) {
			continue
		}
		seal := Tips{}
		for _, r := range w.regions {
			if !r.removed {
				seal.Join(Tips{a: r.tips[a]})
			}
		}
		w.told[a] = seal[a]
		if w.need[a].Position > seal[a].Position { // what it told of was lost with it
			w.need[a] = seal[a]
		}
	}
	w.departed = nil
}

// void reports whether a copy goes beyond where an actor's history was sealed, so that nobody may take anything from it.
func (w *world) void(r *region) bool {
	for a, tip := range r.tips {
		told, known := w.told[a]
		if tip.Position > told.Position && !slices.Contains(w.members, a) && !slices.Contains(w.departed, a) && (known || !w.former(a)) {
			return true
		}
	}
	return false
}

func (r *region) clone() *region {
	c := newRegion()
	c.actor, c.admitted, c.swept = r.actor, r.admitted, r.swept
	c.tips = maps.Clone(r.tips)
	c.sessions.Join(r.sessions)
	c.sessions.Close(r.sessions.Closed())
	for key, v := range r.values {
		c.values[key] = New(simKeys[key], 0)
		c.values[key].Join(v)
	}
	c.held = maps.Clone(r.held)
	for a, log := range r.log {
		c.log[a] = slices.Clone(log)
	}
	return c
}

// restore loses a region's disks and brings it back from an old copy, or from nothing: under a new number, and taking no
// writes until it holds what the others rely on.
func (w *world) restore(i int) {
	old := w.regions[i]
	if old.cutAt != 0 {
		return
	}
	r := newRegion()
	w.count("rebuilt")
	if n := len(old.copies); n > 0 && w.rng.IntN(4) > 0 {
		if c := old.copies[w.rng.IntN(n)]; !w.void(c) {
			w.count("restored")
			r = c
		}
	}
	r.skew = old.skew
	w.replace(i, r, "lost")
	if _, told := w.told[old.actor]; !told {
		w.told[old.actor] = old.tips[old.actor] // it was cut off since it began
	}
	if _, err := w.told.Begin(old.actor, 0); err == nil { // the seeded bug: it goes on as if nothing had happened
		r.actor, r.admitted = old.actor, true
		return
	}
	w.leave(old.actor)
	w.enter(r)
}

// replace puts another copy in a region's place, and counts what no region holds any more.
func (w *world) replace(i int, r *region, how string) {
	old := w.regions[i]
	w.regions[i] = r
	for id := range old.held {
		if !slices.ContainsFunc(w.regions, func(s *region) bool { return s.held[id] != nil }) {
			w.lost[id] = true
			w.count(how)
		}
	}
}

func (w *world) leave(a Actor) {
	w.members = slices.DeleteFunc(w.members, func(b Actor) bool { return a.Member() == b.Member() })
	for b := range w.told {
		if a.Member() == b.Member() {
			w.departed = append(w.departed, b)
		}
	}
	slices.Sort(w.departed)
}

// former reports whether an actor is one under which a member region wrote before it was started again.
func (w *world) former(a Actor) bool {
	return !slices.Contains(w.members, a) && slices.ContainsFunc(w.members, func(b Actor) bool { return a.Member() == b.Member() })
}

// startFromOldDisks has a region continue from a copy of its own disks, as the member that it is, and at once: nothing tells it what it has forgotten.
func (w *world) startFromOldDisks(i int) {
	old := w.regions[i]
	if len(old.copies) == 0 || old.removed {
		return
	}
	r := old.copies[w.rng.IntN(len(old.copies))].clone()
	if !r.admitted || w.void(r) {
		return
	}
	w.count("old disks")
	r.skew, r.cutAt, r.copies = old.skew, old.cutAt, old.copies
	w.replace(i, r, "forgotten for good")
	r.actor = ActorOf(old.actor.Member(), w.rng.Uint64())
	r.sessions.Close(w.now + r.skew - simLife + 5*minute) // its clock was never that far ahead
	tip, err := r.tips.Begin(r.actor, r.sessions.Closed())
	if err != nil {
		w.t.Fatal(err)
	}
	r.log[r.actor] = []entry{{r.actor, tip, nil}}
	for range w.rng.IntN(8) {
		w.writeAt(i) // more than it has forgotten, or less
	}
}

// sweep drops the tips of actors that are over in every region.
func (w *world) sweep(r *region) {
	floor := r.sessions.Floor()
	for _, s := range w.regions {
		floor = min(floor, s.sessions.Floor())
	}
	if len(r.tips.Sweep(floor)) > 0 {
		w.count("swept marks")
	}
	r.swept = max(r.swept, floor)
	maps.DeleteFunc(r.log, func(a Actor, _ []entry) bool { return r.tips[a] == Tip{} })
}

// enter makes a region a member under a number that was never given. It takes writes once it is admitted.
func (w *world) enter(r *region) {
	r.admitted, r.copies = false, nil
	w.numbers++
	w.join(r, Actor(w.numbers))
}

// remove has the others continue without a region that is cut off. It goes on as well, and does not know.
func (w *world) remove(r *region) {
	if r.cutAt != 0 && !r.removed && len(w.members) > 2 {
		r.removed = true
		w.leave(r.actor)
	}
}

// takeBack has a removed region return as a new one: with what it holds, or with nothing where that goes beyond its seal.
func (w *world) takeBack(i int) {
	r := w.regions[i]
	w.count("taken back")
	if w.void(r) {
		r = newRegion()
		w.replace(i, r, "given up")
	}
	r.removed = false
	w.enter(r)
}
