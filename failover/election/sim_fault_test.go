package election

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/mutant"
)

// crash ends the region's leader; another node leads some time later. The old one may go on for a while.
func (w *world) crash(r *simRegion) {
	if r.leader == nil {
		return
	}
	old := r.leader
	r.leader, r.zombie = nil, nil
	if w.pick(3) {
		r.zombie = old
		if w.pick(2) {
			old.paused = max(old.paused, w.now+w.within(100*time.Millisecond))
		}
	}
	w.trace("region %d crashes, zombie %v", r.index, r.zombie != nil)
	if w.pick(6) {
		w.later(w.within(400*time.Millisecond), r)
		return
	}
	w.later(w.within(30*time.Millisecond), r)
}

// later starts the region's next leader after a while.
func (w *world) later(d time.Duration, r *simRegion) {
	w.push(simEvent{at: w.now + d, kind: 's', to: r.index})
}

func (w *world) region() *simRegion { return w.regions[w.rng.IntN(len(w.regions))] }

// fault does something to the system.
func (w *world) fault() {
	r := w.region()
	switch w.rng.IntN(14) {
	case 0, 1: // one pair, one way or both
		o := w.region()
		w.cut[r.index][o.index] = true
		w.cut[o.index][r.index] = w.cut[o.index][r.index] || w.pick(2)
		w.trace("cut %d %d", r.index, o.index)
	case 2: // one region from all others
		for i := range w.regions {
			w.cut[i][r.index], w.cut[r.index][i] = i != r.index, i != r.index
		}
		w.trace("cut %d", r.index)
	case 3, 4, 5:
		w.cut = [5][5]bool{}
		w.trace("heal")
	case 6:
		w.crash(r)
	case 7:
		if n := r.leader; n != nil {
			n.paused = w.now + w.within(250*time.Millisecond)
			w.trace("pause %d until %v", r.index, n.paused)
		}
	case 8, 9:
		if n := w.owner(); n != nil {
			w.order(n, Flip{w.region().record.Self})
		}
	case 10:
		w.force(r)
	case 11:
		w.leave(r)
	case 12:
		if r.homeless {
			w.comeBack(r)
		} else if n := r.leader; n != nil && w.pick(4) {
			w.order(n, Distrust{})
			w.crash(r)
		}
	case 13:
		w.image(r)
	}
}

// owner returns a node that believes that it owns the shard.
func (w *world) owner() *simNode {
	var list []*simNode
	for _, r := range w.regions {
		if n := r.leader; n != nil && n.state.phase == Owning && n.paused <= w.now && !r.oblivious {
			list = append(list, n)
		}
	}
	if len(list) == 0 {
		return nil
	}
	return list[w.rng.IntN(len(list))]
}

func (w *world) order(n *simNode, e Event) Effects {
	out := w.step(n, e, nil)
	if out.Refused == nil {
		w.stats["ordered"]++
	}
	return out
}

// force leaves the other of two regions out: the one case in which nothing confirmed can be lost.
func (w *world) force(r *simRegion) {
	n := r.leader
	if n == nil || n.paused > w.now || r.homeless || r.oblivious {
		return
	}
	c := r.record.Config()
	voters, copies := c.count()
	if len(w.regions) != 2 || w.forced || voters != 2 || copies != 2 || len(c.Members) != 2 || !c.copies(r.record.Self) {
		return
	}
	if out := w.order(n, Force{Remove: []MemberID{c.Members[0].ID + c.Members[1].ID - r.record.Self}}); out.Refused == nil {
		w.stats["force"]++
		w.forced = true // a second time might be on the other side
	}
}

// leave removes a region.
func (w *world) leave(r *simRegion) {
	n := w.owner()
	if n == nil || r.homeless || !w.pick(3) {
		return
	}
	if c := n.state.config(); len(c.Members) <= 2 || c.copies(r.record.Self) && !w.enough(c, r) {
		return
	}
	w.order(n, Remove{r.record.Self})
}

// enough reports whether removing a region leaves two copies, so that what is confirmed stays in two regions.
func (w *world) enough(c Config, r *simRegion) bool {
	_, copies := c.count()
	return copies > 2
}

// comeBack gives a homeless region a new number: asked of an owner, and taken once it is confirmed.
func (w *world) comeBack(r *simRegion) {
	n := w.owner()
	if n == nil || r.adding != nil {
		return
	}
	c := n.state.config()
	if _, member := c.Find(r.record.Self); member {
		if len(c.Members) > 2 {
			w.order(n, Remove{r.record.Self})
		}
		return
	}
	role := Data
	if isWitness(r.record) {
		role = Witness
	}
	if out := w.order(n, Add{Role: role, Instead: r.record.Self}); out.Member != 0 && n.alive() {
		r.adding = &simAdd{out.Member, n, EntryID{n.state.epoch, out.Wrote.From}}
	}
}

// settle looks whether a number that was asked for is confirmed, or cut off.
func (w *world) settle(r *simRegion) {
	a := r.adding
	switch {
	case a == nil:
	case !a.owner.alive() || a.owner.state.epoch != a.at.Epoch:
		r.adding = nil // perhaps it was given: a number more or less does no harm
	case a.owner.state.Confirmed() >= a.at.Position:
		w.trace("region %d is member %d", r.index, a.member)
		r.adding, r.homeless = nil, false
		r.record = r.record.Rejoin(a.member)
		w.stats["rejoined"]++
		if r.leader == nil && !w.starting(r) {
			w.start(r)
		}
	}
}

func (w *world) starting(r *simRegion) bool {
	return slices.ContainsFunc(w.queue, func(e simEvent) bool { return e.kind == 's' && e.to == r.index })
}

// teaches reports whether a message reaches an oblivious region.
func (w *world) teaches(r *simRegion, m Message) bool {
	if n := r.leader; n != nil && n.state.phase == Owning && m.Kind != PreClaim && m.Kind != Claim && m.Kind != Ask && m.Kind != Handover &&
		m.Kind != Entries && m.Kind != StateAt {
		return true // the answers to what it asks as the owner
	}
	if m.Kind != Entries && m.Kind != StateAt {
		return m.Kind == Removed
	}
	for e := range w.began {
		if e > m.Epoch {
			return false
		}
	}
	return true
}

// notices reports whether an oblivious region has a part again: the others have agreed to do without it, or it lacks
// nothing that was confirmed while no message from before is in progress any more.
func (w *world) notices(r *simRegion) bool {
	m, ok := r.record.Config().Find(r.record.Self)
	last := len(w.committed)
	holds := last <= len(r.log) && r.log[last-1] == w.committed[last-1]
	if ok && m.Joining || holds && w.now > r.since+500*time.Millisecond {
		r.oblivious = false
		w.stats["noticed"]++
	}
	return !r.oblivious
}

// image keeps what a region's disks hold, or restores it from what they held: then it has lost its place, or nobody is told.
func (w *world) image(r *simRegion) {
	if r.homeless || isWitness(r.record) && !mutant.On("restored-under-its-old-number") {
		return
	}
	if r.old == nil {
		r.old = &simImage{r.record, r.log}
		w.trace("image of %d: %+v", r.index, r.record)
		return
	}
	if w.restored || r.old.record.Self != r.record.Self {
		return
	}
	if w.alone(r) {
		w.forget(r)
		return
	}
	if w.exposed(r) {
		return
	}
	w.trace("region %d is restored from an old image", r.index)
	w.restored, r.restored = true, true
	w.lose(r)
	r.record, r.log = r.old.record, r.old.log
	w.crash(r)
	r.zombie = nil
	if !mutant.On("restored-under-its-old-number") {
		// An owner that nobody tells is played by oldOwner.
		r.oblivious, r.since = w.pick(2) && !r.record.Owns() && r.record.Config().Majority() > 1, w.now
		r.homeless = !r.oblivious
	}
	w.stats["restored"]++
}

// alone reports whether a region was the only voter once, and owned the shard then, as its old disks have it, while nobody
// else can own it now.
func (w *world) alone(r *simRegion) bool {
	for _, o := range w.regions {
		if c := o.record.Config(); o != r && (o.record.Owns() || o.record.Promised.Owner() != r.record.Self || c.Majority() == 1) {
			return false
		}
	}
	voters, _ := r.old.record.Config().count()
	return voters == 1 && r.old.record.Owns()
}

// forget starts a region from disks by which it is alone. What it had confirmed since does not stand any more, whoever holds it: that goes to the
// ledgers of the others.
func (w *world) forget(r *simRegion) {
	w.trace("region %d is started from an old image, and is alone by that", r.index)
	w.restored, w.forgot = true, true
	w.lose(r)
	r.record, r.log = r.old.record, r.old.log
	r.leader, r.zombie = nil, nil
	w.committed = r.log[:r.record.Confirmed:r.record.Confirmed]
	w.quorum = min(w.quorum, r.record.Confirmed)
	w.confirms = slices.DeleteFunc(w.confirms, func(m EntryID) bool { return m.Position > r.record.Confirmed })
	clear(w.tops)
	r.forgot = true
	w.start(r)
	w.stats["forgot"]++
}

// exposed reports whether the region may be the only copy of something confirmed.
func (w *world) exposed(r *simRegion) bool {
	for _, o := range w.regions {
		c := o.record.Config()
		if m, ok := c.Find(r.record.Self); ok && (m.Behind || c.Forced) {
			return true
		}
		if _, copies := c.count(); copies < 2 {
			return true
		}
	}
	return false
}

// clients write, and are answered.
func (w *world) clients(n *simNode) {
	if n.state.phase != Owning || !n.alive() {
		return
	}
	if w.pick(2) {
		count := Position(w.rng.IntN(3) + 1)
		epoch := n.state.epoch
		out := w.step(n, Propose{count}, nil)
		for p := out.Wrote.From; out.Refused == nil && p > 0 && p <= out.Wrote.To && n.alive(); p++ {
			n.writes = append(n.writes, simWrite{n.region.log[p-1].id, EntryID{epoch, p}, w.pick(2)})
		}
	}
	if w.pick(3) && !w.calm && n.alive() { // stopped between the write and the answer
		n.paused = w.now + w.within(120*time.Millisecond)
		return
	}
	w.answer(n)
}

// answer acknowledges what may be acknowledged now.
func (w *world) answer(n *simNode) {
	s := &n.state
	if s.phase != Owning || n.region.leader != n {
		n.writes = nil
		return
	}
	serves := s.Serves(n.clock(w.now)) || mutant.On("lease-not-rechecked")
	n.writes = slices.DeleteFunc(n.writes, func(x simWrite) bool {
		switch {
		case x.entryID.Epoch != s.epoch:
			return true
		case x.quorum && s.Confirmed() >= x.entryID.Position, !x.quorum && serves:
			w.acknowledge(n, x)
			return true
		}
		return false
	})
}
