package coordinator

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Limits for what a worker may send.
const (
	maxSources = 1 << 16
	maxWorker  = 128 // bytes of its name
	maxReason  = shard.MaxReason
)

// worker is a worker with a session, or with one that ended a moment ago.
type worker struct {
	session *session  // the latest; a new one replaces it
	gone    time.Time // when the session ended; zero while it lasts
	heard   time.Time // when the worker last sent a report
	workerFunctions
}

// session is one stream of a worker.
type session struct{ news chan struct{} } // holds one value

func (s *session) wake() {
	clock.Wake(s.news)
}

// SourceStatus is the last report about a source from its worker.
type SourceStatus struct {
	Worker   string
	LogEnd   int64 // -1: unknown
	Offset   int64
	Read     int64 // how far the log was read, including transaction markers after Offset
	Idle     bool
	Waits    string // why it is not idle
	Stopped  string
	Cause    log.Cause              // of Stopped
	Copied   bool                   // another region's source, read from the copy of its log
	Reads    bool                   // its log fits and is being read
	Suspect  *int64                 // the offset of a record that is proved to end the processor; nil for none
	LeftOut  []*watershedv1.LeftOut // see regionv1.SourceReport; nobody changes them
	Answered int64                  // the offset that its function has reached within a long poll
	Fails    bool                   // Waits is an error
	Sight    *regionv1.Sight        // nil for none; nobody changes it
	Halt     *watershedv1.Halt      // the same
}

// Work serves a worker's session on the leader of shard 0. On other nodes it redirects the worker there.
func (c *Coordinator) Work(stream regionv1.CoordinatorService_WorkServer) error {
	report, err := stream.Recv()
	if err != nil {
		return err
	}
	name := report.GetWorker()
	switch {
	case report.GetDeployment() != c.o.Deployment:
		return status.Errorf(codes.PermissionDenied, "the worker belongs to another deployment: this is deployment %s. Check that the worker connects to the nodes of its own deployment", c.o.Deployment)
	case name == "" || len(name) > maxWorker:
		return status.Errorf(codes.InvalidArgument, "the worker's name is empty or too long: it has %d bytes, and must have 1 to %d", len(name), maxWorker)
	}
	lead, now := c.join(name)
	if lead == nil {
		return c.o.NotLeader()
	}
	defer c.leave(name, now)
	reports := make(chan error, 1)
	go func() { // ends with the stream
		for {
			err := c.report(lead, name, report)
			if err == nil {
				report, err = stream.Recv()
			}
			if err != nil {
				reports <- err
				return
			}
		}
	}()
	renew := time.NewTicker(c.o.Lease / 3)
	defer renew.Stop()
	var sent uint64
	for {
		assignment, current := c.assignment(name, now)
		if !current {
			return status.Error(codes.Aborted, "the worker's session with the coordinator has ended, because the worker has reconnected or was presumed to have failed. No action is needed: a running worker reconnects")
		}
		if assignment != nil && assignment.Revision != sent {
			if err := sendAssignment(stream, assignment); err != nil {
				return err
			}
			sent = assignment.Revision
		}
		select {
		case <-now.news:
		case <-renew.C:
			sent = 0
		case <-lead.Done():
			return c.o.NotLeader()
		case err := <-reports:
			if errors.Is(err, io.EOF) {
				c.handOver(name, now)
				return nil
			}
			return err
		}
	}
}

// join begins a session. The returned context is nil if this node does not lead.
func (c *Coordinator) join(name string) (context.Context, *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.lead.Err() != nil {
		return nil, nil
	}
	var before workerFunctions
	if w := c.mu.members[name]; w != nil {
		w.session.wake() // it ends
		before = w.workerFunctions
	}
	s := &session{make(chan struct{}, 1)}
	c.mu.current = time.Time{}
	c.mu.members[name] = &worker{session: s, heard: time.Now(), workerFunctions: before}
	return c.mu.lead, s
}

func (c *Coordinator) leave(name string, s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.mu.members[name]; w != nil && w.session == s {
		w.gone = time.Now()
	}
}

// handOver gives the sources of a worker that has said goodbye to others. A worker whose session broke may come back and keep its
// sources.
func (c *Coordinator) handOver(name string, s *session) {
	c.mu.Lock()
	w := c.mu.members[name]
	if w == nil || w.session != s {
		c.mu.Unlock()
		return
	}
	delete(c.mu.members, name)
	c.mu.current = time.Time{}
	c.mu.Unlock()
	c.assign()
}

// report handles a worker's report. What the worker works already counts for the assignment.
func (c *Coordinator) report(ctx context.Context, name string, r *regionv1.WorkerReport) error {
	if len(r.GetSources()) > maxSources {
		return status.Errorf(codes.InvalidArgument, "the coordinator rejects the worker's progress report: it lists %d partitions, more than the limit of %d for one worker", len(r.GetSources()), maxSources)
	}
	c.mu.Lock()
	if w := c.mu.members[name]; w != nil {
		w.heard = time.Now()
		if w.update(w.heard, r) {
			c.mu.current = time.Time{}
		}
	}
	c.mu.Unlock()
	for _, sr := range r.GetSources() {
		source, err := crdt.DecodeSource(sr.GetSource())
		if err != nil || len(sr.GetGeneration()) != len(crdt.GenerationID{}) {
			return status.Error(codes.InvalidArgument, "internal error: the coordinator rejects the worker's progress report, which has a malformed partition id or job version id")
		}
		task := Task{crdt.GenerationID(sr.GetGeneration()), source}
		known := c.take(task, SourceStatus{name, sr.GetLogEnd(), sr.GetOffset(), max(sr.GetRead(), sr.GetOffset()), sr.GetIdle(),
			shorten(sr.GetWaits()), sr.GetStopped(), causeOf(sr),
			source.Region != c.o.Region, sr.GetReads(), sr.Suspect, leftOut(source, sr.GetLeftOut()), sr.GetAnswered(), sr.GetFails(),
			boundSight(sr.GetSight()), boundHalt(sr.GetHalt())})
		if known && sr.GetUnanswered() {
			c.unanswered(name, task)
		}
		switch {
		case known && sr.GetReads() && source.Region == c.o.Region:
			c.resume(ctx, task)
		case !known || sr.GetStopped() == "":
		case source.Region == c.o.Region:
			c.stop(ctx, task, sr.GetStopped(), causeOf(sr))
		default:
			c.postpone(task, sr.GetStopped())
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.mu.upstream) > 0 { // jobs wait to hear how far pipes have come; all else in a report can wait for the next Tick
		c.mu.current = time.Time{}
	}
	return nil
}

// maxRemarks bounds the records and the suspicions that are kept of a source's report.
const maxRemarks = 16

// boundSight returns a report's sight within bounds.
func boundSight(s *regionv1.Sight) *regionv1.Sight {
	if len(s.GetSuspicions()) > maxRemarks {
		s.Suspicions = s.Suspicions[:maxRemarks]
	}
	for _, x := range s.GetSuspicions() {
		x.What, x.Hint = shorten(x.GetWhat()), shorten(x.GetHint())
	}
	return s
}

// leftOut returns a report's records that were left out, within bounds and with their source.
func leftOut(s crdt.Source, list []*watershedv1.LeftOut) []*watershedv1.LeftOut {
	list = list[:min(len(list), maxRemarks)]
	for _, l := range list {
		l.Source, l.Outcome, l.Reason = s.String(), shorten(l.GetOutcome()), shorten(l.GetReason())
	}
	return list
}

// shorten cuts a worker's text to maxReason bytes.
func shorten(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxReason)], "") }

// postpone gives up a source of a lost region for a while. The copy here can't be used, though the source itself may be fine.
func (c *Coordinator) postpone(t Task, reason string) {
	c.warnings.warn(t.Generation, "a lost region's source can't be continued here", "source", t.Source, "reason", reason)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.takeover.postpone(time.Now(), t)
	c.mu.current = time.Time{}
}

// take records a report about a source. It returns false if the source is not known.
func (c *Coordinator) take(t Task, s SourceStatus) bool {
	if s.Copied {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.mu.assigned[t] != s.Worker {
			return false
		}
		c.mu.reported[t] = s
		return true
	}
	if !isDecided(c.catalog().Decided(t.Generation), t.Source) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.mu.assigned[t]; !ok && !c.mu.settled {
		c.mu.assigned[t] = s.Worker
	}
	if c.mu.assigned[t] == s.Worker {
		c.mu.reported[t] = s
		c.mu.past.add(t.Source, s)
	}
	return true
}

// assignLoop updates the assignment whenever the catalog or the workers change.
func (c *Coordinator) assignLoop(ctx context.Context) {
	for more := true; more; more = clock.Sleep(ctx, clock.Next(min(c.o.Grace/4, 100*time.Millisecond))) {
		c.assign()
	}
}

// assign makes a new assignment while this node leads. After that everything is forgotten, and workers would be told that
// there is nothing to do. A new coordinator waits for all workers to appear, but not longer than Grace.
func (c *Coordinator) assign() {
	reg := c.catalog()
	dead, nodes := map[string]bool{}, c.o.Nodes()
	for _, node := range nodes {
		dead[node] = c.o.Dead(node)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.lead.Err() != nil {
		return
	}
	grace := c.o.Grace + c.o.Slack.Get()
	if !c.mu.settled && time.Since(c.mu.began) < grace && slices.ContainsFunc(nodes, func(node string) bool {
		return c.mu.members[node] == nil && !dead[node]
	}) {
		return
	}
	c.mu.settled = true
	for name, w := range c.mu.members {
		// If only a node's probes are lost, it still has a session, in which its worker reports.
		silent := !w.gone.IsZero() || time.Since(w.heard) >= c.o.Grace
		gone := dead[name] || !slices.Contains(nodes, name) // a node that was removed from the region does not come back
		if gone && silent || !w.gone.IsZero() && time.Since(w.gone) >= grace {
			delete(c.mu.members, name)
			c.mu.current = time.Time{}
			w.session.wake() // if the session still lasts it ends, and the worker begins another
		}
	}
	away := c.o.Shards.State(0).Unreachable
	if !slices.Equal(away, c.mu.away) {
		c.mu.catalog = nil // the same one may give other stops now
	}
	if reg != c.mu.catalog || !time.Now().Before(c.mu.current) {
		c.mu.current, c.mu.away = time.Now().Add(c.o.Tick), away
		c.reassignLocked(reg)
	}
}

// reassignLocked spreads all tasks over the workers, and wakes their sessions if that changes anything.
func (c *Coordinator) reassignLocked(reg *catalog.Catalog) {
	state := c.o.Shards.State(0)
	unfinished, regions := Unfinished(state), state.Members(&shard.Config{Regions: c.o.Members})
	lost := takeoverCandidates(state, unfinished, c.o.Unreadable)
	unfinished = append(unfinished, addBorrowedTasks(state, lost)...)
	before := maps.Clone(c.mu.takeover.taken)
	continued := c.mu.takeover.tasks(time.Now(), regions, state.Unreachable, lost, unfinished...)
	for _, t := range continued {
		if !before[t] {
			c.o.Logger.Info("another region's source is continued from its copy here", "source", t.Source, "generation", t.Generation)
		}
	}
	tasks := append(tasksOf(state), continued...)
	tasks = unpaused(reg, tasks, c.mu.finishing...)
	tasks = slices.DeleteFunc(tasks, func(t Task) bool { return awaitsCutover(reg, t) })
	tasks = slices.DeleteFunc(tasks, func(t Task) bool { return t.Source.Region != c.o.Region && awaitsOrigin(reg, t) })
	if stage, _ := reg.Region(c.o.Region); stage > catalog.Member || state.Removed() {
		tasks = nil // this region takes no new records
	}
	workers := c.readersLocked()
	free, paired := pairSideWriters(state, reg, tasks)
	next := Assign(free, workers, c.mu.assigned, c.candidatesLocked(state, tasks, workers))
	for t, other := range paired {
		if worker, ok := next[other]; ok {
			next[t] = worker
		}
	}
	for t, s := range c.mu.reported {
		_, away := lost[t]
		if next[t] != s.Worker && !(away && next[t] == "" && s.Stopped != "") { // until its region is back, keep the reason why a copy can't be used
			delete(c.mu.reported, t)
		}
	}
	fed := upstreams(pipesOf(state), tasks, c.mu.reported)
	same, rates := reg == c.mu.catalog && state.Format == c.mu.format && maps.Equal(next, c.mu.assigned), c.mu.shares
	if !same || time.Since(c.mu.shared) >= shareEvery {
		rates, c.mu.shared = shares(reg, next, c.mu.reported), time.Now()
	}
	if same && maps.EqualFunc(fed, c.mu.upstream, slices.Equal) && maps.Equal(rates, c.mu.shares) {
		return
	}
	c.mu.catalog, c.mu.assigned, c.mu.upstream, c.mu.shares = reg, next, fed, rates
	c.mu.format = state.Format
	c.mu.revision++
	for _, w := range c.mu.members {
		w.session.wake()
	}
}

// readersLocked lists the workers that get sources: those that are not isolated from Kafka, or all if there is no such one.
func (c *Coordinator) readersLocked() []string {
	all := slices.Collect(maps.Keys(c.mu.members))
	if connected := slices.DeleteFunc(slices.Clone(all), c.o.Isolated); len(connected) > 0 {
		return connected
	}
	return all
}

// tasksOf lists the own sources of all live jobs, without those that are stopped for good. It includes sources whose log did
// not fit: their workers check regularly whether it fits again, until a seal of the log is proposed.
func tasksOf(state *shard.State) []Task {
	var out []Task
	reg := state.Catalog()
	for _, e := range reg.Jobs() {
		if !assignable(state, e) {
			continue
		}
		for _, sp := range liveSources(reg, e.Generation) {
			t := Task{e.Generation, sp.Source}
			if why, mends := stopped(reg, t); why == "" || mends && !state.Seals().Frozen(catalog.LogOf(t.Source)) {
				out = append(out, t)
			}
		}
	}
	return out
}

// assignment returns a worker's whole assignment, or nil before there is one. It returns false if the session was replaced.
func (c *Coordinator) assignment(name string, s *session) (*regionv1.Assignment, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.mu.members[name]; c.mu.lead.Err() == nil && (w == nil || w.session != s) {
		return nil, false
	}
	if c.mu.catalog == nil {
		return nil, true
	}
	out := &regionv1.Assignment{Revision: c.mu.revision, LeaseMs: c.o.Lease.Milliseconds()}
	state := c.o.Shards.State(0)
	read, copied := emptyRanges(state), c.copiedLocked(name)
	for _, e := range c.mu.catalog.Jobs() {
		part := &regionv1.JobAssignment{Generation: e.Generation[:], File: e.File, Suffix: e.Tag.Suffix(), Format: state.Format}
		part.Name = c.mu.catalog.LineageOf(e).NameOf(e.Generation)
		if start := c.mu.catalog.Generation(e.Generation).Start; start != crdt.MinTime {
			part.StartMs = &start
		}
		if ancestors := c.mu.catalog.Ancestors(e.Generation); ancestors != nil {
			part.Ancestors = catalog.AppendAncestors(nil, ancestors)
		}
		part.NamesGeneration, part.Muted = sharing.In(state, c.mu.catalog.LineageOf(e)).Sides(e.Generation)
		part.Original = originalOf(c.mu.catalog, e.Generation, c.o.Shards.Shards())
		for _, p := range e.Pinned {
			part.Pinned = append(part.Pinned, &regionv1.PinnedVersion{Name: p.Name, Version: uint32(p.Version)})
		}
		for _, sp := range c.mu.catalog.Decided(e.Generation) {
			if c.mu.assigned[Task{e.Generation, sp.Source}] == name {
				s := &regionv1.AssignedSource{
					Source: crdt.AppendSource(nil, sp.Source), First: crdt.AppendPoint(nil, sp.Point), TopicId: sp.TopicID,
					Passed: c.mu.catalog.Passed(e.Generation, sp.Source), Rate: c.mu.shares[Task{e.Generation, sp.Source}],
					Stop:      stopOf(state, c.mu.catalog, Task{e.Generation, sp.Source}),
					SidesFrom: sidesFrom(state, c.mu.catalog, Task{e.Generation, sp.Source}), SkipsBelow: c.mu.catalog.SkipsBelow(e.Generation, sp.Source),
				}
				if i, ok := slices.BinarySearchFunc(read, catalog.LogOf(sp.Source), compareEmptyRange); ok {
					s.ReadFrom, s.ReadTo = read[i].from, read[i].to
				}
				if r, ok := c.mu.past.forStopped(sp.Source, c.mu.reported[Task{e.Generation, sp.Source}]); ok {
					s.ReadFrom, s.ReadTo = r.from, r.to
				}
				s.Upstream = lists.Map(c.mu.upstream[Task{e.Generation, sp.Source}], upstream.proto)
				part.Sources = append(part.Sources, s)
			}
		}
		for _, t := range slices.SortedFunc(slices.Values(copied[e.Generation]), CompareTasks) {
			part.Sources = append(part.Sources, &regionv1.AssignedSource{
				Source: crdt.AppendSource(nil, t.Source), First: crdt.AppendPoint(nil, crdt.Point{}),
				Passed: c.mu.catalog.Passed(e.Generation, t.Source), Rate: c.mu.shares[t], Stop: stopOf(state, c.mu.catalog, t),
				SidesFrom: sidesFrom(state, c.mu.catalog, t), SkipsBelow: c.mu.catalog.SkipsBelow(e.Generation, t.Source),
			})
		}
		if len(part.Sources) > 0 {
			out.Jobs = append(out.Jobs, part)
		}
	}
	return out, true
}

// copiedLocked returns a worker's sources of other regions, by generation.
func (c *Coordinator) copiedLocked(name string) map[crdt.GenerationID][]Task {
	out := map[crdt.GenerationID][]Task{}
	for t, w := range c.mu.assigned {
		if w == name && t.Source.Region != c.o.Region {
			out[t.Generation] = append(out[t.Generation], t)
		}
	}
	return out
}

// Status returns the last report about a source on the leader of shard 0, and the zero SourceStatus elsewhere.
func (c *Coordinator) Status(t Task) SourceStatus {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, ok := c.mu.reported[t]
	if !ok {
		w := c.mu.assigned[t]
		return SourceStatus{Worker: w, LogEnd: -1, Copied: w != "" && t.Source.Region != c.o.Region}
	}
	return s
}

// Leading reports whether this node coordinates the region.
func (c *Coordinator) Leading() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.lead.Err() == nil
}
