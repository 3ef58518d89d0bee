package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
)

const (
	maxCredit     = 64 << 20 // bytes that a puller may be owed
	pullerSilence = 10 * time.Second
	longestWait   = time.Minute // between two steps of a stream
)

// pullStream serves one Pull stream.
type pullStream struct {
	server *Server
	shard  *Shard
	stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]
	in     *requestQueue
	out    *schedule
	credit int64
	seeks  bool // the puller has no cursor, and no bookmark has been looked up yet

	heartbeat *heartbeat
	member    *member
	sent      uint64    // responses; see peerv1.Heartbeat
	speaks    bool      // the next step sends a response, if only an empty one
	bulkAt    time.Time // when it last sent so much that a heartbeat might wait behind it

	teller  teller
	tips    table.Tips // as sent; nil for not yet
	tables  tableHead  // as sent
	lastAt  time.Time  // when summaries were last looked at
	told    summaries  // that the teller has seen last
	indexed bool       // one of them had an index above 0

	toldAt    time.Time // when it last sent a summary
	postponed uint64    // the shard's index when summaries were last postponed
}

func (f *pullStream) run(ctx context.Context) error {
	replica := f.shard.o.Replica
	defer f.out.close()
	f.speaks = true
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		changed := replica.Changed()
		if !replica.IsLeader() {
			return &group.NotLeaderError{Leader: replica.Leader()}
		}
		if err := f.listen(ctx); err != nil {
			return err
		}
		if f.seeks && f.credit > 0 { // the credit comes after all of the puller's summaries
			f.seeks, f.out.scanned = false, f.shard.summarizer.cursorFor(f.out.reported)
		}
		now := time.Now()
		more, err := f.step(now)
		if err != nil {
			return err
		}
		if more {
			continue
		}
		timer.Reset(max(time.Until(f.due(now)), time.Millisecond))
		if err := f.wait(ctx, changed, timer.C); err != nil {
			return err
		}
	}
}

// due returns when the next step is due if nothing changes. now is the time of the last one.
func (f *pullStream) due(now time.Time) time.Time {
	at := now.Add(longestWait)
	summaries := f.teller.due()
	if f.lastAt.IsZero() || !f.shard.summarizer.current(f.told.edition) {
		summaries = now
	}
	every := f.shard.o.Timing.Summaries
	if f.postponed > 0 && f.postponed == f.shard.o.Replica.State().Index && clock.SameInterval(f.toldAt, time.Now(), f.echoesEvery()) {
		every = f.echoesEvery()
	}
	if !summaries.IsZero() && !summaries.After(now) {
		summaries = time.Now().Add(clock.Next(every))
	}
	for _, due := range [...]time.Time{summaries, f.out.due()} {
		if !due.IsZero() && due.Before(at) {
			at = due
		}
	}
	return at
}

// wait returns when there may be something to send. Meanwhile the link's heartbeat speaks for the stream, and the stream carries it.
func (f *pullStream) wait(ctx context.Context, changed <-chan struct{}, due <-chan time.Time) error {
	carry := f.heartbeat.carry
	if time.Since(f.bulkAt) < f.shard.o.Timing.Silence {
		carry = nil
	}
	deposed := f.shard.deposed()
	f.member.wait(f.sent, f.out.sentThrough(), deposed != nil)
	defer f.member.work()
	for {
		select {
		case m := <-carry:
			if err := f.stream.Send(&peerv1.PullResponse{Heartbeat: m}); err != nil {
				return err
			}
			continue
		case <-f.member.speak:
			f.speaks = true
		case <-changed:
		case <-deposed:
		case <-f.in.wake:
		case <-due:
		case <-ctx.Done():
			return ctx.Err()
		case <-f.server.quit:
			return errStopping
		}
		return nil
	}
}

// listen processes the puller's messages.
func (f *pullStream) listen(ctx context.Context) error {
	list, err := f.in.take()
	if now := time.Now(); len(list) > 0 {
		f.member.hear(now)
	} else if err == nil && f.member.timedOut(now) {
		err = status.Error(codes.DeadlineExceeded, "replication stream timed out: no message from the receiving region. The stream is closed, and that region reconnects automatically")
	}
	for _, m := range list {
		if m.Credit > maxCredit || f.credit+int64(m.Credit) > maxCredit {
			return fmt.Errorf("%w: a flow control credit of %d bytes, added to the current %d, exceeds the limit of %d. The replication stream is closed", ErrProtocol, m.Credit, f.credit, maxCredit)
		}
		f.credit += int64(m.Credit)
		if len(m.IdleStreams) > 0 {
			f.heartbeat.takeReply(time.Now(), m.IdleStreams)
		}
		if err := errors.Join(f.out.reported.take(m.Standings, 0), f.out.reported.takeTips(m.Marks, 0, tableHead{})); err != nil {
			return err
		}
		if err := f.out.flows.take(m, &f.server.id); err != nil {
			return err
		}
		if err := f.shard.takeWatches(ctx, m.Watched); err != nil {
			return err
		}
	}
	return err
}

// step sends what is pending. more reports whether anything is left.
func (f *pullStream) step(now time.Time) (more bool, err error) {
	m := &peerv1.PullResponse{}
	f.out.release(now)
	summarizes := true
	if f.credit > 0 {
		if len(f.out.ready) == 0 {
			if more, err = f.out.scan(now); err != nil {
				return false, err
			}
		}
		var cost int64
		m.Entries, cost, err = f.out.batch(f.credit)
		if err != nil {
			return false, err
		}
		f.credit -= cost
		if f.credit <= 0 {
			f.out.unload()
		}
		more = (more || len(f.out.ready) > 0) && f.credit > 0
		f.server.entries.Add(uint64(lists.Count(m.Entries, func(e *peerv1.Entry) bool { return e.Announced == nil })))
		f.server.bytes.Add(uint64(cost))
		summarizes = !more || f.out.flows != nil // such a puller learns of its lag at once
		if cost > maxEntries/2 {
			f.bulkAt = now
		}
		if cost > maxBatch { // a command of the largest size leaves no room for anything else
			if err := f.send(&peerv1.PullResponse{Entries: m.Entries, Applied: f.out.sentThrough()}); err != nil {
				return false, err
			}
			m.Entries = nil
		}
	}
	m.Applied, m.BeyondLog = f.out.sentThrough(), f.out.beyond
	if summarizes && !clock.SameInterval(f.lastAt, now, f.shard.o.Timing.Summaries) && f.shard.tellsIdle(now) && !f.postpones(now) {
		all, err := f.shard.summarizer.summarize()
		if err != nil {
			return false, err
		}
		m.Standings, m.StandingsIndex = f.teller.changes(now, all.list), all.index
		f.told, f.postponed = all, 0
		if len(m.Standings) > 0 {
			f.toldAt = now
		}
		if all.index > 0 && !f.indexed { // a puller waits for that, even if there is no job to tell of
			f.indexed, f.speaks = true, true
		}
		m.TakesShort, m.SkipsEchoes = f.lastAt.IsZero(), f.lastAt.IsZero()
		f.lastAt = now
		st := f.shard.o.Replica.State()
		t := st.Tables()
		if head := (tableHead{t.Actor, t.Floor, t.Swept}); f.tips == nil || !maps.Equal(t.Tips, f.tips) || head != f.tables {
			f.tips, f.tables = table.Tips{}, head
			f.tips.Join(t.Tips)
			m.Marks, m.MarksIndex = f.tips.Append(nil), st.Index
			m.Actor, m.Floor, m.Swept = uint64(t.Actor), t.Floor, t.Swept
		}
	}
	select {
	case <-f.member.speak:
		f.speaks = true
	default:
	}
	if len(m.Entries) == 0 && len(m.Standings) == 0 && m.Marks == nil && !f.speaks {
		return more, nil
	}
	f.out.beyond, f.speaks = false, false
	return more, f.send(m)
}
