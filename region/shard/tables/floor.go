package tables

import "github.com/watershed-db/watershed/crdt/table"

// Summary is what another region has told of its copy of the shard's tables, at one moment.
type Summary struct {
	Actor table.Actor // under which the region writes
	Tips  table.Tips  // of all actors; nil if it has told nothing yet
	Floor int64
	Swept int64 // as in State
}

// Covers reports whether the shard holds all that another copy does, given that one's tips.
func (t *State) Covers(o table.Tips) bool { return t.Tips.Covers(o, t.Floor) }

// Trails reports whether another copy has dropped tips of what this one may never have held: the shard was started from old disks, and
// only the state of that copy helps.
func (t *State) Trails(o Summary) bool { return o.Swept > t.Floor }

// BeginAs returns the command by which a region begins to write as an actor, or nil while it may not. For a member that has
// written before, born says by its clock which sessions its earlier actors may have closed: the new actor takes nothing of
// them.
//
// A new member needs the summaries of all other members, and must hold all that they tell of. Then each of them knows the actor and
// raises no floor without it, and the region can begin at the highest floor among them.
func (t *State) BeginAs(self table.Actor, born int64, others []Summary) *Begin {
	if t.Begun && t.Actor == self {
		return nil
	}
	c := &Begin{Actor: self, Floor: t.Floor, Need: table.Tips{}}
	if self.Drawn() {
		c.Closed = max(born, 0)
		if t.Begun && t.Actor.Member() == self.Member() {
			return c
		}
	}
	for _, o := range others {
		if o.Tips == nil || !t.Covers(o.Tips) || t.Trails(o) {
			return nil
		}
		c.Floor = max(c.Floor, o.Floor)
		c.Need.Join(o.Tips)
	}
	return c
}

// NextFloor returns the command that raises the floor, nil if it can't rise. The new floor is the least that the members' own actors
// have closed. A shard needs all that any member told it holds, also of actors that are gone.
func (t *State) NextFloor(others []Summary) *RaiseFloor {
	if !t.Begun {
		return nil
	}
	c := &RaiseFloor{Floor: t.Tips[t.Actor].Closed, Need: table.Tips{}}
	c.Need.Join(t.Tips)
	for _, o := range others {
		own, begun := o.Tips[o.Actor]
		if !begun || t.Trails(o) {
			return nil
		}
		if begun {
			c.Floor = min(c.Floor, own.Closed)
		}
		c.Need.Join(o.Tips)
	}
	if c.Floor <= t.Floor || !t.Covers(c.Need) {
		return nil
	}
	return c
}

// NextSweep returns the command that drops the tips of actors that are over in every region, nil if there are none.
func (t *State) NextSweep(others []Summary) *Sweep {
	floor := t.Floor
	for _, o := range others {
		if o.Tips == nil {
			return nil
		}
		floor = min(floor, o.Floor)
	}
	for a, tip := range t.Tips {
		if floor > t.Swept && a.Drawn() && tip.Over(floor) {
			return &Sweep{floor}
		}
	}
	return nil
}
