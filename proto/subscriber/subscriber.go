// Package subscriber turns the messages of watches that begin with all rows into rows and retractions, whose receiver needs only keep the
// last row of each window and key. It remembers which keys that receiver has. So it can retract what a node does not name: rows that have
// expired, sessions that have grown, and rows that have vanished between one watch and the next. The package is pure.
package subscriber

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The memory that a key takes beside its bytes, that of each of its rows, and how much is taken from a Memory at once.
const (
	keyBytes  = 96
	rowBytes  = 40
	stepBytes = 16 << 10
)

var (
	// ErrForgotten ends a subscription that needs keys which did not fit into its Memory.
	ErrForgotten = status.Error(codes.ResourceExhausted, "rows may have vanished or expired, and the node can't name them, since the subscriber has more "+
		"than it can remember. Discard the rows and subscribe again, to fewer keys if possible; or use `watershed watch` or a client library, "+
		"which remember keys themselves")
	// errNoSnapshot has the code after which clients try another node.
	errNoSnapshot = status.Error(codes.Unavailable, "the node's build can't begin a watch with all rows: upgrade it, or ask another node")
)

// Memory bounds the bytes of many Keys. Each may have half of Most.
type Memory interface {
	Take(bytes int64) error
	Give(bytes int64)
	Most() int64
}

// Judge decides whether the receiver wants a row. sum is a hash of what it would get: a row with the same sum as the last is left out.
type Judge func(*watershedv1.Row) (sum uint64, wanted bool, err error)

// Keys knows the rows that one receiver has. It is for one goroutine, which calls Take with each message, and then reads all Rows.
//
// Keys that don't fit into the Memory are all forgotten. The subscription goes on, until it needs them.
type Keys struct {
	memory       Memory // may be nil
	judge        Judge  // may be nil
	bytes, taken int64

	had   map[string][]had // by encoded key, in the order of windows; nil if they are forgotten
	parts map[partID]*part // of the present watch

	columns *watershedv1.Columns // of the present watch
	former  *watershedv1.Columns // of gone, if its rows have other key columns; else nil
	whole   bool                 // the present watch has sent its snapshot
	news    bool                 // the receiver has not been told Synced since its last row, or for the present watch
	synced  bool                 // the last message says so

	// What Rows has yet to give, in this order.
	gone []gone
	next *watershedv1.Row
	rows []*watershedv1.Row
	from *part // of rows
}

// window holds the bounds of a row.
type window struct{ start, end int64 }

var global = window{math.MinInt64, math.MaxInt64}

// had is a row that the receiver has.
type had struct {
	window
	sum  uint64
	part *part
}

// gone is a row to retract.
type gone struct {
	key string
	window
}

// partID names the rows of one generation in one shard, which expire together.
type partID struct {
	shard      uint32
	generation string
}

type part struct {
	sessions bool
	oldest   int64 // at most the least age of its rows
	stale    bool  // it is of an earlier watch
}

// age returns the time that decides when a row expires.
func (p *part) age(w window) int64 {
	if p.sessions {
		return w.start
	}
	return w.end
}

// New returns the Keys of a receiver without rows. Both arguments may be nil.
func New(memory Memory, judge Judge) *Keys {
	return &Keys{memory: memory, judge: judge, had: map[string][]had{}, parts: map[partID]*part{}}
}

// Close gives the memory back. It may be called twice.
func (k *Keys) Close() { k.forget() }

// Columns returns those of the row that Rows has given last, or else those of the present watch.
func (k *Keys) Columns() *watershedv1.Columns { return cmp.Or(k.former, k.columns) }

// Take takes a message. One with columns begins another watch.
func (k *Keys) Take(m *watershedv1.WatchResponse) error {
	k.former, k.synced = nil, m.GetSynced() != nil
	switch {
	case m.GetColumns() != nil:
		return k.begin(m)
	case k.synced && !k.whole:
		k.whole = true
		k.retractWhere(func(h had) bool { return h.part.stale })
	case m.GetShard() != nil:
		k.rows, k.from = m.GetRows(), k.partOf(m.GetShard())
		return k.expire(k.from, m.GetShard())
	}
	return nil
}

// Synced reports, after Rows has ended, whether the receiver is to be told that it has all rows.
func (k *Keys) Synced() bool {
	tell := k.synced && k.news
	k.synced, k.news = false, k.news && !tell
	return tell
}

func (k *Keys) begin(m *watershedv1.WatchResponse) error {
	switch {
	case !m.GetSnapshot():
		return errNoSnapshot
	case k.had == nil:
		return ErrForgotten
	}
	for _, p := range k.parts {
		p.stale = true
	}
	clear(k.parts)
	if len(k.had) > 0 && !sameKey(k.columns, m.GetColumns()) {
		k.former = k.columns
		k.retractWhere(func(had) bool { return true })
	}
	k.columns, k.whole, k.news = m.GetColumns(), false, true
	return nil
}

func sameKey(a, b *watershedv1.Columns) bool {
	return slices.Equal(a.GetKey(), b.GetKey()) &&
		slices.EqualFunc(a.GetKeyTypes(), b.GetKeyTypes(), func(x, y *watershedv1.ColumnType) bool { return proto.Equal(x, y) })
}

func (k *Keys) partOf(s *watershedv1.ShardState) *part {
	id := partID{s.GetShard(), string(s.GetGeneration())}
	if k.parts[id] == nil {
		k.parts[id] = &part{sessions: s.SessionsAfterMs != nil, oldest: math.MaxInt64}
	}
	return k.parts[id]
}

// expire retracts the rows that a part's state no longer has.
func (k *Keys) expire(p *part, s *watershedv1.ShardState) error {
	upTo := s.GetHorizonMs()
	if p.sessions {
		upTo = s.GetSessionsAfterMs()
	}
	switch {
	case p.oldest > upTo:
		return nil
	case k.had == nil:
		return ErrForgotten
	}
	p.oldest = math.MaxInt64
	k.retractWhere(func(h had) bool {
		if h.part == p && p.age(h.window) > upTo {
			p.oldest = min(p.oldest, p.age(h.window))
		}
		return h.part == p && p.age(h.window) <= upTo
	})
	return nil
}

// Rows yields the rows and retractions that follow from the last message. After a break, the next call goes on. An error is the last item.
func (k *Keys) Rows() iter.Seq2[*watershedv1.Row, error] {
	return func(yield func(*watershedv1.Row, error) bool) {
		for {
			row, err := k.pull()
			if row == nil && err == nil {
				return
			}
			k.news = true
			if !yield(row, err) || err != nil {
				return
			}
		}
	}
}

func (k *Keys) pull() (row *watershedv1.Row, err error) {
	for len(k.gone) == 0 && k.next == nil && len(k.rows) > 0 {
		row, k.rows = k.rows[0], k.rows[1:]
		if err := k.apply(row); err != nil {
			return nil, err
		}
	}
	if len(k.gone) == 0 {
		row, k.next, k.gone = k.next, nil, nil
		return row, nil
	}
	g := k.gone[0]
	k.gone = k.gone[1:]
	row = &watershedv1.Row{Retracted: true}
	if g.window != global {
		row.WindowStartMs, row.WindowEndMs = &g.start, &g.end
	}
	return row, proto.UnmarshalOptions{Merge: true}.Unmarshal([]byte(g.key), row)
}

// apply notes what a row of the last message makes the receiver have, and queues what it has to be told.
func (k *Keys) apply(row *watershedv1.Row) error {
	now, wanted := had{window: global, part: k.from}, !row.GetRetracted()
	if row.WindowEndMs != nil {
		now.window = window{row.GetWindowStartMs(), row.GetWindowEndMs()}
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(&watershedv1.Row{Key: row.GetKey()})
	if err == nil && wanted && k.judge != nil {
		now.sum, wanted, err = k.judge(row)
	}
	if err != nil {
		return err
	}
	key := string(encoded)
	if k.from.sessions {
		if k.had == nil {
			return ErrForgotten
		}
		k.retractOverlaps(key, now)
	}
	if !wanted {
		if k.remove(key, now.window) || k.had == nil {
			k.retract(key, now.window, row)
		}
		return nil
	}
	if now.window != global {
		k.from.oldest = min(k.from.oldest, k.from.age(now.window))
	}
	if same := k.put(key, now); !same || k.judge == nil {
		k.next = row
	}
	return k.fit()
}

// retract queues a retraction, which is the node's own if there is one.
func (k *Keys) retract(key string, w window, row *watershedv1.Row) {
	if row.GetRetracted() {
		k.next = row
	} else {
		k.gone = append(k.gone, gone{key, w})
	}
}

func find(list []had, w window) (int, bool) {
	return slices.BinarySearchFunc(list, w, func(h had, w window) int { return cmp.Or(cmp.Compare(h.end, w.end), cmp.Compare(h.start, w.start)) })
}

// put remembers a row, and reports whether the receiver has it with the same sum.
func (k *Keys) put(key string, now had) (same bool) {
	if k.had == nil {
		return false
	}
	list := k.had[key]
	i, found := find(list, now.window)
	if !found {
		k.keep(key, slices.Insert(list, i, now), len(list))
		return false
	}
	same, list[i] = list[i].sum == now.sum, now
	return same
}

// remove forgets a row, and reports whether the receiver has it.
func (k *Keys) remove(key string, w window) bool {
	list := k.had[key]
	i, found := find(list, w)
	if found {
		k.keep(key, slices.Delete(list, i, i+1), len(list))
	}
	return found
}

// retractOverlaps retracts the other sessions that have grown or merged into one.
func (k *Keys) retractOverlaps(key string, now had) {
	k.retractOf(key, k.had[key], func(h had) bool {
		return h.part == now.part && h.window != now.window && h.start < now.end && now.start < h.end
	})
}

func (k *Keys) retractWhere(isGone func(had) bool) {
	for key, list := range k.had {
		k.retractOf(key, list, isGone)
	}
}

func (k *Keys) retractOf(key string, list []had, isGone func(had) bool) {
	left := slices.DeleteFunc(list, func(h had) bool {
		goes := isGone(h)
		if goes {
			k.gone = append(k.gone, gone{key, h.window})
		}
		return goes
	})
	if len(left) < len(list) {
		k.keep(key, left, len(list))
	}
}

// keep sets the rows of a key, which had another number of them before.
func (k *Keys) keep(key string, list []had, before int) {
	k.bytes += int64(len(list)-before) * rowBytes
	if before == 0 {
		k.bytes += int64(keyBytes + len(key))
	}
	if len(list) > 0 {
		k.had[key] = list
		return
	}
	k.bytes -= int64(keyBytes + len(key))
	delete(k.had, key)
}

// fit takes the memory that the keys need, or forgets them. It keeps what it has taken, since a map does not shrink.
func (k *Keys) fit() error {
	if k.memory == nil || k.bytes <= k.taken {
		return nil
	}
	more := k.bytes - k.taken + stepBytes
	if k.taken+more <= k.memory.Most()/2 && k.memory.Take(more) == nil {
		k.taken += more
		return nil
	}
	defer k.forget()
	for _, list := range k.had {
		if slices.ContainsFunc(list, func(h had) bool { return h.part.stale }) {
			return ErrForgotten
		}
	}
	return nil
}

func (k *Keys) forget() {
	if k.taken > 0 {
		k.memory.Give(k.taken)
	}
	k.had, k.bytes, k.taken = nil, 0, 0
}
