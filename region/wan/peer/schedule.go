package peer

import (
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

const (
	maxScan    = 256      // markers looked at, at once
	maxHeld    = 1 << 12  // commands held back for one puller
	maxBatch   = 1 << 20  // bytes of commands that are read at once
	maxEntries = 64 << 10 // bytes of entries in a message, unless it has only one
	entryExtra = 32       // what an entry costs beyond its command, in bytes of credit
	heldExtra  = 256      // what a command that is held back takes here, in bytes
	pointExtra = 128      // and each of its points
)

// schedule is the order in which one puller is told of the commands of a shard's log: those of this region's sources at
// once, those that came from other regions when they have been held for a while. It has no goroutine and no clock.
type schedule struct {
	replica  Replica
	self     crdt.RegionID
	echoes   *received // what came from the puller
	echoed   echoRun
	began    uint64 // the shard's index when the stream began
	forward  time.Duration
	reported *peerSummaries // what the puller told
	queue    *limit.Limit   // bytes that wait for pullers, of the whole node
	packs    bool           // the puller takes packed ranges
	packer   packer
	flows    *flowControl

	scanned uint64 // all markers up to here were looked at
	beyond  bool   // commands were wanted that the log no longer holds
	held    []delayedCommand
	ready   []readyCommand // in order of sending
	taken   int64          // of queue
}

// delayedCommand is a command that waits for the puller to get it from elsewhere.
type delayedCommand struct {
	shard.PeerEntry
	since time.Time
	head  commandHead
	bytes int
}

// readyCommand is a command to be sent; raw is nil if it has yet to be read.
type readyCommand struct {
	shard.PeerEntry
	raw    []byte
	flow   flowKey
	bytes  int
	ranges int
}

// commandHead is what an Advance or AddSources says of itself, without its cells.
type commandHead struct {
	generation crdt.GenerationID
	origin     crdt.RegionID
	to         []crdt.SourcePoint
	sources    bool             // an AddSources
	tip        *shard.PeerEntry // of an entry of a table's history, where nothing above says anything
}

func headOf(c shard.Command) (commandHead, bool) {
	switch c := c.(type) {
	case *shard.Advance:
		h := commandHead{generation: c.Generation, origin: c.Origin}
		h.to = lists.Map(c.Ranges, func(x crdt.Range) crdt.SourcePoint { return crdt.SourcePoint{Source: x.Source, Point: x.To} })
		return h, true
	case *shard.AddSources:
		return commandHead{generation: c.Generation, origin: c.Origin, to: c.Sources, sources: true}, true
	}
	return commandHead{}, false
}

// has reports whether a command would change nothing at the puller, as far as that has told. An Advance that leads to the same offset by
// another history counts as new: the puller must see it. If it has told only the offset, it sees that in the summaries.
func (b *peerSummaries) has(h commandHead) bool {
	if h.tip != nil {
		return b.tips[h.tip.Actor].Position >= h.tip.Tip.Position
	}
	s := b.told[h.generation]
	if s == nil || h.sources && !slices.Contains(s.Declared, h.origin) {
		return false
	}
	cursor := s.Points.cursor()
	for _, sp := range h.to {
		p, ok := cursor.point(sp.Source)
		switch {
		case !ok || p.Offset < sp.Point.Offset:
			return false
		case p.Offset == sp.Point.Offset && p != sp.Point && !isShort(p) && !(h.sources && p.Mark() == sp.Point.Mark()):
			return false
		}
	}
	return true
}

// size is what a held command takes here, roughly.
func (h *delayedCommand) size() int64 { return heldExtra + pointExtra*int64(len(h.head.to)) }

// size is what a command to be sent takes here.
func (r *readyCommand) size() int64 { return entryExtra + int64(len(r.raw)) }

// reserve counts bytes that wait here. It fails with *limit.Exhausted.
func (o *schedule) reserve(n int64) error {
	if err := o.queue.Take(n); err != nil {
		return err
	}
	o.taken += n
	return nil
}

// unreserve gives bytes back.
func (o *schedule) unreserve(n int64) {
	o.queue.Give(n)
	o.taken -= n
}

// close gives back all that waits here.
func (o *schedule) close() { o.unreserve(o.taken) }

// makeRoom is called when there is no room for the command at an index, which is then tried again. It sends what is ready
// first, then what is held back. An empty schedule fails with the original error.
func (o *schedule) makeRoom(index uint64, full error) (more bool, err error) {
	o.scanned = index - 1
	switch {
	case len(o.ready) > 0:
	case len(o.held) > 0:
		o.releaseFirst()
	default:
		return false, full
	}
	return true, nil
}

// scan looks at the next markers. More is true where it left some. It fails with *limit.Exhausted where nothing waits
// here and there is no room for anything.
func (o *schedule) scan(now time.Time) (more bool, err error) {
	list, to, ok := o.replica.LatestPeerEntries(o.scanned, maxScan)
	if !ok {
		if list, to, err = o.stored(); err != nil {
			return false, err
		}
	}
	size := 0
	for _, out := range list {
		if size >= maxBatch {
			o.scanned = out.Index - 1
			return true, nil
		}
		if !travels(out) {
			continue
		}
		raw, h, err := o.read(out)
		switch {
		case err != nil:
			return false, err
		case raw == nil || o.reported.has(h):
		case h.origin == o.self:
			r := readyCommand{out, raw, h.flow(), len(raw), len(h.to)}
			if full := o.reserve(r.size()); full != nil {
				return o.makeRoom(out.Index, full)
			}
			o.ready = append(o.ready, r)
			size += len(raw)
		default:
			x := delayedCommand{out, now, h, len(raw)}
			if full := o.reserve(x.size()); full != nil {
				return o.makeRoom(out.Index, full)
			}
			o.hold(x)
		}
	}
	o.scanned = to
	return len(list) == maxScan, nil
}

// travels reports whether a peer entry's command is sent. A horizon and an installed origin show in the summaries.
func travels(out shard.PeerEntry) bool {
	return out.Kind == shard.PeerAdvance || out.Kind == shard.PeerSources || out.Kind == shard.PeerTable
}

// stored is LatestPeerEntries for entries that are no longer in memory.
func (o *schedule) stored() ([]shard.PeerEntry, uint64, error) {
	snap, err := o.replica.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	defer snap.Close()
	if first, _ := o.replica.LogBounds(); o.scanned+1 < first {
		o.scanned, o.beyond = first-1, true
	}
	list, complete, err := snap.PeerEntriesAfter(o.scanned, maxScan)
	switch {
	case err != nil:
		return nil, 0, err
	case !complete:
		o.beyond = true
		return nil, snap.Index - min(snap.Index, o.replica.Config().PeerReach()), nil
	case len(list) == maxScan:
		return list, list[maxScan-1].Index, nil
	}
	return list, snap.Index, nil
}

// hold keeps a command back. Where too many are, the first of them goes.
func (o *schedule) hold(h delayedCommand) {
	if len(o.held) == maxHeld {
		o.releaseFirst()
	}
	o.held = append(o.held, h)
}

// releaseFirst makes the first command that is held ready, if it is still wanted.
func (o *schedule) releaseFirst() {
	h := o.held[0]
	left := h.size()
	if !o.reported.has(h.head) {
		r := readyCommand{PeerEntry: h.PeerEntry, flow: h.head.flow(), bytes: h.bytes, ranges: len(h.head.to)}
		left -= r.size()
		o.ready = append(o.ready, r)
	}
	o.unreserve(left)
	o.held = o.held[1:]
}

// unload drops the commands that are ready from memory; they are read again when they are sent. So a slow puller leaves memory
// to the others.
func (o *schedule) unload() {
	for i := range o.ready {
		o.unreserve(int64(len(o.ready[i].raw)))
		o.ready[i].raw = nil
	}
}

// read returns what a puller is sent of a command of the log, with its head, or nil if there is nothing to send.
func (o *schedule) read(out shard.PeerEntry) ([]byte, commandHead, error) {
	raw, ok, err := o.replica.ReadOut(out.Index)
	switch {
	case err != nil:
		return nil, commandHead{}, err
	case !ok:
		o.beyond = true
		return nil, commandHead{}, nil
	case out.Index > o.began && out.Kind == shard.PeerAdvance && o.echoes.has(raw):
		o.echoed.add(out.Index)
		return nil, commandHead{}, nil // the puller's shard has it: a shard that loses its state also loses its streams
	}
	c, err := o.replica.DecodeHead(raw) // for a new leader there, this goes through the whole log
	if err != nil {
		return nil, commandHead{}, fmt.Errorf("log entry %d: %w", out.Index, err)
	}
	if f := tables.Forwarded(c, out.Actor, out.Tip); f != nil && out.Kind == shard.PeerTable {
		h, t := commandHead{tip: &out}, o.replica.State().Tables()
		if out.Actor.Drawn() && out.Tip.Over(t.Swept) {
			return nil, h, nil // every region has it
		}
		if t.Begun && t.Actor.Member() == out.Actor.Member() {
			h.origin = o.self
		}
		return shard.Encode(f), h, nil
	}
	h, ok := headOf(c)
	if !ok {
		return nil, commandHead{}, fmt.Errorf("internal error: Raft log entry %d is marked for cross-region replication, but holds a %T, which is not replicated", out.Index, c)
	}
	return raw, h, nil
}

// release makes ready what has been held long enough and is still wanted.
func (o *schedule) release(now time.Time) {
	for len(o.held) > 0 && now.Sub(o.held[0].since) >= o.forward {
		o.releaseFirst()
	}
}

// due returns when the next held command is to be released, the zero time for none.
func (o *schedule) due() time.Time {
	if len(o.held) == 0 {
		return time.Time{}
	}
	return o.held[0].since.Add(o.forward)
}

// sentThrough returns the index up to which nothing is left to be told.
func (o *schedule) sentThrough() uint64 {
	to := o.scanned
	if len(o.held) > 0 {
		to = min(to, o.held[0].Index-1)
	}
	for _, r := range o.ready {
		to = min(to, r.Index-1)
	}
	return to
}

// batch takes the next entries to send, within credit: at least one where there is any credit and anything ready. It
// returns their cost.
func (o *schedule) batch(credit int64) (list []*peerv1.Entry, cost int64, err error) {
	open := map[flowKey]*peerv1.Entry{}
	for len(o.ready) > 0 && cost < min(credit, maxEntries) {
		r := o.ready[0]
		if o.flows.announces(r) {
			o.ready = o.ready[1:]
			o.unreserve(r.size())
			o.flows.add(r.flow, int64(r.bytes))
			list, cost = announce(list, open, r), cost+entryExtra
			continue
		}
		raw := r.raw
		if raw == nil {
			if raw, _, err = o.read(r.PeerEntry); err != nil {
				return nil, 0, err
			}
		}
		if cost > 0 && cost+int64(len(raw))+entryExtra > maxEntries {
			break
		}
		o.ready = o.ready[1:]
		if o.unreserve(r.size()); raw == nil {
			continue
		}
		e := &peerv1.Entry{Index: r.Index, Command: shard.ForPeers(raw)}
		delete(open, r.flow)
		o.flows.add(r.flow, int64(len(e.Command)))
		o.pack(e, raw, r.ranges)
		list, cost = append(list, e), cost+costOf(e)
	}
	return list, cost, nil
}

// pack packs an entry that is mostly ranges. raw is its command in the log.
func (o *schedule) pack(e *peerv1.Entry, raw []byte, ranges int) {
	if o.packs && len(e.Command) <= min(ranges*packedShare, maxBatch/4) {
		c, _ := o.replica.Decode(raw)
		o.packer.pack(e, c, func(id crdt.GenerationID) bool { return o.replica.State().Generation(id) != nil })
	}
}
