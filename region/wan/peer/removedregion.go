package peer

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt/table"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// removedRegion tracks the table operations that a removed region took while it was cut off. The region is no longer a member, so
// no floor waits for it and its history can't be followed like the others'. But each operation has its client's id and is
// self-contained, so the shard takes it as if the client had retried it here. Operations that others already hold count
// once. One whose session has ended is refused, since nobody can tell any more whether it was taken.
//
// A note of the shard records the progress in the log. The next leader resumes there, because by then the sessions of
// imported operations may have ended, and it could not tell them from operations that came too late.
type removedRegion struct {
	cursor      uint64 // of the removed region's log: everything up to here was dealt with
	unnoted     bool   // operations were dealt with since the note was written
	taken, late uint64 // operations imported, and those that came too late
	gone        bool   // the log no longer holds all entries after the cursor
}

// importLimits bound the imported operations, like clients' writes.
var importLimits = table.Limits{MaxAhead: MaxAhead.Milliseconds(), Open: 1 << 16, Gaps: 1 << 10}

// importRemoved asks a removed region that answers for what only it has.
func (p *puller) importRemoved(ctx context.Context) {
	note := fmt.Sprintf("removed/%d", p.peer.Number)
	if p.removed.cursor == 0 {
		p.removed.cursor, _ = strconv.ParseUint(string(p.replica.State().Note(note).Value), 10, 64) // 0 where there is none
	}
	before := p.removed
	for _, address := range p.addresses() {
		conn, err := p.shard.o.Links.to(p.peer.Region, address)
		if err == nil {
			err = p.importFrom(ctx, conn)
		}
		if err == nil || ctx.Err() != nil {
			break
		}
		p.logger.Debug("could not import a removed region's writes to tables", "address", address, "error", err)
	}
	if n := p.removed.taken - before.taken; n > 0 {
		p.logger.Info("writes to tables that only a removed region had were taken", "writes", n)
	}
	if n := p.removed.late - before.late; n > 0 {
		p.logger.Warn("a removed region has writes to tables that came too late: whether they count can't be told", "writes", n)
	}
	if p.removed.gone && !before.gone {
		p.logger.Warn("a removed region's log no longer holds its first entries: whether all of its earlier writes to tables are here can't be told")
	}
	if p.removed.unnoted && p.removed.cursor > 0 {
		res, err := p.replica.Propose(ctx, &shard.Note{Name: note, Revision: p.replica.State().Note(note).Revision,
			Value: strconv.AppendUint(nil, p.removed.cursor, 10)})
		p.removed.unnoted = err != nil || res.Code == shard.Refused
	}
}

func (p *puller) importFrom(ctx context.Context, conn *link) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := peerv1.NewPeerServiceClient(conn).Pull(WithForwarding(ctx, p.replica.Config().Shard))
	if err != nil {
		return err
	}
	own, err := p.shard.summarizer.summarize() // so that it sends no records that are held here
	if err != nil {
		return err
	}
	ask := &peerv1.PullRequest{Hello: p.shard.o.Hello(p.replica.Config().Shard), Cursor: p.removed.cursor, Credit: Window, TakesParts: true,
		Standings: new(teller).changes(time.Now(), own.list), Marks: p.replica.State().Tables().Tips.Append(nil)}
	declineCatalog(ask)
	if err := sendRequest(stream, ask); err != nil {
		return err
	}
	// The peer delays what it has from other regions for a while.
	for came := time.Now(); time.Since(came) < 2*(p.timing.Forward+p.timing.Heartbeat); {
		m, err := receiveWithin(conn, stream, cancel, p.timing.Silence)
		if err != nil {
			return err
		}
		if m.GetMoreStandings() { // the rest of the message is yet to come
			came = time.Now()
		}
		if len(m.GetEntries()) > 0 {
			credit, err := p.importEntries(ctx, m.GetEntries())
			if err == nil {
				err = stream.Send(&peerv1.PullRequest{Credit: credit})
			}
			if err != nil {
				return err
			}
			came = time.Now()
		}
		p.removed.gone = p.removed.gone || m.GetBeyondLog()
		p.removed.cursor = max(p.removed.cursor, m.GetApplied())
	}
	return nil
}

// importEntries proposes the operations among entries, and returns the entries' cost in credit. It fails if one can't be
// taken yet; all of them are then requested again.
func (p *puller) importEntries(ctx context.Context, list []*peerv1.Entry) (cost uint64, err error) {
	var underWay []func(context.Context) (shard.Result, error)
	settle := func() error {
		defer func() { underWay = nil }()
		for _, wait := range underWay {
			res, err := wait(ctx)
			if err == nil {
				err = p.countImported(res)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	for _, e := range list {
		cost += uint64(len(e.GetCommand())) + entryExtra
		c, err := shard.Decode(e.GetCommand())
		if err != nil {
			return cost, fmt.Errorf("%w: entry %d: %w", ErrProtocol, e.GetIndex(), err)
		}
		f, ok := c.(*tables.Forward)
		t := p.replica.State().Tables()
		if !ok || f.Op == nil {
			continue
		}
		p.removed.unnoted = true
		if f.Op.Op.ID.Session.Born < t.Closed {
			p.removed.late++
			continue
		}
		if !t.Begun {
			return cost, fmt.Errorf("shard %d is not ready to accept table writes yet; this is temporary", p.replica.Config().Shard)
		}
		again := &tables.Write{Actor: t.Actor, Table: f.Op.Table, Type: f.Op.Type, Key: f.Op.Key, Op: f.Op.Op, Now: time.Now().UnixMilli(),
			Limits: importLimits}
		if underWay = append(underWay, p.replica.Submit(ctx, again, shard.Encode(again))); len(underWay) == maxInFlight {
			if err := settle(); err != nil {
				return cost, err
			}
		}
	}
	return cost, settle()
}

// countImported handles an operation's result.
func (p *puller) countImported(res shard.Result) error {
	switch {
	case res.Code == shard.Applied:
		p.removed.taken++
	case res.Code == shard.Duplicate || res.Refusal == tables.RefusedDropped:
	case res.Refusal == tables.RefusedExpired:
		p.removed.late++
	case res.Refusal == tables.RefusedOperation || res.Refusal == tables.RefusedSize:
		p.logger.Error("a write to a table that only a removed region has can't be taken", "reason", res.Reason)
	default:
		return fmt.Errorf("can't copy a table write from the removed region %s yet; this is retried. The shard rejected the write: %v: %s", p.peer.Region, res.Code, res.Reason)
	}
	return nil
}
