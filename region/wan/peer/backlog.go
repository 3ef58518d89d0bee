package peer

import (
	"fmt"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/budget"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/router"
)

// backlog holds the commands that a peer has announced, and those that wait behind them. It outlasts streams, so a dropped
// connection loses nothing that has arrived. It has no goroutine and no clock, and is not safe for concurrent use.
type backlog struct {
	flows   map[flowKey]*flow
	held    int // bytes in memory
	account *budget.Account

	// What the current stream's server has yet to be told:
	credit       uint64
	taken        map[flowKey]int64 // bytes, while they are fewer than flowCreditAfter
	flowCredits  []*peerv1.FlowCredit
	lastCredited flowKey // of the last of those
}

// flow is the part of a backlog that has one flowKey.
type flow struct {
	key     flowKey
	queue   []pending
	missing int64  // bytes of the commands that have not arrived
	next    int    // all commands before this place have arrived
	partial []byte // the start of the first one that has not

	fetching bool
	turn     time.Time // when it may fetch again; the earliest goes first
	failure  error     // of the last fetch
	waits    bool      // another region is expected to bring its commands
	overlaps bool      // the shard may have some of them
	gapped   bool      // the latest ones did not fit

	goal      goal // once the shard has reached it, the commands up to its index are not needed
	goalSince time.Time
}

// pending is a command in a backlog.
type pending struct {
	index   uint64 // in the peer's log
	raw     []byte // nil if it has not arrived, or the peer has left it out
	bytes   uint32 // as the flow's window counts it
	cost    uint32 // of the stream's credit
	arrived bool
}

// pendingBytes is the size of a pending without its command.
const pendingBytes = 48

func newBacklog(account *budget.Account) backlog {
	return backlog{flows: map[flowKey]*flow{}, taken: map[flowKey]int64{}, account: account}
}

func (b *backlog) hold(bytes int) {
	b.held += bytes
	b.account.Add(bytes)
}

// push appends a command to its flow. A new flow that does not begin at the peer waits at first.
func (b *backlog) push(key flowKey, peer Member, x pending) {
	f := b.flows[key]
	if f == nil {
		f = &flow{key: key, waits: !key.isFrom(peer)}
		b.flows[key] = f
	}
	f.queue = append(f.queue, x)
	if !x.arrived {
		f.missing += int64(x.bytes)
	}
	b.hold(pendingBytes + len(x.raw))
}

// announced decodes an entry's announcement. It fails with ErrProtocol.
func announced(e *peerv1.Entry) (flowKey, []pending, error) {
	a := e.Announced
	if len(a.Steps) == 0 || len(a.Steps) != len(a.Sizes) {
		return flowKey{}, nil, fmt.Errorf("%w: entry %d announces %d commands with %d sizes. If this repeats, report a bug", ErrProtocol, e.Index, len(a.Steps), len(a.Sizes))
	}
	list := make([]pending, len(a.Steps))
	for i, step := range a.Steps {
		list[i] = pending{index: e.Index + step, bytes: a.Sizes[i], cost: entryExtra}
	}
	key, err := decodeFlow(a.Flow)
	return key, list, err
}

// acknowledge gives back the credit of a command that the puller has finished with.
func (b *backlog) acknowledge(key flowKey, x pending) {
	b.credit += uint64(x.cost)
	if len(b.taken) >= maxFlows {
		clear(b.taken)
	}
	b.taken[key] += int64(x.bytes)
	if b.taken[key] >= flowCreditAfter {
		if len(b.flowCredits) == 0 || b.lastCredited != key {
			b.flowCredits, b.lastCredited = append(b.flowCredits, &peerv1.FlowCredit{Flow: key.encode()}), key
		}
		b.flowCredits[len(b.flowCredits)-1].Bytes += b.taken[key]
		delete(b.taken, key)
	}
}

// release accounts for a command that leaves a flow's queue.
func (b *backlog) release(f *flow, x pending) {
	b.acknowledge(f.key, x)
	b.hold(-pendingBytes - len(x.raw))
	if !x.arrived {
		f.missing -= int64(x.bytes)
	}
}

// arrivedCount returns how many commands at the head of the queue have arrived.
func (f *flow) arrivedCount() int {
	for f.next < len(f.queue) && f.queue[f.next].arrived {
		f.next++
	}
	return f.next
}

// pop removes the first n commands of a flow, which have arrived.
func (b *backlog) pop(f *flow, n int) {
	for _, x := range f.queue[:n] {
		b.release(f, x)
	}
	clear(f.queue[:n])
	f.queue, f.next = f.queue[n:], f.next-n
	if len(f.queue) == 0 {
		delete(b.flows, f.key)
	}
}

// drop removes some commands of a flow that is not being fetched.
func (b *backlog) drop(f *flow, unwanted func(pending) bool) {
	if len(f.partial) > 0 && unwanted(f.queue[f.arrivedCount()]) {
		b.dropPartial(f)
	}
	f.queue = slices.DeleteFunc(f.queue, func(x pending) bool {
		if !unwanted(x) {
			return false
		}
		b.release(f, x)
		return true
	})
	f.next = 0
	if len(f.queue) == 0 {
		delete(b.flows, f.key)
	}
}

func (b *backlog) dropPartial(f *flow) {
	b.hold(-len(f.partial))
	f.partial = nil
}

// resume prepares for a stream that sends everything after a cursor again. It returns that stream's first credit, which excludes what
// is left here.
func (b *backlog) resume(cursor uint64) (credit uint64, debts []*peerv1.FlowCredit) {
	credit = Window
	for key, f := range b.flows {
		b.drop(f, func(x pending) bool { return x.index > cursor })
		debt := &peerv1.FlowCredit{Flow: key.encode()}
		for _, x := range f.queue {
			credit -= min(credit, uint64(x.cost))
			debt.Bytes -= int64(x.bytes)
		}
		debts, f.overlaps = append(debts, debt), true
	}
	b.credit, b.flowCredits = 0, nil
	clear(b.taken)
	return credit, debts
}

// add takes a fetched piece, whose command is unpacked. It fails with ErrProtocol.
func (b *backlog) add(f *flow, p *peerv1.Piece) error {
	n, part := f.arrivedCount(), p.GetEntry().GetCommand()
	if n == len(f.queue) || f.queue[n].index != p.GetEntry().GetIndex() || len(f.partial)+len(part) > router.MaxMessage {
		b.dropPartial(f)
		return fmt.Errorf("%w: entry %d was not requested, or has more than %d bytes. If this repeats, report a bug", ErrProtocol, p.GetEntry().GetIndex(), router.MaxMessage)
	}
	if p.More {
		f.partial = append(f.partial, part...)
		b.hold(len(part))
		return nil
	}
	start := f.partial
	b.dropPartial(f)
	if len(start) > 0 && len(part) > 0 {
		if part = append(start, part...); xxh3.Hash(part) != p.Sum {
			return fmt.Errorf("%w: the parts of entry %d don't match its checksum. It is fetched again", ErrProtocol, f.queue[n].index)
		}
	}
	f.queue[n].raw, f.queue[n].arrived = part, true
	f.missing -= int64(f.queue[n].bytes)
	b.hold(len(part))
	return nil
}

// request asks for about limit bytes of the commands that have not arrived.
func (f *flow) request(limit int) *peerv1.FetchRequest {
	m := &peerv1.FetchRequest{Flow: f.key.encode(), Offset: uint32(len(f.partial)), Limit: uint32(limit)}
	bytes := -len(f.partial)
	for _, x := range f.queue {
		if bytes >= limit || len(m.Indexes) == maxFetched {
			break
		}
		if !x.arrived {
			m.Indexes, bytes = append(m.Indexes, x.index), bytes+int(x.bytes)
		}
	}
	return m
}

// takenThrough returns the index of the peer's log up to which nothing of some flows is left, given the stream's cursor.
func (b *backlog) takenThrough(cursor uint64, counts func(*flow) bool) uint64 {
	for _, f := range b.flows {
		if counts(f) {
			cursor = min(cursor, f.queue[0].index-1)
		}
	}
	return cursor
}
