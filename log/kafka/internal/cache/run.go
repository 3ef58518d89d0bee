package cache

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka/internal/streak"
)

// unknownEnd is the end of a run for which no broker has answered yet.
const unknownEnd = -1

// partition is one that has cursors.
type partition struct {
	log.Partition
	cursors   int
	runs      []*run
	followed  *run    // the one that the following lane fetches, if any
	expansion float64 // bytes in memory for each one in the log, as last seen
}

// knowledge is what is known of the log at a cursor, or at the head of a run.
type knowledge struct {
	checked bool  // the log fits, as long as it has this route
	route   Route // if it is checked
	end     int64
}

// run is a stretch of one history of a log. It lives while it has cursors.
type run struct {
	of     *partition
	number uint64
	begin  log.Position
	knowledge
	first, last *piece
	head        int64 // the offset to fetch next
	bytes       int64 // of all pieces that it ever had
	cursors     []*cursor

	live      bool      // it is fetched without being asked for
	kept      time.Time // when it was last at its log's end, or fell behind that
	asked     time.Time // when it was queued for a fetch that has not ended; zero for none
	share     int64     // the memory of that fetch
	stopCheck func()    // nil unless it is being checked
}

func (u *run) gone() bool     { return len(u.cursors) == 0 }
func (u *run) followed() bool { return u.of.followed == u }

// cursor is a reader's place in a partition.
type cursor struct {
	reader *Reader
	of     *partition
	pos    log.Position // after the last record that was read
	next   int64        // no record below it may come
	run    *run         // nil if it has lost its run: its reader finds it another
	knows  knowledge    // while it has none
	piece  *piece       // the one to read; nil at the head of the run
	place  place
	ready  bool          // it is among its reader's that are
	err    error         // why it stops
	failed streak.Streak // it outlives runs, since each failure ends one
}

// unread returns about how many bytes of its run the cursor has before it.
func (k *cursor) unread() int64 {
	if k.piece == nil {
		return 0
	}
	return k.run.bytes - k.piece.before
}

// settle gives a run to a cursor that has none. One at the head of its run moves to a better one, if there is one: so runs merge.
func (c *Cache) settle(k *cursor, now time.Time) {
	own := k.run
	if own != nil {
		k.knows = own.knowledge
	}
	for _, u := range k.of.runs {
		if u == own || own != nil && u.head == k.next && !u.followed() && u.number > own.number {
			continue
		}
		if p, ok := u.continues(k, now); ok {
			c.leave(k)
			k.enter(u, p)
			return
		}
	}
	if own == nil {
		c.runs++
		u := &run{of: k.of, number: c.runs, begin: k.pos, knowledge: k.knows, head: k.next}
		k.of.runs = append(k.of.runs, u)
		k.enter(u, nil)
		c.setLive(u, u.checked && u.end == unknownEnd)
	}
}

// continues reports whether a cursor can go on in the run, and with which piece.
func (u *run) continues(k *cursor, now time.Time) (*piece, bool) {
	if !u.checked || !k.knows.checked {
		return nil, u.checked == k.knows.checked && u.begin == k.pos // one check serves both
	}
	if u.route != k.knows.route || k.next > u.head || k.next < u.head && (u.first == nil || k.next < u.first.from) {
		return nil, false
	}
	var before *piece // has the offset of the cursor's last record
	p := u.first
	for ; p != nil; p = p.after {
		if p.from < k.pos.Offset && k.pos.Offset <= p.Next {
			before = p
		}
		if k.next < p.Next {
			break
		}
	}
	if p != nil && now.Sub(p.fetch.came) > keepFor { // the log may have lost it since
		return nil, false
	}
	return p, u.sameHistory(k, before)
}

// sameHistory reports whether the run's record before the cursor is the one that the cursor has read. before is the piece that would have it.
func (u *run) sameHistory(k *cursor, before *piece) bool {
	same := func(pos log.Position) bool { return pos.Offset == k.pos.Offset && pos.Last == k.pos.Last }
	switch {
	case k.pos.Last == crdt.Hash{}: // it has read nothing
		return true
	case slices.ContainsFunc(u.cursors, func(o *cursor) bool { return same(o.pos) }), same(u.begin):
		return true
	case before != nil:
		return before.has(k.pos)
	}
	return u.begin.Last == crdt.Hash{} && u.bytes == 0 // the run has read nothing
}

func (k *cursor) enter(u *run, p *piece) {
	k.run, k.piece, u.cursors = u, p, append(u.cursors, k)
	if p != nil {
		k.reader.note(k)
	}
}

// leave takes a cursor out of its run, if it has one. The last cursor takes the run with it.
func (c *Cache) leave(k *cursor) {
	u := k.run
	if u == nil {
		return
	}
	k.run, k.piece, k.place, k.knows = nil, nil, place{}, u.knowledge
	u.cursors = slices.DeleteFunc(u.cursors, func(o *cursor) bool { return o == k })
	if !u.gone() {
		return
	}
	c.setLive(u, false)
	c.drop(u.last)
	u.of.runs = slices.DeleteFunc(u.of.runs, func(o *run) bool { return o == u })
	if u.stopCheck != nil {
		u.stopCheck()
	}
}

// doubt ends a run whose log may have changed. Its cursors are checked before they read on.
func (c *Cache) doubt(u *run) {
	for _, k := range slices.Clone(u.cursors) {
		c.leave(k)
		k.knows = knowledge{end: unknownEnd}
		k.reader.unsettle()
	}
}

// stop ends a run, and has its readers told why.
func (c *Cache) stop(u *run, why error) {
	for _, k := range slices.Clone(u.cursors) {
		c.leave(k)
		k.err = why
		k.reader.note(k)
	}
}

// extend adds a piece to a run.
func (c *Cache) extend(u *run, a Answer, f *fetch) {
	p := &piece{Answer: a, from: u.head, before: u.bytes, run: u, fetch: f}
	if u.last == nil {
		u.first = p
	} else {
		u.last.after = p
	}
	u.last, u.head, u.bytes = p, a.Next, u.bytes+max(a.Plain, 1)
	f.pieces, f.held = append(f.pieces, p), f.held+1
	for _, k := range u.cursors {
		if k.piece == nil {
			k.piece = p
			k.reader.note(k)
		}
	}
}
