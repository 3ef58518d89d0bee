package placement

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// Heard is what a node that holds nothing has heard of another one of its configuration. Only Blank survives a restart.
type Heard struct {
	Blank   bool // it held nothing either, at some time
	Told    bool // it has stored that this node holds nothing
	Data    bool // a leader has given it something
	Table   bool // it has a placement table
	Differs bool // that table is not the one that this node would found the region with
}

// With returns what is known after more was heard.
func (h Heard) With(more Heard) Heard {
	return Heard{
		Blank: h.Blank || more.Blank, Told: h.Told || more.Told, Data: h.Data || more.Data, Table: h.Table || more.Table,
		Differs: h.Differs || more.Differs,
	}
}

// Agrees reports whether the two nodes have seen each other without data.
func (h Heard) Agrees() bool { return h.Blank && h.Told }

// WentAhead reports whether the other node has got its first data while this one was waiting.
func (h Heard) WentAhead() bool { return h.Blank && h.Data }

// Way is how a node without data enters its region.
type Way uint8

// The ways into a region.
const (
	Waits   Way = iota // nothing can be said before more nodes have answered
	Founds             // the region is new: the node founds it with the others
	Returns            // the region is there: the node takes what it is given, and has no vote before
)

// Enter decides how an empty node enters its region, from what it has heard of all others. A node founds a region when it has
// seen all others without data, and all have stored the same of it. So a node that is late can still found its share, which
// nobody else may have a vote on. One that finds a table on a node that it never saw empty took no part in the founding, or has
// forgotten it. And a silent node is waited for, however long that takes: it may hold what the others have lost.
func Enter(others []Heard) Way {
	switch blank := lists.Count(others, Heard.Agrees); {
	case slices.ContainsFunc(others, func(h Heard) bool { return h.Differs || (h.Table && !h.Blank) }):
		return Returns
	case blank == len(others):
		return Founds
	}
	return Waits
}
