package emittest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/watershed-db/watershed/processor/emit"
)

type test struct {
	name string
	run  func(*contract)
}

var tests = []test{
	{"the descriptor is true", descriptor},
	{"rows and cursor stand together", rowsAndCursor},
	{"versions keep their order, and retractions", order},
	{"texts arrive as they are", texts},
	{"each version once after a kill at any moment", kills},
	{"an earlier outlet is fenced", fencing},
	{"an older epoch is fenced", epochs},
	{"lost commits are noticed", lostCommits},
	{"a trial passes, and disturbs no writer", trial},
	{"shards and deployments do not meet", neighbours},
	{"a large batch catches up", catchUp},
	{"versions that come again", repeats},
	{"generations write side by side", sideBySide},
	{"a correction and its undo rank above what they replace", correction},
	{"a sweep voids its shard's lower rows in its windows", sweeps},
	{"every region needs its own target for a later stage", ownTargets},
	{"a target of the wrong shape is refused", shape},
}

func rowsAndCursor(c *contract) {
	o := c.open(c.spec)
	c.wantCursor(o, "")
	c.must(c.send(o, "1 0 0"))
	c.want()
	first := []Row{version(0, "x", 1), version(0, "y", 1)}
	c.must(c.send(o, "1 1 10", first...))
	c.want(first...)
	if !c.kind.Transactional {
		return
	}
	var open []Row
	for i := range 6000 { // more than an outlet is likely to hold back
		open = append(open, version(1, fmt.Sprint("key", i), 1))
	}
	c.must(c.write(o, open...))
	c.want(first...)
	o.Close()
	o.Close()
	c.wantCursor(c.open(c.spec), "1 1 10")
	c.want(first...)
}

func order(c *contract) {
	partial := version(0, "x", 1)
	partial.Complete = false
	var all []Row
	o := c.open(c.spec)
	for i, batch := range [][]Row{
		{partial, version(0, "y", 1), version(1, "x", 4)},
		{version(0, "x", 1), retraction(0, "y", 2), retraction(0, "never sent", 3)},
		{version(0, "x", 2), version(0, "x", 3), version(0, "z", 1), retraction(0, "z", 2)},
		{version(0, "y", 3), retraction(1, "x", 5), version(1, "x", 6)},
	} {
		c.must(c.send(o, fmt.Sprint(i), batch...))
		all = append(all, batch...)
		c.want(all...)
	}
}

func texts(c *contract) {
	var rows []Row
	for _, text := range []string{"", `"quoted", 'both' \ \N`, "two\r\nlines\t", "=1+1", "'); DROP TABLE x; --", "../é/日本/🙂", "NULL", "{a,b}"} {
		rows = append(rows, version(0, text, 1))
	}
	c.must(c.send(c.open(c.spec), "1", rows...))
	c.want(rows...)
}

// kills abandons outlets before, during and after their commits, without closing them. The next one continues from the cursor.
func kills(c *contract) {
	const batches = 12
	random := rand.New(rand.NewPCG(1, 2))
	var all []Row
	o, took := c.open(c.spec), time.Millisecond
	for n := range uint64(batches) {
		cursor, batch := fmt.Sprint(n), []Row{version(0, "x", n+1), version(int(n)+1, "y", 1)}
		if prefetcher, ok := o.(emit.CursorPrefetcher); ok && n%3 > 0 {
			prefetcher.PrefetchCursor(c.Context(), cursor)
		}
		c.must(c.write(o, batch...))
		switch n % 4 {
		case 0: // after the commit
			began := time.Now()
			c.must(o.Commit(c.Context(), cursor))
			took = time.Since(began)
		case 1: // before it
		default:
			ctx, cancel := context.WithTimeout(c.Context(), time.Duration(random.Int64N(int64(took)+1)))
			c.Logf("batch %d: %v", n, o.Commit(ctx, cursor))
			cancel()
		}
		o = c.open(c.spec)
		switch stands := c.cursor(o) == cursor; {
		case stands && n%4 == 1:
			c.Fatalf("batch %d has a cursor and was not committed", n)
		case !stands && n%4 == 0 && !c.AtLeastOnce:
			c.Fatalf("batch %d was committed and has no cursor", n)
		case !stands:
			c.must(c.send(o, cursor, batch...))
		}
		all = append(all, batch...)
	}
	c.want(all...)
}

func fencing(c *contract) {
	if c.AtLeastOnce {
		c.Skip("the sink fences nobody")
	}
	ending := c.spec
	ending.Epoch = 0
	var all []Row
	for i, spec := range []emit.Spec{c.spec, ending} {
		earlier, cursor := c.open(c.spec), fmt.Sprint(i)
		all = append(all, version(i, "x", 1))
		c.must(c.send(earlier, cursor, all[i]))
		c.must(c.write(earlier, version(i, "x", 2)))
		c.wantCursor(c.open(spec), cursor)
		if err := earlier.Commit(c.Context(), "stale"); !errors.Is(err, emit.ErrFenced) {
			c.Errorf("the commit of the earlier outlet returns %v, want ErrFenced", err)
		}
		earlier.Close()
		c.wantCursor(c.open(spec), cursor)
		c.want(all...)
	}
}

// epochs makes region b take over the shard while a continues.
func epochs(c *contract) {
	if !c.Shared {
		c.Skip("each region has its own target, where the epoch in the cursor stops an older one")
	}
	a, first := c.open(c.spec), version(0, "x", 2)
	c.must(c.send(a, "a", first))
	theirs, second, third := c.spec, version(0, "x", 1), version(1, "x", 1)
	theirs.Region, theirs.Epoch = "b", 2<<16|2
	second.Epoch, third.Epoch = theirs.Epoch, theirs.Epoch
	b := c.open(theirs)
	c.wantCursor(b, "")
	if found, err := b.(emit.Neighbors).OtherCursors(c.Context()); err != nil || !slices.Equal(found, []string{"a"}) {
		c.Errorf("the other regions' cursors are %q, %v; want that of a", found, err)
	}
	c.must(c.send(b, "b", second))
	refused := func(what string, err error) {
		if e := new(emit.EpochError); !errors.As(err, &e) || e.Epoch != theirs.Epoch {
			c.Errorf("%s under the older epoch returns %v, want an EpochError of %d", what, err, theirs.Epoch)
		}
	}
	refused("a commit", c.send(a, "stale", version(0, "x", 3)))
	a.Close()
	o, err := c.Opener().Open(c.Context(), c.spec)
	if refused("Open", err); err == nil {
		o.Close()
	}
	ending := c.spec
	ending.Epoch = 0
	c.wantCursor(c.open(ending), "a")
	c.must(c.send(b, "b2", third)) // none of that has disturbed the owner
	c.want(first, second, third)
}

func neighbours(c *contract) {
	specs := []emit.Spec{c.spec, c.spec, c.spec, c.spec}
	specs[1].Shard++
	specs[2].Tag = "-ffff"
	specs[3].Generation[15]++
	var outlets []emit.Outlet
	for _, spec := range specs {
		outlets = append(outlets, c.open(spec))
	}
	var all []Row
	for i, o := range outlets {
		all = append(all, version(0, fmt.Sprint("key", i), 1))
		c.must(c.send(o, fmt.Sprint(i), all[i]))
	}
	for i, spec := range specs {
		c.wantCursor(c.open(spec), fmt.Sprint(i))
	}
	c.want(all...)
}

func catchUp(c *contract) {
	var all []Row
	for i := range 4500 {
		all = append(all, version(i/300, fmt.Sprint("key", i%300), 1))
	}
	c.must(c.send(c.open(c.spec), "1", all...))
	c.want(all...)
}

// repeats acts as a region that was started from old disks: a sink that ranks its rows skips those that it has.
func repeats(c *contract) {
	rows := []Row{version(0, "x", 1), version(0, "x", 2), version(1, "y", 1)}
	c.must(c.send(c.open(c.spec), "2", rows...))
	o := c.open(c.spec)
	if c.Ranks {
		c.must(c.send(o, "1", rows[0], rows[2]))
		c.want(rows...)
	}
}

func shape(c *contract) {
	if c.Misshape == nil {
		c.Skip("every target fits")
	}
	c.Misshape()
	o, err := c.Opener().Open(c.Context(), c.spec)
	if err == nil {
		o.Close()
	}
	if !errors.Is(err, emit.ErrShape) {
		c.Errorf("Open returns %v, want ErrShape", err)
	}
}
