package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// Op is a change of one group.
type Op uint8

// What a step does.
const (
	AddNonvoter Op = iota + 1 // the node gets the group's log, without a vote
	Promote                   // a non-voter that has caught up gets a vote
	Demote                    // a voter becomes a non-voter
	Transfer                  // the node is to lead
	Remove                    // the node leaves the group
)

// String names the operation.
func (o Op) String() string {
	return [...]string{"nothing", "add", "promote", "demote", "lead", "remove"}[min(o, 5)]
}

// Member is a member of a group as its leader sees it.
type Member struct {
	ID     string
	Voter  bool
	Caught bool // up with the leader's log, as good as a change needs
}

// GroupState is the state of a shard's group.
type GroupState struct {
	Leader  string // "" where none answers: nothing can be done then
	Index   uint64 // of the configuration, committed
	Members []Member
}

func (g *GroupState) member(id string) (Member, bool) {
	return lists.Find(g.Members, func(m Member) bool { return m.ID == id })
}

func (g *GroupState) voters() int {
	return lists.Count(g.Members, func(m Member) bool { return m.Voter })
}

// Observed is the region's observed state.
type Observed struct {
	Groups []GroupState    // by shard
	Up     map[string]bool // nodes that answer
	Unfit  map[string]bool // nodes that should not lead: their disks are full, or they can't reach Kafka or each other
}

// Step is one change of one group, for the configuration at Index: the group refuses it for any other.
type Step struct {
	Shard int
	Op    Op
	Node  string
	Index uint64
}

// String tells the step.
func (s Step) String() string { return fmt.Sprintf("shard %d: %v %s", s.Shard, s.Op, s.Node) }

// nodesPerLimit is how many nodes share one limit of Next.
const nodesPerLimit = 16

// Next returns what to do now to bring the groups in line with the table: at most one step a group, in order of shards. For every 16 nodes
// it changes at most limit groups, those with a node that is catching up among them, and no node sends or takes more than limit
// replicas at once. No step leaves a group without a majority of voters that are up. When it returns nothing, either it is waiting for
// something or the groups match the table (Settled).
func (t *Table) Next(o Observed, limit int) []Step {
	copies := map[string]int{}
	for i := range min(len(t.Shards), len(o.Groups)) {
		for _, m := range t.behind(i, o) {
			copies[m.ID]++
			copies[o.Groups[i].Leader]++
		}
	}
	var steps []Step
	groups := limit * ((len(t.Present()) + nodesPerLimit - 1) / nodesPerLimit)
	for i := 0; i < min(len(t.Shards), len(o.Groups)) && len(steps) < groups; i++ {
		s, ok := t.next(i, o)
		if leader := o.Groups[i].Leader; ok && s.Op == AddNonvoter && slices.Contains(t.Shards[i], s.Node) {
			if ok = max(copies[s.Node], copies[leader]) < limit; ok {
				copies[s.Node]++
				copies[leader]++
			}
		}
		if ok {
			steps = append(steps, s)
		} else if len(t.behind(i, o)) > 0 {
			groups--
		}
	}
	return steps
}

// behind lists the nodes that are being brought up to date with a shard, which costs as much as any step.
func (t *Table) behind(shard int, o Observed) []Member {
	return lists.Filter(o.Groups[shard].Members, func(m Member) bool {
		return !m.Voter && !m.Caught && o.Up[m.ID] && slices.Contains(t.Shards[shard], m.ID)
	})
}

func (t *Table) next(shard int, o Observed) (Step, bool) {
	if shard >= len(o.Groups) || o.Groups[shard].Leader == "" {
		return Step{}, false
	}
	g := &o.Groups[shard]
	step := func(op Op, id string) (Step, bool) { return Step{shard, op, id, g.Index}, true }
	voters := t.Shards[shard]
	if op, id := t.shed(shard, g, o); op != 0 { // before another one gets a vote
		return step(op, id)
	}
	waits := false
	for _, id := range voters {
		m, ok := g.member(id)
		switch {
		case !ok && o.Up[id]:
			return step(AddNonvoter, id)
		case ok && !m.Voter && m.Caught && o.Up[id] && t.mayPromote(shard, g, o):
			return step(Promote, id)
		}
		waits = waits || !ok || !m.Voter
	}
	if waits {
		return Step{}, false
	}
	if id := t.successor(shard, g, o); id != "" {
		return step(Transfer, id)
	}
	for _, m := range g.Members {
		if !m.Voter && !slices.Contains(voters, m.ID) && !(shard == 0 && t.learns(m.ID, o)) {
			return step(Remove, m.ID)
		}
	}
	if shard != 0 {
		return Step{}, false
	}
	for _, n := range t.Nodes { // every node gets shard 0 eventually
		if _, ok := g.member(n.ID); !ok && t.learns(n.ID, o) && o.Up[n.ID] {
			return step(AddNonvoter, n.ID)
		}
	}
	return Step{}, false
}

// mayPromote reports whether a group may get one more voter. Two voters both have to be up, so a group that grows from one voter waits
// until it can go on to three at once.
func (t *Table) mayPromote(shard int, g *GroupState, o Observed) bool {
	if g.voters() > 1 || t.Replication == 1 {
		return g.voters() <= t.Replication
	}
	ready := func(m Member) bool {
		return !m.Voter && m.Caught && o.Up[m.ID] && slices.Contains(t.Shards[shard], m.ID)
	}
	return lists.Count(g.Members, ready) >= 2
}

// shed removes a vote from a group that has too many. It picks a node that should not vote, and the leader last, after
// transferring its leadership.
func (t *Table) shed(shard int, g *GroupState, o Observed) (Op, string) {
	if g.voters() <= t.Replication {
		return 0, ""
	}
	for _, m := range g.Members {
		switch {
		case m.ID == g.Leader || !m.Voter || slices.Contains(t.Shards[shard], m.ID) || !safeWithout(g, m.ID, o.Up):
		case shard == 0 && t.learns(m.ID, o):
			return Demote, m.ID
		default:
			return Remove, m.ID
		}
	}
	if !slices.Contains(t.Shards[shard], g.Leader) {
		if id := t.successor(shard, g, o); id != "" {
			return Transfer, id
		}
	}
	return 0, ""
}

// learns reports whether a node without a vote on shard 0 should hold a copy of it: until the node leaves, and is in no other group.
func (t *Table) learns(id string, o Observed) bool {
	n, ok := t.Node(id)
	return ok && n.State != Removed && !(n.Leave && t.clear(id, o))
}

// clear reports whether no group but shard 0's has a node.
func (t *Table) clear(id string, o Observed) bool {
	for i := 1; i < len(t.Shards); i++ {
		if i >= len(o.Groups) || o.Groups[i].Leader == "" {
			return false
		}
		if _, ok := o.Groups[i].member(id); ok {
			return false
		}
	}
	return true
}

// successor returns the node that should take over a shard's leadership, "" if the leader may go on or nobody can follow it. While a plan is
// in progress, that is the table's first voter. If the leader goes, it is any voter that stays; if the leader is unfit, one that is not.
func (t *Table) successor(shard int, g *GroupState, o Observed) string {
	voters := t.Shards[shard]
	able := func(id string) bool {
		m, _ := g.member(id)
		return m.Voter && m.Caught && o.Up[id]
	}
	stays := slices.Contains(voters, g.Leader)
	if (!stays || t.Done < t.Plan) && voters[0] != g.Leader && able(voters[0]) && !o.Unfit[voters[0]] {
		return voters[0]
	}
	if stays && !o.Unfit[g.Leader] {
		return ""
	}
	for _, id := range voters {
		if id != g.Leader && able(id) && !o.Unfit[id] {
			return id
		}
	}
	if i := slices.IndexFunc(voters, able); i >= 0 && !stays {
		return voters[i]
	}
	return ""
}

// safeWithout reports whether a group keeps a majority of voters that are up when one voter leaves it.
func safeWithout(g *GroupState, id string, up map[string]bool) bool {
	voters := lists.Filter(g.Members, func(m Member) bool { return m.Voter && m.ID != id })
	return lists.Count(voters, func(m Member) bool { return up[m.ID] }) > len(voters)/2
}

// settled reports whether a shard's group is as the table says, its leader among it.
func (t *Table) settled(shard int, o Observed) bool {
	if shard >= len(o.Groups) || o.Groups[shard].Leader == "" {
		return false
	}
	g := &o.Groups[shard]
	for _, id := range t.Shards[shard] {
		if m, ok := g.member(id); !ok || !m.Voter {
			return false
		}
	}
	for _, m := range g.Members {
		wanted := slices.Contains(t.Shards[shard], m.ID)
		if m.Voter != wanted || !wanted && !(shard == 0 && t.learns(m.ID, o)) {
			return false
		}
	}
	return t.successor(shard, g, o) == ""
}

// Placed reports whether a shard's voters are those that the table names.
func (t *Table) Placed(shard int, voters []string) bool {
	if shard >= len(t.Shards) {
		return false
	}
	return len(voters) == len(t.Shards[shard]) && lists.All(voters, func(id string) bool { return slices.Contains(t.Shards[shard], id) })
}

// Moving counts the shards whose groups are not as the table says.
func (t *Table) Moving(o Observed) int {
	n := 0
	for i := range t.Shards {
		if !t.settled(i, o) {
			n++
		}
	}
	return n
}

// Turn returns the table that follows from what is observed, nil if it stays: a node that has caught up with shard 0
// becomes active and gets its share, one that leaves and holds nothing any more is removed, a plan that was carried out is
// done. It must be stored before any of its steps is taken.
func (t *Table) Turn(o Observed) *Table {
	if len(o.Groups) != len(t.Shards) || o.Groups[0].Leader == "" {
		return nil
	}
	c := t.Clone()
	changed, joined, admitting := false, "", t.admitting(o)
	for i, n := range c.Nodes {
		m, ok := o.Groups[0].member(n.ID)
		switch {
		case n.State == Joining && ok && m.Caught && o.Up[n.ID] && !admitting:
			c.Nodes[i].State, joined, changed = Active, n.ID, true
		case n.State == Draining && n.Leave && !ok && t.clear(n.ID, o):
			c.Nodes[i].State = Removed
			changed = true
		}
	}
	if joined != "" && c.plan("node %s joined", joined) != nil {
		return nil
	}
	if !changed && t.Done < t.Plan && t.Moving(o) == 0 {
		c.Done, changed = t.Plan, true
	}
	if !changed {
		return nil
	}
	return c
}

// admitting reports whether shard 0 is about to take in a further node that joins. Those before it wait for that, so that all get their
// shares in one plan. Otherwise each one's plan would move replicas that the next one moves again.
func (t *Table) admitting(o Observed) bool {
	s, ok := t.next(0, o)
	n, _ := t.Node(s.Node)
	return ok && s.Op == AddNonvoter && n.State == Joining
}

// plan assigns afresh.
func (t *Table) plan(reason string, args ...any) error {
	t.Plan++
	t.Reason = fmt.Sprintf(reason, args...)
	return t.assign()
}

// order keeps the nodes in order of their ids.
func (t *Table) order() {
	slices.SortFunc(t.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
}
