package coordinator

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/overload"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Shards gives access to the region's shards. router.Router implements it.
type Shards interface {
	Shards() int
	// State returns this node's state of a shard, which may lag behind the leader's, or nil if the node has no copy of the
	// shard.
	State(id keyspace.ShardID) *shard.State
	// Propose makes a shard apply a command, whichever node leads it.
	Propose(ctx context.Context, id keyspace.ShardID, c shard.Command) (shard.Result, error)
}

// Options configures a Coordinator. Zero durations get the defaults that their comments name.
type Options struct {
	Deployment string
	Region     crdt.RegionID
	Members    []crdt.RegionID // founders of the deployment, and Region; sorted
	Witnesses  []crdt.RegionID // including the removed ones
	Nodes      func() []string // ids of the region's nodes; each is a worker
	Shards     Shards
	Logs       Logs
	Logger     hclog.Logger // default: none
	// Changed returns a channel that closes with the next command of shard 0; see replica.Replica.Changed.
	Changed func() <-chan struct{}
	// NotLeader returns the status that redirects a worker to shard 0's leader.
	NotLeader func() error
	// Captures has the tables that jobs read from databases. It may be nil.
	Captures Captures
	// CheckTable returns why a job must not read a topic, if that is of a table which SQL writes, and whether that is new. It may be nil.
	CheckTable func(ctx context.Context, topic string) (isNew bool, _ error)
	// Clusters knows whether other regions read this region's Kafka cluster. It may be nil.
	Clusters Clusters
	// Elsewhere asks the other regions about topics, and leaves out regions that don't tell. Default: none does.
	Elsewhere func(ctx context.Context, topics []string) []RegionTopics
	// Reported lists the sources that other regions have of a generation, once that is known. Default: none.
	Reported func(crdt.GenerationID) (sources []crdt.Source, ok bool)
	// Holders lists the other regions that have any of some sources of a generation, once that is known. Default: none.
	Holders func(crdt.GenerationID, []crdt.Source) (regions []crdt.RegionID, ok bool)
	// FirstPointsIn asks Holders where this region's sources of a generation began.
	FirstPointsIn func(context.Context, []crdt.RegionID, crdt.GenerationID) (crdt.Frontier, error)
	// Archived says that the region has an archive of its topics.
	Archived bool
	// Dead reports whether a node can't be heard any more. The sources of its worker then move as soon as its session ends,
	// without Grace. If the session lasts but stays silent, they move after Grace. Default: no node is dead.
	Dead func(node string) bool
	// Isolated reports whether a node can't reach Kafka while others can. Its worker then gets no sources. Default: no node is.
	Isolated func(node string) bool
	// Unreadable reports whether the log of another region's source does not answer there. Default: all do.
	Unreadable func(crdt.Source) bool
	// Resident reports whether a topic must stay in the region. Default: none must.
	Resident func(topic string) bool
	// WithinBulk reports whether a generation must read on although it is paused; see consistency.IsWithinBulk. It may be nil.
	WithinBulk func(ctx context.Context, first *shard.State, g *shard.Generation) (bool, error)

	Tick  time.Duration // how often to check what the shards lack (default 1 s)
	Look  time.Duration // how often to look at the log's topics (default 5 s)
	Grace time.Duration // how long a worker without a session keeps its sources (default 1 s)
	// Slack, if set, is added to Grace for a node that is not dead.
	Slack *overload.Slack
	// TakeoverAfter is how long a region must be unreachable before its sources are worked here (default 30 s).
	TakeoverAfter time.Duration
	Lease         time.Duration // how long a worker continues without hearing from the coordinator (default 10 s)
}

// proposeWithin bounds one proposal, so that a shard without a majority does not hold up the others.
const proposeWithin = 3 * time.Second

// Coordinator is a region's coordinator. It is active only on the leader of shard 0. It is safe for concurrent use.
type Coordinator struct {
	o        Options
	topics   topics
	tails    tails
	warnings warningLog
	ticker   ticker
	remote   remoteSet  // used by Run only
	told     []told     // by shard, for those without a copy here; used by Run only
	level    []upToDate // by shard; used by Run only
	wrote    time.Time  // when EmptyRangesNote was written; used by Run only
	// decidedMore says that the last round has given a running generation further sources. It is used by Run only.
	decidedMore bool

	mu struct {
		sync.Mutex
		lead     context.Context // ends when this node stops leading shard 0
		began    time.Time       // when this node began to lead
		settled  bool            // workers had their time to report what they work
		members  map[string]*worker
		assigned map[Task]string
		revision uint64
		catalog  *catalog.Catalog // the catalog that the assignment is based on
		format   uint32           // that was in force then
		away     []crdt.RegionID  // the unreachable regions that it is based on
		current  time.Time        // until when the assignment needs no look, unless one of those changes; zero once workers have changed
		reported map[Task]SourceStatus
		past     pastRanges
		upstream map[Task][]upstream // as the assignment tells it
		takeover *takeover
		shares   map[Task]float64 // of the rates of limited generations
		shared   time.Time        // when they were divided

		finishing []crdt.GenerationID // paused, but within a bulk
	}
}

// upToDate names a state of a shard that lacked nothing of a catalog.
type upToDate struct {
	catalog *catalog.Catalog
	index   uint64
	chain   crdt.Hash
}

// New returns a Coordinator that does nothing until Run or Work is called.
func New(o Options) *Coordinator {
	o.Tick, o.Look, o.Grace = cmp.Or(o.Tick, time.Second), cmp.Or(o.Look, 5*time.Second), cmp.Or(o.Grace, time.Second)
	o.Lease, o.TakeoverAfter = cmp.Or(o.Lease, 10*time.Second), cmp.Or(o.TakeoverAfter, 30*time.Second)
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	if o.Elsewhere == nil {
		o.Elsewhere = func(context.Context, []string) []RegionTopics { return nil }
	}
	if o.Reported == nil {
		o.Reported = func(crdt.GenerationID) ([]crdt.Source, bool) { return nil, true }
	}
	if o.Holders == nil {
		o.Holders = func(crdt.GenerationID, []crdt.Source) ([]crdt.RegionID, bool) { return nil, true }
	}
	if o.Unreadable == nil {
		o.Unreadable = func(crdt.Source) bool { return false }
	}
	if o.Dead == nil {
		o.Dead = func(string) bool { return false }
	}
	if o.Isolated == nil {
		o.Isolated = func(string) bool { return false }
	}
	c := &Coordinator{o: o}
	c.warnings.logger = o.Logger
	c.mu.lead = notLeading
	c.forgetLocked()
	return c
}

// notLeading is a context that has ended: this node does not lead.
var notLeading = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

func (c *Coordinator) forgetLocked() {
	c.mu.settled, c.mu.members, c.mu.assigned = false, map[string]*worker{}, map[Task]string{}
	c.mu.catalog, c.mu.reported, c.mu.past = nil, map[Task]SourceStatus{}, pastRanges{}
	c.mu.takeover, c.mu.finishing = newTakeover(c.o.Region, c.o.TakeoverAfter), nil
}

// Run coordinates the region until ctx ends. It is a task of shard 0's leader.
func (c *Coordinator) Run(ctx context.Context) {
	c.mu.Lock()
	c.forgetLocked()
	c.mu.lead, c.mu.began = ctx, time.Now()
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.mu.lead = notLeading
		for _, w := range c.mu.members {
			w.session.wake() // the session notices that this node no longer leads
		}
		c.forgetLocked()
	}()
	c.warnings.clear()
	c.topics.clear()
	c.remote = remoteSet{}
	c.told = make([]told, c.o.Shards.Shards())
	c.level = make([]upToDate, c.o.Shards.Shards())

	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { c.assignLoop(ctx) })
	tasks.Go(func() { c.tickLoop(ctx) })
	tasks.Go(func() { c.watchMirrorMaker(ctx) })
	for {
		changed, reg := c.o.Changed(), c.catalog()
		c.reconcile(ctx)
		c.noteFinishing(ctx)
		tick := clock.At(c.o.Tick)
		for waiting := true; waiting; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				waiting = false
			case <-changed:
				changed = c.o.Changed()
				waiting = c.catalog() == reg
			}
		}
	}
}

func (c *Coordinator) catalog() *catalog.Catalog { return c.o.Shards.State(0).Catalog() }

// reconcile brings the shards up to date with the catalog, and the sources up to date with the log.
func (c *Coordinator) reconcile(ctx context.Context) {
	reg := c.catalog()
	c.updateShards(ctx, reg)
	c.decide(ctx, reg)
	c.storeEmptyRanges(ctx, reg)
	if now := c.catalog(); now != reg {
		c.updateShards(ctx, now)
	}
}

// updateShards sends every shard the commands that it lacks, to all shards at once.
func (c *Coordinator) updateShards(ctx context.Context, reg *catalog.Catalog) {
	var shards sync.WaitGroup
	defer shards.Wait()
	for i := range c.o.Shards.Shards() {
		id := keyspace.ShardID(i)
		state := c.o.Shards.State(id)
		if state == nil {
			if c.told[id].catalog != reg {
				shards.Go(func() { c.tell(ctx, id, reg) })
			}
			continue
		}
		c.told[id] = told{}
		if todo := c.todo(id, state, reg); len(todo) > 0 {
			shards.Go(func() {
				for _, command := range todo {
					if !c.propose(ctx, id, command) {
						return
					}
				}
			})
		}
	}
}

// todo lists the commands that a shard with a copy here lacks.
func (c *Coordinator) todo(id keyspace.ShardID, state *shard.State, reg *catalog.Catalog) []shard.Command {
	at := upToDate{reg, state.Index, state.Chain}
	if c.level[id] == at {
		return nil
	}
	list := Lacking(reg, state, c.o.Region)
	if len(list) == 0 {
		c.level[id] = at
	}
	return list
}

// propose reports whether a command took effect.
func (c *Coordinator) propose(ctx context.Context, id keyspace.ShardID, command shard.Command) bool {
	ctx, cancel := context.WithTimeout(ctx, proposeWithin)
	defer cancel()
	result, err := c.o.Shards.Propose(ctx, id, command)
	switch {
	case err != nil && ctx.Err() == context.Canceled:
		return false
	case err != nil:
		c.warnings.warn(crdt.GenerationID{}, "a shard did not accept the registry's changes; retrying",
			"shard", id, "error", err)
		return false
	case result.Code.Accepted():
		return true
	case result.Code == shard.Unknown: // the generation was dropped in the meantime, or the next look tells the shard again
		return false
	}
	c.warnings.warn(crdt.GenerationID{}, "a shard refuses the registry's changes", "shard", id, "outcome", result.Code,
		"reason", result.Reason)
	return false
}

// Lacking lists the commands that bring a shard up to date with the catalog: generations to add, update and drop, the
// region's own sources that were decided, and which tables are live. It drops only generations that the catalog knows as
// gone, so an older copy of the catalog does no harm. It is a pure function.
func Lacking(reg *catalog.Catalog, state *shard.State, self crdt.RegionID) []shard.Command {
	untold := state.Untold(reg)
	var todo []shard.Command
	for _, g := range state.Stored() {
		if reg.Gone(g.ID, g.Name) {
			todo = append(todo, &shard.DropGeneration{ID: g.ID})
		}
	}
	todo = append(todo, lineagesOf(untold)...)
	for _, e := range jobsOn(reg, state.Shard) {
		g := state.Generation(e.Generation)
		decided := reg.Decided(e.Generation)
		switch {
		case g == nil:
			todo = append(todo, addGeneration(e))
		case outdated(g, e):
			todo = append(todo, updateGeneration(e))
		}
		todo = append(todo, addBorrowed(reg, e, g, self)...)
		if reg.HasDecided(e.Generation) && lacksSources(g, decided, self) {
			todo = append(todo, addSources(e.Generation, self, decided))
		}
	}
	return append(todo, slices.DeleteFunc(untold, tellsLineages)...)
}

// jobsOn lists the live generations that a shard is told of.
func jobsOn(reg *catalog.Catalog, id keyspace.ShardID) []catalog.Entry {
	return slices.DeleteFunc(reg.Jobs(), func(e catalog.Entry) bool { return !e.TrackedBy(id) })
}

// lineagesOf returns the command among tells that goes after drops and before all else. A generation must know its start and its
// segments when it begins, and one that outlived its Lineage would send all its windows.
func lineagesOf(tells []shard.Command) []shard.Command {
	if c, ok := lists.Find(tells, tellsLineages); ok {
		return []shard.Command{c}
	}
	return nil
}

func tellsLineages(c shard.Command) bool {
	_, ok := c.(*catalog.TellLineages)
	return ok
}

// Everything lists the commands that bring a shard up to date with the catalog, whatever it knows already. It is a pure
// function.
func Everything(reg *catalog.Catalog, id keyspace.ShardID, self crdt.RegionID) []shard.Command {
	tells := shard.TellAll(reg)
	if at := reg.ChangedAt(catalog.JobSet); !reg.Copied() && lineagesOf(tells) == nil && at != (crdt.GenerationID{}) {
		tells = append(tells, &catalog.TellLineages{At: at}) // it may bring back a generation, which takes no command until then
	}
	var todo []shard.Command
	for _, e := range reg.After(0) {
		if e.Op == catalog.JobAdded && e.TrackedBy(id) && reg.Gone(e.Generation, e.Name) {
			todo = append(todo, &shard.DropGeneration{ID: e.Generation})
		}
	}
	todo = append(todo, lineagesOf(tells)...)
	for _, e := range jobsOn(reg, id) {
		todo = append(todo, addGeneration(e), updateGeneration(e))
		todo = append(todo, addBorrowed(reg, e, nil, self)...)
		if reg.HasDecided(e.Generation) {
			todo = append(todo, addSources(e.Generation, self, reg.Decided(e.Generation)))
		}
	}
	return append(todo, slices.DeleteFunc(tells, tellsLineages)...)
}

func lacksSources(g *shard.Generation, decided []catalog.Decided, self crdt.RegionID) bool {
	if g == nil || !g.Declared(self) {
		return true
	}
	own := g.Cursor()
	for i := range decided {
		if st := own.Find(decided[i].Source); st == nil || st.First == nil {
			return true
		}
	}
	return false
}

// Settled returns the catalog's position if the states of all the region's shards are up to date with it, and 0 otherwise. A
// region tells this to others that wait for its jobs. Shards without a state are skipped.
func Settled(reg *catalog.Catalog, states []*shard.State) uint64 {
	behind := func(state *shard.State) bool {
		return state != nil && (len(state.Untold(reg)) > 0 ||
			slices.ContainsFunc(state.Stored(), func(g *shard.Generation) bool { return reg.Gone(g.ID, g.Name) }) ||
			slices.ContainsFunc(jobsOn(reg, state.Shard), func(live catalog.Entry) bool {
				g := state.Generation(live.Generation)
				return g == nil || outdated(g, live)
			}))
	}
	if slices.ContainsFunc(states, behind) {
		return 0
	}
	return reg.Position()
}

func addGeneration(e catalog.Entry) shard.Command {
	return &shard.AddGeneration{ID: e.Generation, Name: e.Name, File: e.File, Meaning: e.Meaning, Pinned: e.Pinned, Secret: e.Secret}
}

// outdated reports whether a shard's generation needs updateGeneration.
func outdated(g *shard.Generation, e catalog.Entry) bool {
	return !slices.Equal(g.Plan.File, e.File) || catalog.HasFixedEpoch(g.Pinned) != catalog.HasFixedEpoch(e.Pinned) ||
		catalog.HasEdition(g.Pinned) != catalog.HasEdition(e.Pinned)
}

func updateGeneration(e catalog.Entry) shard.Command {
	c := &shard.UpdateGeneration{ID: e.Generation, File: e.File, Meaning: e.Meaning, FixedEpoch: catalog.HasFixedEpoch(e.Pinned)}
	c.Edition = catalog.HasEdition(e.Pinned)
	return c
}

func addSources(id crdt.GenerationID, origin crdt.RegionID, decided []catalog.Decided) shard.Command {
	return &shard.AddSources{Generation: id, Origin: origin, Sources: lists.Map(decided, func(d catalog.Decided) crdt.SourcePoint { return d.SourcePoint })}
}
