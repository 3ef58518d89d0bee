package cache

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log/kafka/internal/streak"
)

// The lanes of a broker. One follows the logs' ends. Its request may be held back for long, and takes in no further run meanwhile, so a
// second lane fetches those that wait to be followed. All others fetch what readers ask for, and one of them only for runs that a burst
// has just put behind.
const (
	following = iota
	joining
	bursts
	firstAsked
)

const (
	// longWait is how long a broker may hold back a fetch while there are no records. shortWait is that for the joining lane.
	longWait, shortWait = 500 * time.Millisecond, 20 * time.Millisecond
	// emptyPause follows a fetch that brought nothing though the logs have more, as under a quota.
	emptyPause = 50 * time.Millisecond
	// smallFetch is a size that is not worth waiting for room. A run's first fetch asks for so much, since it may meet a backlog.
	smallFetch = 64 << 10
	// maxShare bounds one partition's part of a fetch.
	maxShare = 4 << 20
	// burstFor is how long a run that falls behind its log's end need not queue with backlogs.
	burstFor = 5 * time.Second
)

// broker is what its lanes have to do.
type broker struct {
	live  map[*run]struct{}
	asked []*run
	wake  [firstAsked + 1]chan struct{} // by lane; the last is for all from firstAsked on
}

// brokerOf returns the broker of a checked run, whose lanes are running.
func (c *Cache) brokerOf(u *run) *broker {
	id := u.route.Broker
	if b := c.brokers[id]; b != nil {
		return b
	}
	b := &broker{live: make(map[*run]struct{})}
	for i := range b.wake {
		b.wake[i] = make(chan struct{}, 1)
	}
	c.brokers[id] = b
	// A broker that hangs keeps the room of its fetches, which must leave most to the others.
	lanes := min(c.config.Lanes, int(c.config.Memory/c.fetchBytes/4))
	for lane := range firstAsked + lanes {
		c.start(func() {
			if line := c.cluster.Line(id, lane); lane < bursts {
				c.serveLive(b, lane, line)
			} else {
				c.serveAsked(b, min(lane, firstAsked), line)
			}
		})
	}
	return b
}

// setLive says whether a run is fetched without being asked for.
func (c *Cache) setLive(u *run, live bool) {
	switch {
	case live && !u.followed():
		b := c.brokerOf(u)
		b.live[u] = struct{}{}
		clock.Wake(b.wake[following])
		clock.Wake(b.wake[joining])
	case !live && u.live:
		delete(c.brokerOf(u).live, u)
		if u.followed() {
			u.of.followed = nil
		}
	}
	u.live = live
}

// queue has a run fetched once.
func (c *Cache) queue(u *run, share int64, now time.Time) {
	b := c.brokerOf(u)
	u.asked, u.share, b.asked = now, share, append(b.asked, u)
	b.wakeAsked()
}

// wakeAsked wakes the lanes for runs that were asked for, if there are any.
func (b *broker) wakeAsked() {
	if len(b.asked) > 0 {
		clock.Wake(b.wake[bursts])
		clock.Wake(b.wake[firstAsked])
	}
}

// trip is a request, with the run of each of its asks.
type trip struct {
	Request
	runs []*run
}

func (t *trip) add(u *run, bytes int64) {
	t.runs, t.Asks = append(t.runs, u), append(t.Asks, Ask{u.of.Partition, u.route, u.head, bytes})
}

func (t *trip) has(p *partition) bool {
	return slices.ContainsFunc(t.runs, func(u *run) bool { return u.of == p })
}

// serveLive is the following or the joining lane. It never waits for room.
func (c *Cache) serveLive(b *broker, lane int, line Line) {
	t := trip{Request: Request{Wait: shortWait, Bytes: c.fetchBytes, Live: true}}
	if lane == following {
		t.Wait, t.Session = longWait, true
	}
	for c.ctx.Err() == nil {
		clear(t.runs)
		t.runs, t.Asks = t.runs[:0], t.Asks[:0]
		c.mu.Lock()
		for u := range b.live {
			if lane == following && u.of.followed == nil && u.end != unknownEnd {
				u.of.followed = u
			}
			switch {
			case u.followed() != (lane == following), lane == joining && len(u.of.runs) > 1 && t.has(u.of):
			case u.end == unknownEnd:
				t.add(u, smallFetch)
			default:
				t.add(u, min(c.fetchBytes, maxShare))
			}
		}
		c.mu.Unlock()
		if len(t.runs) == 0 {
			_ = clock.Await(c.ctx, b.wake[lane]) // the loop ends with the context
			continue
		}
		response, err := line(c.ctx, t.Request)
		c.mu.Lock()
		c.arrive(&t, response, err)
		c.mu.Unlock()
	}
}

// serveAsked is a lane for runs that are behind their logs' ends.
func (c *Cache) serveAsked(b *broker, lane int, line Line) {
	for clock.Await(c.ctx, b.wake[lane]) == nil {
		t := c.reserve(b, lane)
		if len(t.runs) == 0 {
			continue
		}
		response, err := line(c.ctx, t.Request)
		c.mu.Lock()
		c.stats.Used -= t.Bytes
		c.freed.Send()
		brought := c.arrive(&t, response, err)
		var unserved []*run // they come first next time, since the first partition always gets a batch
		for i, u := range t.runs {
			if brought && u.head == t.Asks[i].Offset && u.head < u.end {
				unserved = append(unserved, u)
				continue
			}
			u.asked = time.Time{}
			for _, k := range u.cursors {
				k.reader.unsettle()
			}
		}
		b.asked = append(unserved, b.asked...)
		b.wakeAsked()
		c.mu.Unlock()
		if !brought && t.Wait > 0 {
			clock.Sleep(c.ctx, emptyPause)
		}
	}
}

// reserve waits for room, and takes the first runs that were asked for. Backlogs wait in order, and leave a quarter of the memory to the
// logs' ends and their bursts.
func (c *Cache) reserve(b *broker, lane int) trip {
	limit := c.config.Memory
	if lane != bursts {
		limit = limit * 3 / 4
		select {
		case c.turnstile <- struct{}{}:
			defer func() { <-c.turnstile }()
		case <-c.ctx.Done():
			return trip{}
		}
	}
	for {
		c.mu.Lock()
		now := time.Now()
		t := c.nextTrip(b, lane, now)
		if len(t.runs) == 0 {
			c.mu.Unlock()
			return t
		}
		wait := c.makeRoom(limit-t.Bytes, now)
		if wait == 0 {
			c.stats.Used += t.Bytes
			b.asked = slices.DeleteFunc(b.asked, func(u *run) bool { return slices.Contains(t.runs, u) })
			b.wakeAsked()
			c.mu.Unlock()
			return t
		}
		freed := c.freed.Next()
		c.mu.Unlock()
		select {
		case <-freed:
		case <-time.After(wait):
		case <-c.ctx.Done():
			return trip{}
		}
	}
}

// nextTrip returns the request for the first runs that were asked for.
func (c *Cache) nextTrip(b *broker, lane int, now time.Time) trip {
	b.asked = slices.DeleteFunc(b.asked, func(u *run) bool {
		if u.live || u.gone() {
			u.asked = time.Time{}
		}
		return u.asked.IsZero()
	})
	t := trip{Request: Request{Wait: longWait}} // remote storage needs the time
	for _, u := range b.asked {
		if lane == bursts && now.Sub(u.kept) > burstFor {
			continue
		}
		if t.Bytes+u.share > c.fetchBytes {
			break
		}
		if t.has(u.of) {
			continue
		}
		t.add(u, max(int64(float64(u.share)/u.of.expansion), 1))
		t.Bytes += u.share
		if u.head >= u.end {
			t.Wait = 0
		}
	}
	return t
}

// arrive gives the runs of a trip what it has brought. It reports whether any of them has grown.
func (c *Cache) arrive(t *trip, response Response, err error) bool {
	if err != nil {
		c.config.Logger.Debug("fetch failed", "broker", t.Asks[0].Broker, "error", err)
		for _, u := range t.runs {
			c.fail(u, err, !c.cluster.Refuses(err))
		}
		return false
	}
	now := time.Now()
	for c.evictSpare(now.Add(-keepFor)) {
	}
	// A live lane has reserved nothing. What finds no room is asked for again, in its turn, except for a trickle at the logs' ends.
	fits := c.makeRoom(c.config.Memory-response.Size, now) == 0 || !t.Live || t.Session && response.Size <= smallFetch
	f := &fetch{size: response.Size, free: response.Free, came: now}
	c.stats.Used += f.size
	for _, a := range response.Answers {
		c.stats.Fetched += a.Stored
		switch u := t.runs[a.Ask]; {
		case u.gone() || u.head != t.Asks[a.Ask].Offset: // another lane was faster
		case a.Err != nil:
			c.config.Logger.Debug("fetch failed", "partition", u.of.Partition, "error", a.Err)
			c.fail(u, a.Err, a.Moved)
		default:
			if a.Stored > 0 {
				u.of.expansion = max(float64(a.Plain)/float64(a.Stored), 1)
			}
			if a.Next > u.head && fits {
				c.extend(u, a, f)
			}
			c.answered(u, a.End, now)
		}
	}
	if f.held == 0 {
		c.release(f)
		return false
	}
	f.listed = c.fetches.PushBack(f)
	return true
}

// answered notes where a run's log ends. A run is live while it is at the end, and some reader keeps up.
func (c *Cache) answered(u *run, end int64, now time.Time) {
	if u.live && u.end != unknownEnd {
		u.kept = now
	}
	u.end = max(end, 0)
	for _, k := range u.cursors {
		k.failed = streak.Streak{}
	}
	c.setLive(u, u.head >= u.end && slices.ContainsFunc(u.cursors, func(k *cursor) bool { return k.unread() <= 2*c.fetchBytes }))
	if !u.live || !u.followed() && len(u.of.runs) > 1 {
		for _, k := range u.cursors {
			k.reader.unsettle()
		}
	}
}

// fail ends a run whose fetch has failed. If the cause passes, its readers go on, unless it has lasted.
func (c *Cache) fail(u *run, err error, passes bool) {
	if !passes {
		c.stop(u, err)
		return
	}
	for _, k := range u.cursors {
		if lasting := k.failed.Add(err, time.Now()); lasting != nil {
			c.stop(u, lasting)
			return
		}
	}
	c.doubt(u)
}
