package placement

import (
	"cmp"
	"fmt"
	"slices"
)

// addAgain is Add for an id that the table knows.
func (t *Table) addAgain(i int, n Node, o Observed) (*Table, error) {
	old := t.Nodes[i]
	n = Node{
		ID: n.ID, Raft: cmp.Or(n.Raft, old.Raft), GRPC: cmp.Or(n.GRPC, old.GRPC), HTTP: cmp.Or(n.HTTP, old.HTTP),
		Zone: cmp.Or(n.Zone, old.Zone), Weight: cmp.Or(n.Weight, old.Weight), State: old.State,
	}
	switch {
	case old.State == Removed:
		n.State = Joining
	case old.Leave:
		return nil, fmt.Errorf("node %s: %w", n.ID, ErrLeaving)
	case !n.SameAddresses(old) && o.Up[n.ID]:
		return nil, fmt.Errorf("node id %s %w by a running node at %s. To move that node, stop it first", n.ID, ErrTaken, old.GRPC)
	case old.State == Draining:
		n.State = Joining
	}
	return t.replace(i, n)
}

// replace returns the table with another entry for a node.
func (t *Table) replace(i int, n Node) (*Table, error) {
	old := t.Nodes[i]
	if n == old {
		return t, nil
	}
	if err := t.fits(n); err != nil {
		return nil, err
	}
	c := t.Clone()
	c.Nodes[i] = n
	// Nodes recognise the newer table by its plan number, so every change that they must not miss starts a plan.
	switch {
	case old.State == Removed:
		return c, c.plan("node %s is taken back", n.ID)
	case !n.SameAddresses(old):
		return c, c.plan("node %s has moved", n.ID)
	case n.Zone != old.Zone || n.Weight != old.Weight:
		return c, c.plan("node %s has another zone or weight", n.ID)
	}
	return c, nil
}

// Announce returns the table with what a node says of itself. A new node is added, and a known one may name its zone. Everything else
// is left to operators: a node that was drained or removed stays so, and none changes its own addresses, since it may be a second
// process with a copy of the configuration.
func (t *Table) Announce(n Node) (*Table, error) {
	i, known := t.find(n.ID)
	if !known {
		return t.Add(n, Observed{})
	}
	old := t.Nodes[i]
	if old.State == Removed || old.Leave {
		return t, nil
	}
	if !n.SameAddresses(old) {
		return nil, fmt.Errorf("node id %s %w by a node at %s. If that node has moved, run: watershed node add %s --raft %s --grpc %s --http %s",
			n.ID, ErrTaken, old.GRPC, n.ID, n.Raft, n.GRPC, n.HTTP)
	}
	old.Zone = cmp.Or(n.Zone, old.Zone)
	return t.replace(i, old)
}

// SameAddresses reports whether two entries have the same addresses.
func (n Node) SameAddresses(other Node) bool {
	return n.Raft == other.Raft && n.GRPC == other.GRPC && n.HTTP == other.HTTP
}

// fits fails if an entry is malformed, or has an address of another node.
func (t *Table) fits(n Node) error {
	if err := n.check(); err != nil {
		return fmt.Errorf("%w: %w", ErrNode, err)
	}
	for _, other := range t.Present() {
		for _, a := range [...]string{n.Raft, n.GRPC, n.HTTP} {
			if other.ID != n.ID && slices.Contains([]string{other.Raft, other.GRPC, other.HTTP}, a) {
				return fmt.Errorf("address %s %w by node %s", a, ErrTaken, other.ID)
			}
		}
	}
	return nil
}

// Removes reports whether the table says that a node was removed.
func (t *Table) Removes(id string) bool {
	n, ok := t.Node(id)
	return ok && n.State == Removed
}

// Newer returns the later of two tables of a region; either may be nil.
func Newer(a, b *Table) *Table {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	// Within one plan nodes only come in and leave.
	if cmp.Or(cmp.Compare(a.Plan, b.Plan), cmp.Compare(len(a.Nodes), len(b.Nodes)), cmp.Compare(len(b.Present()), len(a.Present()))) >= 0 {
		return a
	}
	return b
}
