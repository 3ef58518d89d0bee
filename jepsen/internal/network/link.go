package network

import (
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Link is what is wrong with one direction between two hosts. The zero Link is sound.
type Link struct {
	// Drop discards everything silently. TCP delivers its bytes after Mend, unless an end has given up by then.
	Drop bool
	// Reset refuses new connections, whichever end dials, and resets the others when they are next used. Datagrams are lost.
	Reset bool
	// Delay holds everything back, and Jitter adds a random time up to its own length, which reorders packets.
	Delay, Jitter time.Duration
	// Loss and Duplicate are the shares of packets, from 0 to 1, that arrive never and twice.
	Loss, Duplicate float64
	// BytesPerSecond limits what one host sends to another. Zero is no limit.
	BytesPerSecond int
	// Hang makes the TCP connections that exist now go silent in both directions without closing, also after Mend. New ones work.
	Hang bool
	// LeadsTo makes new TCP connections and datagrams reach this host instead, as a stale name does. It may be the sender. A host's first
	// port stands for the other's first, and so on. Connections stay where they are, also after Mend.
	LeadsTo string
}

// maxBacklog is how long a packet may wait for a link of limited bandwidth. One that would wait longer is lost.
const maxBacklog = 500 * time.Millisecond

// A direction is from one host to another.
type direction struct{ from, to string }

func (d direction) reverse() direction { return direction{d.to, d.from} }

// Impairment is a Link in force.
type Impairment struct {
	links    *links
	link     Link
	from, to []string
	hits     atomic.Int64

	mu   sync.Mutex
	rand *rand.Rand
	busy map[direction]time.Time // until when limited bandwidth is taken
}

// Hits returns how many packets, chunks of a stream or connections the impairment has affected.
func (i *Impairment) Hits() int64 { return i.hits.Load() }

// Mend ends the impairment. It can be called twice.
func (i *Impairment) Mend() {
	i.links.mu.Lock()
	defer i.links.mu.Unlock()
	i.links.active = slices.DeleteFunc(i.links.active, func(other *Impairment) bool { return other == i })
	i.links.publish()
}

// joins reports whether i applies to d or to its reverse.
func (i *Impairment) joins(d direction) bool {
	return d.from != d.to && (slices.Contains(i.from, d.from) && slices.Contains(i.to, d.to) ||
		slices.Contains(i.from, d.to) && slices.Contains(i.to, d.from))
}

// A fate is what becomes of a packet, or of a chunk of a stream.
type fate struct {
	lost, duplicate bool
	backlog         time.Duration // the wait for bandwidth
	delay           time.Duration // the time on the way, after that
}

// shape adds to f what i does to size bytes that get through. A stream is never lost for want of bandwidth, and never duplicated.
func (i *Impairment) shape(f *fate, d direction, size int, stream bool, now time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	l := &i.link
	lost := l.Loss > 0 && i.rand.Float64() < l.Loss
	duplicate := !stream && l.Duplicate > 0 && i.rand.Float64() < l.Duplicate
	f.delay += l.Delay
	if l.Jitter > 0 {
		f.delay += time.Duration(i.rand.Int64N(int64(l.Jitter)))
	}
	if l.BytesPerSecond > 0 {
		backlog := max(i.busy[d].Sub(now), 0)
		if backlog > maxBacklog && !stream {
			lost = true
		} else {
			backlog += time.Duration(size) * time.Second / time.Duration(l.BytesPerSecond)
			i.busy[d] = now.Add(backlog)
			f.backlog = max(f.backlog, backlog)
		}
	}
	f.lost, f.duplicate = f.lost || lost, f.duplicate || duplicate
	if lost || duplicate || l.Delay > 0 || l.Jitter > 0 || l.BytesPerSecond > 0 {
		i.hits.Add(1)
	}
}

// conditions are the impairments in force at one moment. They never change, so the data path reads them without a lock.
type conditions struct {
	of       map[direction][]*Impairment
	outdated chan struct{} // closed when newer ones are in force
}

func drops(l *Link) bool  { return l.Drop }
func resets(l *Link) bool { return l.Reset }

// hit reports whether an impairment of d has the fault, and counts a hit for each that has.
func (c *conditions) hit(d direction, has func(*Link) bool) (found bool) {
	for _, i := range c.of[d] {
		if has(&i.link) {
			i.hits.Add(1)
			found = true
		}
	}
	return found
}

// redirect returns the direction that a new connection or a datagram really takes.
func (c *conditions) redirect(d direction) direction {
	for _, i := range c.of[d] {
		if i.link.LeadsTo != "" {
			i.hits.Add(1)
			return direction{d.from, i.link.LeadsTo}
		}
	}
	return d
}

// shape returns how size bytes travel in a direction that neither drops nor resets.
func (c *conditions) shape(d direction, size int, stream bool, now time.Time) (f fate) {
	for _, i := range c.of[d] {
		i.shape(&f, d, size, stream, now)
	}
	return f
}

// links holds the state of every direction.
type links struct {
	current atomic.Pointer[conditions]
	tap     atomic.Pointer[Tap]
	late    *delayQueue

	mu     sync.Mutex
	rand   *rand.Rand
	active []*Impairment
}

func newLinks(life *lifetime, seed uint64) *links {
	l := &links{late: newDelayQueue(life), rand: rand.New(rand.NewPCG(seed, 0))}
	l.publish()
	return l
}

func (l *links) impair(from, to []string, link Link) *Impairment {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := &Impairment{
		links: l, link: link, from: slices.Clone(from), to: slices.Clone(to),
		rand: rand.New(rand.NewPCG(l.rand.Uint64(), 0)), busy: map[direction]time.Time{},
	}
	l.active = append(l.active, i)
	l.publish()
	return i
}

// publish puts the active impairments in force.
func (l *links) publish() {
	c := &conditions{of: map[direction][]*Impairment{}, outdated: make(chan struct{})}
	for _, i := range l.active {
		for _, from := range i.from {
			for _, to := range i.to {
				if d := (direction{from, to}); from != to && !slices.Contains(c.of[d], i) {
					c.of[d] = append(c.of[d], i)
				}
			}
		}
	}
	if old := l.current.Swap(c); old != nil {
		close(old.outdated)
	}
}

// send writes a packet to w now, later, twice or never. It reports whether the link resets instead. It does not keep packet.
func (l *links) send(d direction, packet []byte, w io.Writer) (reset bool) {
	c := l.current.Load()
	if len(c.of[d]) == 0 {
		_, _ = w.Write(packet) // a packet may be lost
		return false
	}
	if c.hit(d, drops) {
		return false
	}
	if c.hit(d, resets) {
		return true
	}
	now := time.Now()
	f := c.shape(d, len(packet), false, now)
	if f.lost {
		return false
	}
	due := now.Add(f.backlog + f.delay)
	l.late.add(due, packet, w)
	if f.duplicate {
		l.late.add(due, packet, w)
	}
	return false
}
