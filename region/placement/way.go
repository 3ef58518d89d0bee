package placement

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// Heard is what a node that holds nothing has heard of another one of its configuration, ever since it started.
type Heard struct {
	Blank bool // it held nothing either, at some time
	Table bool // it has a placement table
}

// Way is how a node without data enters its region.
type Way uint8

// The ways into a region.
const (
	Waits   Way = iota // nothing can be said before more nodes have answered
	Founds             // the region is new: the node founds it with the others
	Returns            // the region is there: the node takes what it is given, and has no vote before
)

// Enter decides how an empty node enters its region, from what it has heard of all others. Nodes found a region when all of
// them have seen all others without data. So a node that finds a table took no part in the founding, or has forgotten it.
// And a silent node is waited for, however long that takes: it may hold what the others have lost.
func Enter(others []Heard) Way {
	switch blank := lists.Count(others, func(h Heard) bool { return h.Blank }); {
	case blank == len(others):
		return Founds
	case slices.ContainsFunc(others, func(h Heard) bool { return h.Table }):
		return Returns
	}
	return Waits
}
