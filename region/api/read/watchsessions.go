package read

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/api/answer"
)

// sentSession is a session that a watcher was sent.
type sentSession struct{ start, end int64 }

// sentSessions holds a watcher's sent sessions by key, in order. A key's sessions don't overlap. They count among the
// watch's sent rows, and so have the same bound.
type sentSessions map[string][]sentSession

// overlapping returns the range of a key's list that a row overlaps, or its place there.
func overlapping(list []sentSession, r *rows.Row) (from, to int) {
	from, _ = slices.BinarySearchFunc(list, r.Start+1, func(s sentSession, t int64) int { return cmp.Compare(s.end, t) })
	for to = from; to < len(list) && list[to].start < r.End; {
		to++
	}
	return from, to
}

// add records that a session was sent. Other bounds that it overlaps must have been retracted.
func (s sentSessions) add(r *rows.Row) {
	list := s[string(r.Key)]
	from, to := overlapping(list, r)
	s[string(r.Key)] = slices.Replace(list, from, to, sentSession{r.Start, r.End})
}

// keep sets the list of a key.
func (s sentSessions) keep(key string, list []sentSession) {
	if s[key] = list; len(list) == 0 {
		delete(s, key)
	}
}

// expire forgets the sessions that end at or below the horizon.
func (s sentSessions) expire(horizon int64) {
	for key, list := range s {
		s.keep(key, slices.DeleteFunc(list, func(x sentSession) bool { return x.end <= horizon }))
	}
}

// lastLostStart returns the latest start of a session that a horizon hides: the time before the cell that the horizon is in.
func lastLostStart(w keyspace.Window, horizon int64) int64 {
	if horizon == crdt.MinTime {
		return horizon
	}
	slot, _, _ := w.Place(horizon, crdt.MinTime, 0)
	return w.SlotStart(slot) - 1
}

// retractOutgrown retracts a session that is beyond the selected windows, if a subscriber may have parts of it that the watch has
// forgotten. The subscriber removes all that it overlaps.
func (b *watchBatch) retractOutgrown(r *rows.Row, span rows.Span) {
	x := b.segment
	if b.subscription == nil || b.sent != nil || x.spec.Window.Kind != keyspace.Session || r.End <= span.From || !x.wantsKey(r) {
		return
	}
	if r.Start < x.from || r.End > span.To && r.Start < span.To {
		b.retract(sentSession{r.Start, r.End}, r)
	}
}

// retract adds the retraction of a session with the key and the revision of r.
func (b *watchBatch) retract(s sentSession, r *rows.Row) {
	row := answer.Row(&rows.Row{Start: s.start, End: s.end, KeyValues: r.KeyValues, Revision: r.Revision}, b.state.GetShard(), b.name)
	row.Retracted = true
	b.push(row)
	b.own = true
}

// retractParts retracts the sent sessions that have grown or merged into r, each by its own bounds and with r's revision. stale says
// that r itself is a part of a session that was sent: a read of all rows has overtaken it.
func (b *watchBatch) retractParts(r *rows.Row) (stale bool) {
	list := b.sessions[string(r.Key)]
	from, to := overlapping(list, r)
	if from == to {
		return false
	}
	if first := list[from]; first.start <= r.Start && r.End <= first.end {
		stale = first != sentSession{r.Start, r.End}
		if r.Hidden && !stale { // put retracts it
			b.sessions.keep(string(r.Key), slices.Delete(list, from, to))
		}
		return stale
	}
	for _, part := range list[from:to] {
		b.retract(part, r)
		delete(b.sent, sentKey{part.end, string(r.Key)})
	}
	b.server.remembered.Give(int64(to - from))
	b.sessions.keep(string(r.Key), slices.Delete(list, from, to))
	return false
}
