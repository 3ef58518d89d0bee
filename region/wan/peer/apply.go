package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

const (
	maxInFlight      = 256     // proposals of a stream in progress at once
	maxUnderWayBytes = 4 << 20 // and their bytes, give or take one
)

// projectedPoints is where the shard will be once the proposals in flight are applied.
type projectedPoints struct {
	st    *shard.State
	moved map[crdt.GenerationID]map[crdt.Source]*crdt.Point
	tips  map[table.Actor]uint64 // positions

	last *shard.Advance // not yet in moved, since often no other follows it
}

// points returns a function that finds the points of a generation. It is fastest for sources in order.
func (a *projectedPoints) points(id crdt.GenerationID) func(crdt.Source) (crdt.Point, bool) {
	a.indexLast()
	moved, cursor := a.moved[id], a.st.Generation(id).Cursor()
	return func(src crdt.Source) (crdt.Point, bool) {
		if p := moved[src]; p != nil {
			return *p, true
		}
		return cursor.Point(src)
	}
}

func (a *projectedPoints) move(c *shard.Advance) {
	a.indexLast()
	a.last = c
}

// indexLast enters the last Advance into moved.
func (a *projectedPoints) indexLast() {
	c := a.last
	if c == nil {
		return
	}
	a.last = nil
	if a.moved[c.Generation] == nil {
		a.moved[c.Generation] = make(map[crdt.Source]*crdt.Point, len(c.Ranges))
	}
	moved := a.moved[c.Generation]
	for i := range c.Ranges {
		moved[c.Ranges[i].Source] = &c.Ranges[i].To
	}
}

// proposal is a proposal in progress.
type proposal struct {
	command shard.Command
	index   uint64 // in the peer's log
	wait    func(context.Context) (shard.Result, error)
}

// round holds proposals that are in flight together.
type round struct {
	projectedPoints
	underWay []proposal
	size     int
}

func (s *session) newRound() *round {
	return &round{projectedPoints: projectedPoints{st: s.replica.State(), moved: map[crdt.GenerationID]map[crdt.Source]*crdt.Point{}, tips: map[table.Actor]uint64{}}}
}

// takeEntries proposes, in order, as many entries as may be in flight at once. It waits for their results and returns how
// many it handled.
func (s *session) takeEntries(ctx context.Context, list []*peerv1.Entry) (n int, err error) {
	r := s.newRound()
	for ; n < len(list) && len(r.underWay) < maxInFlight && r.size < maxUnderWayBytes; n++ {
		s.waiting.Add(-costOf(list[n]))
		if err := s.takeEntry(ctx, r, list[n]); err != nil {
			return n, err
		}
	}
	return n, s.await(ctx, r)
}

// takeEntry proposes an entry's command, unless that has to wait in the backlog.
func (s *session) takeEntry(ctx context.Context, r *round, e *peerv1.Entry) error {
	if e.Announced != nil {
		return s.takeAnnounced(r, e)
	}
	raw, err := s.packer.unpack(e)
	if err != nil {
		return err
	}
	x := pending{index: e.Index, raw: raw, bytes: uint32(len(raw)), cost: uint32(costOf(e)), arrived: true}
	c, key, err := s.decode(x)
	if err != nil {
		return err
	}
	s.countEntry(key, e, true)
	if s.backlog.flows[key] != nil || s.replaces(key) {
		s.backlog.push(key, s.peer, x)
		return nil
	}
	s.backlog.acknowledge(key, x)
	return s.propose(ctx, r, c, x)
}

func (s *session) takeAnnounced(r *round, e *peerv1.Entry) error {
	key, list, err := announced(e)
	if err != nil {
		return err
	}
	for _, x := range list {
		if key.isTables() || s.knows(&r.projectedPoints, key.generation, x.index) {
			s.backlog.push(key, s.peer, x)
		} else {
			s.backlog.acknowledge(key, x)
		}
	}
	return nil
}

// decode returns a command from the peer, and its flow. It fails with ErrProtocol.
func (s *session) decode(x pending) (shard.Command, flowKey, error) {
	c, err := s.replica.Decode(x.raw)
	if err != nil {
		return nil, flowKey{}, fmt.Errorf("%w: entry %d: %w", ErrProtocol, x.index, err)
	}
	key, ok := flowOf(c)
	if !ok {
		return nil, flowKey{}, fmt.Errorf("%w: entry %d is a %T", ErrProtocol, x.index, c)
	}
	return c, key, nil
}

// propose adds a command to a round, if it is wanted.
func (s *session) propose(ctx context.Context, r *round, c shard.Command, x pending) error {
	if !s.wanted(ctx, &r.projectedPoints, c, x.index) {
		return nil
	}
	if err := s.shard.awaitTimely(ctx, c); err != nil {
		return err
	}
	s.came.add(x.raw)
	r.underWay = append(r.underWay, proposal{c, x.index, s.submit(ctx, c, x.raw, len(r.underWay) == 0)})
	r.size += len(x.raw)
	return nil
}

// await waits for the results of a round.
func (s *session) await(ctx context.Context, r *round) (failed error) {
	for _, p := range r.underWay {
		res, err := p.wait(ctx)
		if err == nil {
			err = s.handleResult(ctx, p, res)
		}
		if errors.Is(err, shard.ErrInvalid) {
			s.logger.Error("the peer sent what this shard can't hold", "index", p.index, "error", err)
			err = nil
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// submit submits a command. The other region's workers flush all shards at the same moments, so the first Advance of a message waits a
// moment for those of other shards, and shares their fsyncs and messages.
func (s *session) submit(ctx context.Context, c shard.Command, raw []byte, first bool) func(context.Context) (shard.Result, error) {
	if _, isAdvance := c.(*shard.Advance); isAdvance && first {
		ctx = clock.WithBurst(ctx, clock.NewBurst(1))
	}
	return s.replica.Submit(ctx, c, raw)
}

// wanted reports whether a command from the peer is worth proposing.
func (s *session) wanted(ctx context.Context, a *projectedPoints, c shard.Command, index uint64) bool {
	if needed := shard.FormatOf(c); needed > a.st.Format { // this region follows soon
		if s.higher == 0 || index < s.higher {
			s.higher, s.needed = index, needed
		}
		return false
	}
	switch c := c.(type) {
	case *shard.Advance:
		if !s.knows(a, c.Generation, index) || s.touchesStopped(c) {
			return false
		}
		// What is worth proposing. The machine decides.
		meets, others := shard.CheckFit(a.points(c.Generation), c.Ranges)
		switch meets {
		case shard.Mismatch:
			s.stop(ctx, c.Generation, others)
		case shard.Refused:
			s.noteGap(index)
		case shard.Applied:
			a.move(c)
		}
		return meets == shard.Applied
	case *shard.AddSources:
		if !s.knows(a, c.Generation, index) {
			return false
		}
		g := a.st.Generation(c.Generation)
		wanted := !g.Declared(c.Origin)
		for _, sp := range c.Sources {
			st, ok := g.SourceState(sp.Source)
			if _, coming := a.points(c.Generation)(sp.Source); !coming {
				a.move(&shard.Advance{Advance: crdt.Advance{Generation: c.Generation,
					Ranges: []crdt.Range{{Source: sp.Source, To: sp.Point}}}})
			}
			wanted = wanted || !ok || st.First == nil
		}
		return wanted
	case *tables.Forward:
		return s.wantedEntry(a, c, index)
	}
	return false
}

// knows reports whether a global generation is known here. It notes an unknown one, whose commands are pulled again when it is known.
func (s *session) knows(a *projectedPoints, id crdt.GenerationID, index uint64) bool {
	if g := a.st.Generation(id); g != nil {
		return !g.Regional()
	}
	if first, noted := s.unknown[id]; index < first || !noted && len(s.unknown) < maxGenerations {
		s.unknown[id] = index
	}
	return false
}

func (s *session) touchesStopped(c *shard.Advance) bool {
	return s.hasStopped(c.Generation) &&
		slices.ContainsFunc(c.Ranges, func(x crdt.Range) bool { return s.isStopped(c.Generation, x.Source) })
}

// handleResult handles a proposal's result.
func (s *session) handleResult(ctx context.Context, p proposal, res shard.Result) error {
	switch res.Code {
	case shard.Refused: // another stream moved the point in between; what is missing shows in the summaries
		s.noteGap(p.index)
	case shard.Mismatch:
		if c, ok := p.command.(*shard.Advance); ok {
			s.stop(ctx, c.Generation, res.Sources)
		} else if c, ok := p.command.(*shard.AddSources); ok {
			s.stop(ctx, c.Generation, res.Sources)
		}
	case shard.Unknown: // it was dropped just now
	case shard.Malformed:
		return fmt.Errorf("%w: entry %d: %s", ErrProtocol, p.index, res.Reason)
	}
	return nil
}

// noteGap notes that an entry was not taken. A pending seal may be the reason, so the entry is tried again once the shard knows
// the seal.
func (s *session) noteGap(index uint64) {
	s.gaps.Add(1)
	if (s.awaited == 0 || index < s.awaited) && s.replica.State().Seals().AwaitsSeal() {
		s.awaited = index
	}
}

// comparePoints compares the peer's points with the shard's, once everything the peer sent has been taken. No Advance will close a
// remaining gap. It also adopts the peer's horizon.
func (s *session) comparePoints(ctx context.Context) error {
	st := s.replica.State()
	if s.rewind(st) || s.rewindEarly() || !s.shard.isMember(s.peer.Region) {
		return errAgain
	}
	s.lockUpToDate()
	now := comparison{st.Index, s.news, s.cursor}
	heard := s.in.heard
	if !s.in.connected { // there is nothing to compare with yet
		s.mu.Unlock()
		return nil
	}
	if now == s.looked && s.even {
		s.in.level = heard
		s.mu.Unlock()
		return nil
	}
	s.looked, s.settled = now, false
	b := &peerSummaries{told: maps.Clone(s.reported.told), changed: maps.Clone(s.reported.changed), tips: s.reported.tips, tipsAt: s.reported.tipsAt, tables: s.reported.tables}
	s.mu.Unlock()
	level := s.compareTables(ctx, st, b)
	for id, told := range b.told {
		g := st.Generation(id)
		if g == nil || g.Regional() {
			continue
		}
		if told.Horizon > g.Horizon && told.Horizon != crdt.MaxTime {
			if _, err := s.replica.Propose(ctx, &shard.Horizon{Generation: id, H: told.Horizon}); err != nil {
				return err
			}
		}
		for _, region := range originsOf(told) {
			key := originKey{id, region}
			replace := ReconciliationOf(st, g, region) == Replacing && s.shard.isMember(region) && !slices.Contains(st.Unreachable, region)
			if replace && region != s.peer.Region { // a third region's copy may differ too
				continue
			}
			if missing := s.compare(ctx, g, told, region); !missing && !replace {
				delete(s.behind, key)
				delete(s.goals, key)
				s.noteJoin(key, nil)
				continue
			}
			if level = false; replace || s.overdue(g, told, key, b.changed[key]) {
				s.joinIfBehind(ctx, g, told, key)
			} else if late := s.behind[key]; late != nil && !s.replaces(flowKey{originKey: key}) && time.Now().After(late.again) {
				delete(s.behind, key)
			}
		}
	}
	s.even = level
	if level {
		s.unreached = report{}
	} else if len(s.backlog.flows) > 0 {
		s.followLevel(st, report{b, heard})
	}
	if level {
		s.mu.Lock()
		s.in.level = heard // also where more comes all the time
		s.settled = s.news == now.news
		s.mu.Unlock()
	}
	return nil
}

// overdue reports whether the shard lacks something that no delta will bring. A peer reports new points faster than it
// sends its log, so the cursor may never catch up with its latest report. So the goal stays its first report, until that is
// reached.
func (s *session) overdue(g *shard.Generation, told *Summary, key originKey, changed uint64) bool {
	x, taken := s.goals[key], s.cursor
	if f := s.backlog.flows[flowKey{originKey: key}]; f != nil && !f.gapped { // after a gap, the rest of a backlog is not worth waiting for
		taken = min(taken, f.queue[0].index-1)
	}
	if x != nil && taken < x.index {
		return false
	}
	if x != nil && x.lacks(g, key.origin) {
		return true
	}
	s.goals[key] = &goal{index: changed, points: told.Points, declared: slices.Contains(told.Declared, key.origin)}
	return changed <= taken
}

// rewind moves the cursor back to skipped commands that can now be applied: those of generations that have become known,
// those refused for a pending seal, and those that needed a later format.
func (s *session) rewind(st *shard.State) (rewound bool) {
	if s.awaited > 0 && !st.Seals().AwaitsSeal() {
		s.cursor, s.awaited, rewound = min(s.cursor, s.awaited-1), 0, true
	}
	if s.replacing == nil && s.resumed > 0 { // a running transfer owns the field
		s.cursor, s.resumed, rewound = min(s.cursor, s.resumed-1), 0, true
	}
	if s.higher > 0 && st.Format >= s.needed {
		s.cursor, s.higher, rewound = min(s.cursor, s.higher-1), 0, true
	}
	for id, index := range s.unknown {
		if st.Generation(id) != nil {
			s.cursor, rewound = min(s.cursor, index-1), true
			delete(s.unknown, id)
		}
	}
	return rewound
}

// pullAgainAfter makes the stream restart after an index, at which a state was installed. A stream that began during the transfer has
// skipped the entries that follow that state.
func (p *puller) pullAgainAfter(index uint64) { p.resumed = index + 1 }

// originsOf lists the origins that a summary tells of, sorted.
func originsOf(s *Summary) []crdt.RegionID {
	list := append(s.Points.origins(), s.Declared...)
	slices.Sort(list)
	return slices.Compact(list)
}

// compare reports whether the peer's state of an origin can be taken and adds anything: the peer is ahead in some source
// and behind in none. The origin's own region is never behind: it has only advanced since its report.
func (s *session) compare(ctx context.Context, g *shard.Generation, told *Summary, region crdt.RegionID) (missing bool) {
	missing = slices.Contains(told.Declared, region) && !g.Declared(region)
	if seals := s.replica.State().Seals(); seals.Any() && seals.Outranks(told.Points.of(region), g.OriginPoints(region)) {
		return true
	}
	cursor, someStopped := told.Points.cursor(), s.hasStopped(g.ID)
	for st := range g.Sources(region) {
		p, ok := cursor.point(st.Source)
		switch {
		case someStopped && s.isStopped(g.ID, st.Source):
			return false
		case !ok && st.Unread(): // the peer was not told of it yet
		case !ok || p.Offset < st.Point.Offset && region != s.peer.Region:
			return false
		case p.Offset < st.Point.Offset:
		case p.Offset == st.Point.Offset && p.Mark() != st.Point.Mark() && !isShort(p) && !p.Agrees(st.Point):
			s.stop(ctx, g.ID, []crdt.Source{st.Source})
			return false
		case p.Offset > st.Point.Offset, !isShort(p) && shard.IsAhead(p, st.Point), isShort(p) && p.Watermark > st.Point.Watermark:
			missing = true
		}
	}
	return missing || told.Points.count(region) > g.SourceCount(region)
}

// joinIfBehind starts to fetch the origin's state from the peer, if it has waited long enough.
func (s *session) joinIfBehind(ctx context.Context, g *shard.Generation, told *Summary, key originKey) {
	now, at := time.Now(), g.OriginPoints(key.origin)
	late := s.behind[key]
	if late == nil {
		late = &laggingOrigin{}
		s.behind[key] = late
	}
	if late.since.IsZero() || !maps.Equal(late.at, at) {
		late.since, late.at = now, at
	}
	patience := s.timing.Patience
	if key.origin == s.peer.Region {
		patience = 0 // nobody else can be expected to bring it
	}
	if now.Sub(late.since) < patience || now.Before(late.again) || s.shard.transferring.Load() {
		return
	}
	st, flow := s.replica.State(), flowKey{originKey: key}
	if ahead := (goal{points: told.Points}).ahead(st, flow); len(ahead) > 0 && s.leavesToOthers(st, flow, ahead, late.since) {
		return
	}
	have, outranked := crdt.Frontier{}, st.Seals().Outranks(told.Points.of(key.origin), at) // then nothing here counts
	for _, source := range g.SourceStates(key.origin) {
		if !source.Unread() && !outranked {
			have[source.Source] = source.Point
		}
	}
	claimed := toProve(st, key, have)
	waived := len(claimed) < len(have)
	if st.Stranded(g, key.origin) { // a proof would protect a state from which nothing can follow
		clear(claimed)
	}
	// Old ticks are deleted, and any later one replaces them.
	maps.DeleteFunc(claimed, func(source crdt.Source, _ crdt.Point) bool { return g.IsClock(source) })
	join := func(ctx context.Context, conn *link) error { return s.join(ctx, conn, key, have, claimed) }
	if !s.startTransfer(ctx, key, join, func(err error) { s.endJoin(g, key, waived, err) }) {
		return
	}
	late.again = now.Add(s.timing.Again)
	if outranked {
		s.logger.Warn("an origin's state is replaced by one that has more of a sealed log", "generation", fmt.Sprintf("%x", key.generation),
			"origin", key.origin, "was", at, "is", told.Points.of(key.origin))
	}
}

// endJoin takes the result of a state join. waived says that it had no proof for some points.
func (s *session) endJoin(g *shard.Generation, key originKey, waived bool, err error) {
	s.noteJoin(key, err)
	switch {
	case errors.Is(err, errProving):
		s.logger.Info("an origin is behind until the peer has read the log", "job", g.Name, "origin", key.origin, "reason", err)
	case errors.Is(err, errUnconfirmed):
		s.refusals.Add(1)
		s.logger.Error("an origin is behind and is not catching up", "job", g.Name, "generation", fmt.Sprintf("%x", key.generation),
			"origin", key.origin, "error", err)
	case err != nil:
		s.logger.Warn("an origin's state was not taken", "generation", fmt.Sprintf("%x", key.generation), "origin", key.origin, "error", err)
	default:
		delete(s.behind, key)
		if waived {
			s.logger.Warn("took an origin's state without proof, as an operator has allowed", "job", g.Name, "origin", key.origin)
		}
	}
}
