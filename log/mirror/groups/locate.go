package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/log"
)

const (
	// slack is how much of its reading a group may repeat before its rows are matched. It exceeds the 5 s between most clients' commits.
	slack = 6 * time.Second
	// fewRecords are so cheap to read that they are always matched.
	fewRecords = 2000
	// maxMatched bounds the records that a Translator holds for matching, at about 100 bytes each.
	maxMatched = 1_000_000
	// leastReserved leaves room for the later versions of upserts, however few records are unread.
	leastReserved = 50_000
	// A fetch asks for recordBytes for each record that it lacks, up to fetchBytes.
	recordBytes, fetchBytes = 512, 512 << 10
	fetchesAtOnce           = 16
)

var (
	errTooFar       = errors.New("it lags too far behind the next checkpoint for its rows to be matched; delete the group if it is unused")
	errResident     = fmt.Errorf("%w: the topic must stay in its region, so the group's rows can't be matched", log.ErrDenied)
	errOpen         = errors.New("a transaction is open in the topic")
	errNoCheckpoint = errors.New("the regions' topics have not been compared yet")
)

// reading follows a group through the origin's topic. Forgetting it is always safe.
type reading struct {
	committed offsets
	seen      offsets  // the same, beyond the transaction markers that follow
	samples   []sample // of the last slack, and one before
	matcher   matcher

	// matched is the result of matching the committed position while the newest checkpoint was that of a time, or nil.
	matched offsets
	with    time.Time
	final   bool // later checkpoints would not improve it
}

type sample struct {
	at   time.Time
	read int64
}

// move notes the group's position, and returns how far it has come within the last slack.
func (r *reading) move(position offsets, now time.Time) (recent int64) {
	if !slices.Equal(position, r.committed) {
		r.matched = nil
	}
	r.committed, r.seen = position, position.atLeast(r.seen)
	r.samples = append(r.samples, sample{now, position.sum()})
	for len(r.samples) > 1 && now.Sub(r.samples[1].at) >= slack {
		r.samples = r.samples[1:]
	}
	return position.sum() - r.samples[0].read
}

func (t *topic) forget(g *group) {
	t.release(g)
	g.reading = reading{}
}

// reserve takes room for up to n records, for which other topics compete, and returns how much it has got.
func (t *Translator) reserve(n int64) int {
	excess := min(max(t.held.Add(n)-int64(t.maxMatched), 0), n)
	t.held.Add(-excess)
	return int(n - excess)
}

func (t *topic) release(g *group) {
	t.held.Add(-int64(g.matcher.size()))
	g.matcher = matcher{}
}

// locate returns local offsets, not below floor, before which a group at a position in the origin needs no record. They are always
// safe; imprecise says why the group may repeat more than its last seconds.
func (t *topic) locate(ctx context.Context, g *group, position, floor offsets, now time.Time) (to offsets, imprecise error) {
	if !position.reaches(g.committed) {
		t.forget(g)
	}
	recent := g.move(position, now)
	passed, ahead := t.Checkpoints.passed(g.seen), t.Checkpoints.ahead(g.seen)
	to = floor.atLeast(passed.Local).atLeast(g.matched)
	if len(ahead) == 0 {
		return to, errNoCheckpoint
	}
	span := passed.Local.until(ahead[0].Local)
	switch {
	case to.reaches(ahead.newest().Local), span > fewRecords && span <= recent:
		t.release(g)
		return to, nil
	case g.matched != nil && (g.final || g.with.Equal(ahead.newest().Taken)):
		if recent == 0 {
			t.release(g)
		}
		return to, nil
	}
	unread := g.seen.until(ahead[min(len(ahead)-1, 1)].Origin)
	room := g.matcher.size() + t.reserve(max(4*unread, leastReserved))
	g.final, imprecise = t.match(ctx, g, to, ahead, room)
	t.held.Add(int64(g.matcher.size() - room))
	to = to.atLeast(g.matcher.local.start())
	if errors.Is(imprecise, log.ErrDenied) && span <= fewRecords { // the checkpoint is close enough
		imprecise = nil
	}
	if imprecise == nil {
		g.matched, g.with = to, ahead.newest().Taken
	}
	return to, imprecise
}

// match compares the rows up to the next checkpoints. The second one helps where the origin had written rows earlier than this region.
// If time runs out, the next call continues.
func (t *topic) match(ctx context.Context, g *group, from offsets, ahead history, room int) (final bool, err error) {
	if t.Resident {
		return false, errResident
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	m := &g.matcher
	m.unread.trim(g.seen)
	m.local.trim(from)
	for i, c := range ahead[:min(len(ahead), 2)] {
		if g.seen.until(c.Origin) > int64(room/2) {
			if i > 0 {
				return true, nil
			}
			return false, errTooFar
		}
		for !m.unread.end.reaches(c.Origin) {
			if err := t.read(ctx, t.c.Remote, &m.unread, c.Origin, t.origin); err != nil {
				return false, fmt.Errorf("read the topic in %s: %w", t.c.Origin, err)
			}
		}
		g.seen = m.unread.start()
		m.local.trim(t.Checkpoints.passed(g.seen).Local)
		later := t.local.end
		if i+2 < len(ahead) {
			later = ahead[i+2].Local
		}
		if stopped, err := t.skip(ctx, m, c, later, room); err != nil || stopped {
			return stopped && (!t.Upsert || len(ahead) > 2), err
		}
	}
	return len(ahead) > 2, nil
}

// skip reads the local topic for as long as the matcher gets on, and reports whether it has stopped at a needed record in every
// partition. Upserts are read on up to later, since a newer version makes a record needless.
func (t *topic) skip(ctx context.Context, m *matcher, c checkpoint, later offsets, room int) (stopped bool, err error) {
	for {
		m.skip(c)
		stopped = true
		goal := make(offsets, len(m.local.end))
		for p := range goal {
			switch {
			case !m.stopsBefore(c, p):
				goal[p], stopped = c.Local.at(p), false
			case t.Upsert && m.size() < room:
				goal[p] = later.at(p)
			}
		}
		if m.local.end.reaches(goal) {
			return stopped, nil
		}
		if err := t.read(ctx, t.c.Local, &m.local, goal, t.local); err != nil {
			return false, fmt.Errorf("read the topic: %w", err)
		}
	}
}

// read extends a window towards a goal, by one fetch from each of some partitions. It fails if it gets no further.
func (t *topic) read(ctx context.Context, in Connection, w *window, goal offsets, within bounds) error {
	c, err := in()
	if err != nil {
		return err
	}
	fetched, next := make([][]entry, len(w.end)), slices.Clone(w.end)
	var fetches errgroup.Group
	begun := 0
	for p, from := range w.end {
		to := min(goal.at(p), within.end.at(p))
		if from >= to || begun == fetchesAtOnce {
			continue
		}
		begun++
		fetches.Go(func() error {
			size := int32(min((to-from)*recordBytes, fetchBytes))
			records, after, err := c.Fetch(ctx, log.Partition{Topic: t.Topic, Index: int32(p)}, from, size)
			if err != nil {
				return err
			}
			for i := 0; i < len(records) && records[i].Offset < to; i++ {
				fetched[p] = append(fetched[p], entryOf(&records[i], t.Upsert))
			}
			next[p] = min(after, to)
			return nil
		})
	}
	if err = fetches.Wait(); err == nil && w.end.reaches(next) {
		return errOpen
	}
	for p, entries := range fetched {
		for _, e := range entries {
			w.push(p, e)
		}
	}
	w.end = next
	return err
}
