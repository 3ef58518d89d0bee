package cache

import (
	"container/list"
	"slices"
	"time"
)

const (
	// keepFor is how long a piece serves readers that come later.
	keepFor = 5 * time.Second
	// lookAt is how many of the oldest fetches are searched for one that nobody needs.
	lookAt = 64
)

// fetch is the memory of a response. It is freed when its pieces are dropped, and no reader uses it.
type fetch struct {
	size   int64
	free   func() // nil if the memory must not be used again
	came   time.Time
	pieces []*piece
	held   int // of them
	loans  int // to polls that have returned its records
	users  int // those, and polls that are copying
	listed *list.Element
}

// spare reports whether all cursors of the fetch's runs have passed it.
func (f *fetch) spare() bool {
	return !slices.ContainsFunc(f.pieces, func(p *piece) bool {
		return p.run != nil && slices.ContainsFunc(p.run.cursors, func(k *cursor) bool { return k.piece != nil && k.piece.from <= p.from })
	})
}

// drop takes a piece out of its run, with all before it. Cursors that have yet to read them lose their run.
func (c *Cache) drop(p *piece) {
	if p == nil || p.run == nil {
		return
	}
	u := p.run
	for p.run != nil {
		q := u.first
		u.first, q.run, q.after = q.after, nil, nil
		q.fetch.held--
		if q.fetch.held == 0 {
			c.fetches.Remove(q.fetch.listed)
			c.release(q.fetch)
		}
	}
	if u.first == nil {
		u.last = nil
	}
	for i := len(u.cursors) - 1; i >= 0; i-- {
		if k := u.cursors[i]; k.piece != nil && k.piece.run == nil {
			c.leave(k)
			k.reader.unsettle()
		}
	}
}

// release frees a fetch if nobody has it any more.
func (c *Cache) release(f *fetch) {
	if f.held > 0 || f.users > 0 {
		return
	}
	c.stats.Used -= f.size
	if f.free != nil {
		f.free()
	}
	c.freed.Send()
}

// evict drops a fetch's pieces.
func (c *Cache) evict(f *fetch) {
	for _, p := range f.pieces {
		c.drop(p)
	}
}

// evictSpare evicts the oldest fetch that nobody needs, if it came before a moment. It reports whether there was one.
func (c *Cache) evictSpare(before time.Time) bool {
	for e, n := c.fetches.Front(), 0; e != nil && n < lookAt; e, n = e.Next(), n+1 {
		switch f := e.Value.(*fetch); {
		case f.came.After(before):
			return false
		case f.spare():
			c.evict(f)
			return true
		}
	}
	return false
}

// makeRoom evicts until at most limit bytes are used: first what nobody needs, then the oldest fetch, read or not. If that has not had its
// turn yet, it returns how long that lasts. Otherwise it returns 0.
func (c *Cache) makeRoom(limit int64, now time.Time) time.Duration {
	for c.stats.Used > limit {
		if c.evictSpare(now) {
			continue
		}
		if c.fetches.Len() == 0 { // fetches under way have the room
			return c.config.Turn
		}
		oldest := c.fetches.Front().Value.(*fetch)
		if left := c.config.Turn - now.Sub(oldest.came); left > 0 {
			return left
		}
		c.evict(oldest)
	}
	return 0
}

// lend reports whether a poll may return records that point into a fetch, and counts the loan. Nobody can make a reader give them back, so
// at most half of the memory is lent.
func (c *Cache) lend(f *fetch) bool {
	if f.loans == 0 {
		if c.stats.Lent+f.size > c.config.Memory/2 {
			return false
		}
		c.stats.Lent += f.size
	}
	f.loans++
	return true
}

// takeBack ends a loan.
func (c *Cache) takeBack(f *fetch) {
	f.loans--
	if f.loans == 0 {
		c.stats.Lent -= f.size
	}
	f.users--
	c.release(f)
}
