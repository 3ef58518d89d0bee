package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/times"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// This file says at which cut the stages of a consistent job stand, and how far the next one may go.

// Cut returns the cut that all inputs of the stage stand at. It is 0 while they differ, and in a job that is not consistent.
func (g *StageView) Cut() cut.ID {
	if !g.Plan.Consistent || !g.Fed() {
		return 0
	}
	var at []cut.ID
	if g.Spec.ReadsTopics() || g.looksUp() {
		at = append(at, g.firstCut())
	}
	for _, e := range g.edgesInto(g.Number()) {
		at = append(at, e.cut)
	}
	if len(slices.Compact(at)) != 1 {
		return 0
	}
	return at[0]
}

// firstCut returns the name under which the stages that read topics pass their cut on, or 0. A first query and an early sink make stages
// pass on further open windows. Each shard begins that at its own moment, so the cut then has another name.
func (g *Generation) firstCut() cut.ID {
	at := g.steps.at()
	if at == 0 || !g.Plan.CutsEventTime() {
		return at
	}
	return max(at^cut.ID(wire.Flag(g.Queried(), 1)|wire.Flag(g.Plan.SendsEarly(), 2)), 1)
}

// Aligned reports whether the stage's rows may be passed on: it is Fed, and if its job is consistent it stands at a cut.
func (g *StageView) Aligned() bool { return g.Fed() && (!g.Plan.Consistent || g.Cut() != 0) }

// CutUpTo returns the cut that a Feed names which goes up to a window end: none if the stage has later windows to pass on.
func (g *OutletView) CutUpTo(to int64) cut.ID {
	if g.Plan.CutsEventTime() && to < g.dueEnd() {
		return 0
	}
	return g.Cut()
}

// ShownCut returns the cut of the shard's last Step if the job's rows are those of that cut, for sinks and for queries. Else it returns 0.
func (g *Generation) ShownCut() cut.ID {
	if at := g.firstCut(); at != 0 && g.Result().Cut() == at && (!g.Queried() || g.Result().ForQueries().Cut() == at) {
		return at
	}
	return 0
}

// BetweenCuts reports whether a consistent job's rows are not those of a cut that it may show. No sink's batch is planned then: its marks
// would be a part of a step's, and its view would have rows that were never true.
func (g *Generation) BetweenCuts() bool {
	return g.Plan.Consistent && (g.Result().Cut() == 0 || g.steps.follows != crdt.GenerationID{})
}

// HasRows reports whether a consistent job has computed a cut that covers its copied state, and so could answer.
func (g *Generation) HasRows() bool { return g.steps.at() != 0 && g.Result().Fed() }

// CutHas reports whether a consistent job's current cut has every record before some points, except those of excused regions.
func (g *Generation) CutHas(at crdt.Frontier) bool {
	for s, p := range at {
		newest := g.newestAt(s, p)
		inCut := g.steps.merged && g.steps.cut.Has(s, p.Offset-1, newest)
		inCut = inCut && (!g.Plan.Sources()[s.Input].ByCommit || newest <= g.steps.cut.CommitTime(s.Region))
		if !inCut && g.mayHaveParked(s, p) && !g.Excuses(s.Region) {
			return false
		}
	}
	return true
}

// CutParts sums up the shard's last Step.
func (g *Generation) CutParts() []cut.Part {
	return lists.Map(g.steps.cut.Times, func(t cut.Time) cut.Part { return g.steps.cut.PartOf(t.Origin, g.newestOf(t.Origin)) })
}

// CutPasses reports whether the shard has merged a cut that has the records of a part of another one.
func (g *Generation) CutPasses(p cut.Part) bool { return g.steps.at() != 0 && g.steps.cut.Passes(p) }

// CutTimes returns the times of the shard's last Step.
func (g *Generation) CutTimes() cut.Times { return g.steps.cut.Times }

// HasMerged reports whether no record waits in an inbox that is at or before a time.
func (g *Generation) HasMerged(time int64) bool { return g.steps.oldest.Earliest() > time }

// mayHaveParked reports whether a record before a point may still wait in an inbox.
func (g *Generation) mayHaveParked(s crdt.Source, p crdt.Point) bool {
	oldest, waits := g.steps.oldest.Find(s.Region)
	return waits && oldest <= g.newestAt(s, p)
}

// newestAt returns a time at or after that of every record before a point, or crdt.MinTime.
func (g *Generation) newestAt(s crdt.Source, p crdt.Point) int64 {
	switch {
	case p.Counts == crdt.Counts{} || p.Watermark == crdt.MaxTime: // the next incarnation of an ended log has its watermark
		return crdt.MinTime
	case g.IsClock(s):
		return int64(p.Peak)
	case p.Watermark == crdt.MinTime:
		return times.Min
	}
	return p.Watermark + g.Plan.Sources()[s.Input].Bound
}

// newestOf returns a time at or after that of every record which the shard has of an origin, in any inbox or slot.
func (g *Generation) newestOf(origin crdt.RegionID) int64 {
	newest := int64(crdt.MinTime)
	for st := range g.Sources(origin) {
		newest = max(newest, g.newestAt(st.Source, st.Point))
	}
	return newest
}

// NewestRecord returns the time that a cut must reach to have all records that the shard knows of.
func (g *Generation) NewestRecord() int64 {
	newest := int64(crdt.MinTime)
	for origin := range g.origins {
		newest = max(newest, g.newestOf(origin))
	}
	return newest
}

// AwaitsThrough reports whether a consistent job has records that an idle source holds back, until it is known to have been quiet for longer.
func (g *Generation) AwaitsThrough(st *SourceState, newest int64) bool {
	return g.Plan.Consistent && !st.Timeless() && g.Plan.Sources()[st.Source.Input].Reached(st.Point.Watermark, st.Through) < newest
}

// Standing returns what the shard has of a consistent generation.
func (s *State) Standing(c *Config, g *Generation) *cut.Standing {
	newest := max(g.NewestRecord(), g.steps.oldest.Latest()) // a clock that was corrected has left later ticks
	x := &cut.Standing{Offsets: g.leastOffsets(), Newest: newest, Oldest: g.steps.oldest,
		Step: g.steps.cut, Stepping: g.steps.id != 0, Needs: g.steps.needs, Merged: g.steps.merged, Held: g.steps.held, Shown: g.ShownCut() != 0,
		Serves: s.Serves(g), Follows: g.steps.follows}
	members := g.Among(s.Members(c))
	x.Offers = g.offers()
	for _, region := range members {
		origin := g.reachedBy(region)
		// Another region takes a lost one's capture over, and the tally tells which cuts are whole.
		origin.Excused = origin.Excused || (slices.Contains(s.Unreachable, region) && g.Plan.OnlyCaptures())
		origin.Excused = origin.Excused && region != c.Self
		x.Origins = append(x.Origins, origin)
	}
	if s.Format >= format.Newest && g.Plan.CommitTopics() != nil {
		x.Commits = g.commits(x.Origins)
	}
	for _, region := range g.Origins() {
		if !slices.Contains(members, region) { // it was removed
			x.Origins = append(x.Origins, cut.Origin{Holder: crdt.Source{Region: region}, Reached: crdt.MaxTime})
		}
	}
	return x
}

// TakesBulk reports whether the shards of a consistent job may merge a backlog as it comes, and show nothing until they have all of it.
// Beside other regions they could be left with a part for good. A rescale needs a cut of its own, and a rate limit would hide the rows for long.
func (s *State) TakesBulk(c *Config, g *Generation) bool {
	return s.MayHaveBulk(c, g) && s.RateLimit(g) == 0 && !s.Paused(g)
}

// MayHaveBulk is TakesBulk whatever the job's rate is, which may have changed in the middle of a backlog.
func (s *State) MayHaveBulk(c *Config, g *Generation) bool {
	alone := len(g.Among(s.Members(c))) == 1
	return g.Plan.Consistent && s.Format >= format.Newest && alone && !s.Rescale(g).Underway()
}

// Outruns reports whether a backlog has come since the shard began the step that it is still computing. More of it is better left in the logs,
// from which the next cut takes it in bulk.
func (s *State) Outruns(c *Config, g *Generation) bool {
	computes := g.steps.id != 0 && g.steps.cut.Covers(g.steps.needs) && (!g.steps.merged || (g.steps.at() != 0 && g.ShownCut() == 0))
	return computes && s.TakesBulk(c, g) && cut.Beyond(g.leastOffsets(), g.steps.cut.Offsets) >= cut.Backlog
}

// ExpiresInSteps reports whether the shard's steps remove the events that a ttl expires. Those that a job Freezes change no row of a sink.
func (g *Generation) ExpiresInSteps() bool {
	return g.Plan.Consistent && g.Plan.TTL > 0 && !g.Plan.Freezes() && !g.Keyless
}

// offers returns cut.Standing.Offers.
func (g *Generation) offers() *cut.EventTime {
	if !g.Plan.CutsEventTime() {
		return nil
	}
	t := &cut.EventTime{Watermark: g.Watermark, Partial: g.Partial, Newest: g.furthest(), Expired: crdt.MinTime}
	switch {
	case g.HidesPartial():
		t.Expired = g.Plan.ExpiredAt(g.Partial, g.Points())
	case g.ExpiresInSteps():
		t.Expired = g.Plan.ExpiredAt(g.Watermark, g.Points())
	}
	return t
}

// eventTime returns the watermarks of the stages that read topics.
func (g *Generation) eventTime() (watermark, partial int64) {
	if !g.Plan.CutsEventTime() || g.Keyless {
		return g.Watermark, g.Partial
	}
	t := g.steps.events.OrLeast()
	return t.Watermark, t.Partial
}

// commits returns cut.Standing.Commits.
func (g *Generation) commits(origins []cut.Origin) (logs cut.CommitLogs) {
	for _, o := range origins {
		if !o.Excused {
			logs = append(logs, g.commitsOf(o.Holder.Region)...)
		}
	}
	return logs
}

func (g *Generation) commitsOf(origin crdt.RegionID) (logs cut.CommitLogs) {
	for st := range g.Sources(origin) {
		in := &g.Plan.Sources()[st.Source.Input]
		if !in.ByCommit {
			continue
		}
		x := cut.CommitLog{Passed: crdt.MaxTime, Reached: crdt.MaxTime, Newest: g.newestAt(st.Source, st.Point)}
		x.Log, x.Offset = catalog.LogOf(st.Source), st.Point.Offset
		if !st.Timeless() {
			x.Passed, x.Reached = in.Reached(st.Point.Watermark, 0), in.Reached(st.Point.Watermark, st.Through)
		}
		logs = append(logs, x)
	}
	return logs
}

// withCommitTime is cut.Cut.WithCommitTime where the job's cuts can have one.
func (s *State) withCommitTime(g *Generation, c cut.Cut, origin crdt.RegionID, at int64) cut.Cut {
	if s.Format < format.Newest || g.Plan.CommitTopics() == nil {
		return c
	}
	return c.WithCommitTime(origin, at)
}

// floorOfCut returns the highest horizon that deletes nothing which the cut shows, or which a waiting record has yet to meet.
func (g *Generation) floorOfCut() int64 {
	if !g.Plan.Consistent || g.Keyless {
		return crdt.MaxTime
	}
	floor := saturatingSub(g.steps.oldest.Earliest(), 1)
	switch {
	case g.ExpiresInSteps():
		floor = min(floor, g.steps.events.OrLeast().Expired)
	case g.Plan.ExpiresByClock():
		floor = min(floor, g.Plan.ClockHorizon(g.CutTimes().Latest()))
	}
	return max(floor, g.Horizon)
}

// HasPassed reports whether a consistent generation shows all its records that the last Step of another one has.
func (s *State) HasPassed(c *Config, g, other *Generation) bool {
	return g.ShownCut() != 0 && cut.Survey{s.Standing(c, g)}.Passes(g.steps.cut, other.steps.cut)
}

// Standing is State.Standing with the balance of the transactions, which only the store has.
func (s *Snapshot) Standing(c *Config, g *Generation) (*cut.Standing, error) {
	x := s.State.Standing(c, g)
	if !x.Held || !x.Merged {
		return x, nil
	}
	if key := g.Plan.CaptureTallyKey(); key != nil && g.Shards.Of(key) != c.Shard { // without its rows, each table would seem to need a snapshot
		return x, nil
	}
	tally := plan.NewTallyReader(g.Plan.Tally())
	err := s.Rows(g.Stage(g.Plan.Tally().Number), rows.Everything(), func(r *rows.Row) error {
		tally.Add(r.KeyValues, r.Values)
		return nil
	})
	x.Balance = tally.Balance()
	return x, err
}

// Excuses reports whether the cuts of a consistent job go on without another region. Sources that are absent on their own are only left
// out of the partial watermark: their region still tells their ends.
func (g *Generation) Excuses(region crdt.RegionID) bool { return g.SendsPartial() && g.Without(region) }

func (g *Generation) reachedBy(region crdt.RegionID) cut.Origin {
	o := cut.Origin{Holder: crdt.Source{Region: region}, Reached: crdt.MinTime, Excused: g.Excuses(region)}
	if !g.Declared(region) {
		return o
	}
	o.Reached = crdt.MaxTime
	for st := range g.Sources(region) {
		if reached := g.Plan.Sources()[st.Source.Input].Reached(st.Point.Watermark, st.Through); reached < o.Reached && !st.Timeless() {
			o.Holder, o.Reached = st.Source, reached
		}
	}
	return o
}

// StopCut returns the cut at which a rescale stops both generations of a consistent job. It is not ok until the Stop is known.
func (s *State) StopCut(g *Generation) (at cut.Cut, ok bool) {
	r := s.Rescale(g)
	if !s.Stopped(g) || r.Phase == catalog.Pausing {
		return at, false
	}
	at.Offsets = r.Stop.Offsets
	for _, origin := range g.Origins() {
		at.Times = append(at.Times, cut.Time{Origin: origin, At: s.StopTimes(g).Watermark})
	}
	if s.Format >= format.Newest {
		at = at.NarrowedBy(r.Stop)
	}
	if g.Plan.CutsEventTime() {
		t := s.stopWatermarks(g)
		at.Events = &cut.EventTime{Watermark: t.Watermark, Partial: t.Partial, Newest: crdt.MinTime, Expired: s.StopTimes(g).Expired}
	}
	return at, true
}

// showsStop reports whether a consistent generation shows the StopCut, and has fed it to all its stages.
func (s *State) showsStop(g *Generation) bool {
	at, ok := s.StopCut(g)
	return ok && g.ShownCut() != 0 && g.steps.cut.Covers(at)
}

// hasWholeCut reports whether a consistent generation has taken a step that covers its copies, with one time for all origins.
// A StopCut then moves no origin further than its partitions have come.
func (g *Generation) hasWholeCut() bool {
	s := &g.steps
	return s.id != 0 && !s.held && s.cut.Covers(s.needs) && s.cut.Times.Earliest() >= s.cut.Times.Latest()
}

// AtCut returns a snapshot in which a generation's rows may be shown: this one, or for a consistent job in the middle of a step, the last
// one before that step. It returns nil if the replica has none. The result must be closed.
func (s *Snapshot) AtCut(g *Generation) *Snapshot {
	if !g.Plan.Consistent || g.ShownCut() != 0 {
		return s.Share()
	}
	return s.views.get(viewID{generation: g.ID, atCut: true}, 0, s.Index)
}

// leftCuts lists the views that keep the cuts which a command leaves.
func leftCuts(before, after *State) (wanted map[viewID]uint64) {
	for id, g := range after.generations {
		if was := before.generations[id]; was != nil && was != g && g.Plan.Consistent && was.ShownCut() != 0 && g.ShownCut() == 0 {
			if wanted == nil {
				wanted = map[viewID]uint64{}
			}
			wanted[viewID{generation: id, atCut: true}] = 0
		}
	}
	return wanted
}

// keepsCut reports whether a view of a generation's last cut is still of use in a state. After a switch, it has the wrong timeline.
func keepsCut(view, st *State, id crdt.GenerationID) bool {
	g := st.generations[id]
	return g != nil && g.ShownCut() == 0 && st.Serves(g) == view.Serves(view.generations[id])
}

func (g *Generation) awaitsAnyThrough() bool {
	newest := g.NewestRecord()
	for _, origin := range g.origins {
		for st := range origin.sources.all() {
			if g.AwaitsThrough(st, newest) {
				return true
			}
		}
	}
	return false
}
