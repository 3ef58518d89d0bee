package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

var (
	// ErrUnknown says that the region never had a node of that id.
	ErrUnknown = errors.New("unknown node")
	// ErrGone says that a node was removed.
	ErrGone = errors.New("the node was removed from the region")
	// ErrTaken says that another node has an id or an address.
	ErrTaken = errors.New("is taken")
	// ErrLeaving says that a node is being removed.
	ErrLeaving = errors.New("the node is being removed from the region: wait until the removal has finished")
	// ErrNode says that a node's description is invalid.
	ErrNode = errors.New("invalid node")
	// ErrMajority says that a group would be without a majority.
	ErrMajority = errors.New("a Raft group would lose its quorum without this node")
	// ErrReplication says that a region can't have that number of replicas.
	ErrReplication = errors.New("invalid number of replicas")
	// ErrFewer says that a region has more replicas than were asked for.
	ErrFewer = errors.New("the number of replicas can't be lowered, only raised")
)

// Add returns the table with a node admitted: it takes part as soon as it runs and has caught up. For an id that the table
// knows, what n leaves empty stays as it is, a drained or removed node is added again, and one that does not answer may get
// other addresses. If nothing changes, the table is t itself.
func (t *Table) Add(n Node, o Observed) (*Table, error) {
	if i, ok := t.find(n.ID); ok {
		return t.addAgain(i, n, o)
	}
	if n.Raft == "" || n.GRPC == "" || n.HTTP == "" {
		return nil, fmt.Errorf("%w: %.64q is new to the region, so its raft, grpc and http addresses are needed", ErrNode, n.ID)
	}
	n.State, n.Leave, n.Weight = Joining, false, cmp.Or(n.Weight, 1)
	if err := t.fits(n); err != nil {
		return nil, err
	}
	if len(t.Nodes) == MaxNodes {
		return nil, fmt.Errorf("%w: the region has reached the limit of %d node ids, including removed nodes. Add the node under the id of a removed node instead", ErrNode, MaxNodes)
	}
	c := t.Clone()
	c.Nodes = append(c.Nodes, n)
	c.order()
	return c, nil
}

// Drain returns the table with a node's replicas moved to the others. It fails with ErrTooFew where they are too few.
func (t *Table) Drain(id string) (*Table, error) {
	n, err := t.present(id)
	if err != nil {
		return nil, err
	}
	if n.State == Draining {
		return t, nil
	}
	c := t.Clone()
	i, _ := c.find(id)
	c.Nodes[i].State = Draining
	if err := c.plan("node %s is drained", id); err != nil {
		return nil, fmt.Errorf("node %s can't be drained, it holds %s: %w", id, shards(t.Of(id)), err)
	}
	return c, nil
}

// Remove returns the table with a node drained and then removed. It fails with ErrMajority if a group currently has no
// majority without the node, and with ErrTooFew if its replicas have nowhere to go.
func (t *Table) Remove(id string, o Observed) (*Table, error) {
	n, err := t.present(id)
	if err != nil {
		return nil, err
	}
	if n.Leave {
		return t, nil
	}
	var needed []int
	for i := range t.Shards {
		if i >= len(o.Groups) || o.Groups[i].Leader == "" {
			needed = append(needed, i) // nobody knows
			continue
		}
		if m, ok := o.Groups[i].member(id); ok && m.Voter && len(o.Groups[i].Members) > 1 && !safeWithout(&o.Groups[i], id, o.Up) {
			needed = append(needed, i)
		}
	}
	if len(needed) > 0 {
		return nil, fmt.Errorf("node %s can't be removed, %s: %w", id, shards(needed), ErrMajority)
	}
	c := t.Clone()
	if n.State == Draining || n.State == Joining {
		c.Plan++
	} else if c, err = t.Drain(id); err != nil {
		return nil, err
	}
	i, _ := c.find(id)
	c.Nodes[i].State, c.Nodes[i].Leave = Draining, true
	c.Reason = fmt.Sprintf("node %s is removed", id)
	return c, nil
}

// Replicate returns the table with more replicas of each shard. It fails with ErrTooFew unless as many nodes are active.
func (t *Table) Replicate(replication int) (*Table, error) {
	switch {
	case !validReplication(replication):
		return nil, fmt.Errorf("%w: %d; expected 1, 3 or 5", ErrReplication, replication)
	case replication == t.Replication:
		return t, nil
	case replication < t.Replication:
		return nil, fmt.Errorf("%w: each shard already has %d replicas", ErrFewer, t.Replication)
	}
	if active := lists.Count(t.Nodes, func(n Node) bool { return n.State == Active }); active < replication {
		return nil, fmt.Errorf("%w: %d replicas need as many active nodes, and there are %d; add nodes first", ErrTooFew, replication, active)
	}
	c := t.Clone()
	c.Replication = replication
	if err := c.plan("each shard gets %d replicas", replication); err != nil {
		return nil, err
	}
	return c, nil
}

func (t *Table) present(id string) (Node, error) {
	n, ok := t.Node(id)
	switch {
	case !ok:
		return n, fmt.Errorf("%w %s", ErrUnknown, strconv.Quote(id))
	case n.State == Removed:
		return n, fmt.Errorf("node %s: %w; `watershed topology` lists the current nodes", id, ErrGone)
	}
	return n, nil
}

// shards names shards in messages.
func shards(list []int) string {
	if len(list) == 0 {
		return "no shard"
	}
	slices.Sort(list)
	names := lists.Map(list, strconv.Itoa)
	return "shard " + strings.Join(names, ", ")
}
