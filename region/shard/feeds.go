package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// KindFeeds is the kind of Feeds.
const KindFeeds Kind = 143

// MaxFeeds bounds the list of Feeds.
const MaxFeeds = 1024

// Feeds applies several Feeds of one generation and edge in turn. Result.Each has their results. None is a chunk, or replaces anything.
//
// If any has slots, they are in the order of their feeding shards, each of which has at most one,
// and the stage SharesFeeds.
type Feeds struct{ List []*Feed }

// Bare reports whether the Feed changes no slot: it only asks, or tells of progress.
func (c *Feed) Bare() bool { return !c.More && len(c.Replace)+len(c.Deltas)+len(c.Subtract) == 0 }

// HasSlots reports whether any of the Feeds is not Bare.
func (c *Feeds) HasSlots() bool { return !lists.All(c.List, (*Feed).Bare) }

// SharesFeeds reports whether Feeds with slots may share a command. A command can't read its own writes, so no Feed may depend on
// the slots of another. It would for the bounds of sessions, for counters, and where the horizon waits for unsent rows.
func (g *StageView) SharesFeeds() bool {
	counted := func(op crdt.Op) bool { return op == crdt.OpDistinct || op == crdt.OpApproxDistinct }
	counts := g.Spec.Sorts && slices.ContainsFunc(g.Spec.Schema().Ops, counted)
	return !counts && g.Spec.Window.Kind != keyspace.Session && !g.Plan.NeverExpires()
}

func (c *Feeds) AppendBody(b []byte) []byte {
	var body []byte
	return wire.AppendList(b, c.List, func(f *Feed, b []byte) []byte {
		body = f.AppendBody(body[:0])
		return wire.AppendBytes(b, body)
	})
}

func (c *Feeds) ReadBody(r *catalog.Reader) {
	body, unpacked := readerOf(nil), 0
	c.List = wire.List(&r.Reader, MaxFeeds, func() *Feed {
		f := new(Feed)
		body.B = r.Take(r.Size())
		unpacked += f.read(body)
		r.Check(body.Done())
		if f.More || len(f.Replace) > 0 || unpacked > maxUnpacked {
			r.Fail("a Feed that needs a command of its own")
		}
		return f
	}, nil)
	ordered := c.HasSlots()
	for i := 1; i < len(c.List); i++ {
		f, last := c.List[i], c.List[i-1]
		if f.Generation != last.Generation || f.Edge != last.Edge {
			r.Fail("Feeds of several edges")
		}
		if ordered && f.From <= last.From {
			r.Fail("the Feed of shard %d is out of order", f.From)
		}
	}
}

func (a *applier) feeds(c *Feeds) {
	if len(c.List) == 0 {
		a.end(Duplicate, "")
		return
	}
	first := c.List[0]
	if g := a.st.generations[first.Generation]; g != nil && g.isFedBy(first.Edge) && c.HasSlots() && !g.Stage(g.Edge(first.Edge).To).SharesFeeds() {
		a.end(Malformed, "each Feed with slots along edge %d needs a command of its own", first.Edge)
		return
	}
	all := Result{Index: a.index, Code: Duplicate, Each: make([]Result, len(c.List))}
	in := intake{applier: a}
	for i, f := range c.List {
		a.res = Result{}
		in.offer(f)
		all.Each[i] = a.res
		all.Expired += a.res.Expired
		if a.res.Code == Applied {
			all.Code = Applied
		}
	}
	floor := in.close(first)
	for i := range all.Each {
		all.Each[i].Floor = floor
	}
	a.res = all
}
