package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/singleflight"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// Options says what a Replica runs on.
type Options struct {
	Shard shard.Config
	Dir   string      // of the shard's store; made when missing
	Host  *group.Host // the node's
	// Found is the first configuration of a new group, the same on all nodes. Without it, other nodes founded the group,
	// and its leader adds this node.
	Found []group.Seat
	// Await keeps an empty replica out of its group until it is admitted or its group is founded; see group.Host.Await.
	Await  bool
	Cache  *keyspace.Cache       // shared by the stores of the node; nil for one of its own
	Merges *keyspace.MergeBudget // shared likewise; nil if cold files are not merged
	Tables *keyspace.TableBudget // shared likewise; nil if TableBytes is fixed
	// TableBytes is the size of the store's in-memory table; 0 for the default.
	TableBytes int64
	EraseAfter time.Duration // see keyspace.Options
	// ReadMemory, if set, bounds what the reads of all the node's replicas hold.
	ReadMemory budget.Memory
	// TotalsMemory, if set, bounds the totals and filters that they keep between reads.
	TotalsMemory budget.Memory
	// ViewMemory, if set, bounds what the views of their outlets keep alive.
	ViewMemory budget.Memory
	// BufferMemory, if set, is charged for the dirty rows of their outboxes.
	BufferMemory budget.Memory
	// Gate, if set, may delay the Advances of this region's workers.
	Gate *backpressure.Gate
	// Meter, if set, gets the time that commands take to apply.
	Meter *meter.Meter
	// Room, if set, is called before a command that grows the state is proposed. The proposer gets its error.
	Room func() error
	// Numbers, if set, returns the actor that numbers this region's writes to tables that all regions write. The proposer
	// gets its error.
	Numbers func() (table.Actor, error)
	// Timely, if set, is called before a command is proposed. It fails if the command would advance time too early, and the
	// proposer gets the error.
	Timely func(c shard.Command) error
	// CheckJob, if set, is asked about every job that the replica has or gets. Its error is Fatal.
	CheckJob func(inForce uint32, j shard.StoredJob) error
	// Observe, if set, gets the result of each command proposed here and how long its proposer waited (0 if it did not
	// wait).
	Observe func(c shard.Command, r shard.Result, took time.Duration)
	// Fatal is called with errors that the process can't survive, and must end it. If it returns, as in tests, the replica
	// applies nothing more. Damage affects only this replica and is not passed to Fatal.
	Fatal  func(error)
	Logger hclog.Logger // default: none
}

// Replica is one shard on this node. Its methods are safe for concurrent use.
type Replica struct {
	o        Options
	id       keyspace.ShardID
	logger   hclog.Logger
	instance atomic.Pointer[instance]
	damage   atomic.Pointer[Damage] // nil while the replica is whole
	damages  atomic.Uint64          // ever found
	renewing sync.Mutex             // held while one instance ends or the next begins
	log      *group.LogStore        // the node's
	watchers watchers
	outcomes codeCounts
	waits    blockReasons
	hasRoom  func() error                  // nil: always
	syncer   atomic.Pointer[CatalogSyncer] // see SetCatalogSyncer
	shared   singleflight.Group            // see proposeShared

	deferrals deferrals

	quit    chan struct{}
	closing sync.Once
	err     error // of closing
	tasks   sync.WaitGroup

	mu struct {
		sync.Mutex
		leadership *leadership  // of this node, nil while another one leads
		changed    clock.Signal // when leadership changes
	}
}

// leadership is one uninterrupted period of leadership.
type leadership struct {
	ctx    context.Context
	cancel context.CancelFunc
}

// Open opens the shard's store and joins its group. If the store is damaged, or was when it was last open, Open still
// succeeds, but the replica is out: see Damage.
func Open(o Options) (*Replica, error) {
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	r := &Replica{o: o, id: o.Shard.Shard, hasRoom: o.Room, logger: o.Logger.With("shard", o.Shard.Shard), quit: make(chan struct{})}
	r.log = o.Host.Log()
	if err := o.Host.ResumeRebuild(uint32(r.id), r.drop); err != nil {
		return nil, fmt.Errorf("open shard %d: %w", r.id, err)
	}
	found, err := readDamage(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("open shard %d: %w", r.id, err)
	}
	if found == nil {
		err := r.start()
		if err == nil {
			return r, nil
		}
		if !isDamage(err) {
			return nil, err
		}
		found = newDamage(o.Dir, err)
		if err := writeDamage(o.Dir, found); err != nil {
			r.logger.Warn("could not record that the replica is damaged", "error", err)
		}
	}
	r.logDamage(found)
	return r, r.startQuarantined()
}

// Close stops the tasks, transfers leadership, leaves the group and closes the store. Close all snapshots first. It may be
// called twice.
func (r *Replica) Close() error {
	r.closing.Do(func() {
		close(r.quit)
		r.renewing.Lock()
		defer r.renewing.Unlock()
		l := r.instance.Load()
		err := l.stop()
		r.lead(group.Leadership{})
		r.tasks.Wait()
		if closed := l.machine.Close(); r.damage.Load() == nil {
			r.err = errors.Join(err, closed)
		}
	})
	return r.err
}

// Closed returns a channel that is closed when Close begins.
func (r *Replica) Closed() <-chan struct{} { return r.quit }

// Membership returns the last configuration of the group that this node knows to be committed; see group.Group.
func (r *Replica) Membership() (group.Membership, error) {
	g := r.instance.Load().group
	if g == nil {
		return group.Membership{}, group.ErrStopped
	}
	return g.Membership()
}

// Votes reports whether a node has a vote in the group, by the last configuration that this one knows to be committed.
func (r *Replica) Votes(node string) bool {
	now, err := r.Membership()
	seat, ok := now.Seat(node)
	return err == nil && ok && seat.Voter
}

// Alter makes one change to the members of the group that this node leads; see group.Group.
func (r *Replica) Alter(ctx context.Context, what group.Alter, node, address string, index uint64) error {
	g := r.instance.Load().group
	if g == nil {
		return group.ErrStopped
	}
	return g.Alter(ctx, what, node, address, index)
}

// AwaitsAdmission reports whether the replica holds nothing and takes part in nothing yet; see group.Host.Await.
func (r *Replica) AwaitsAdmission() bool {
	g := r.instance.Load().group
	return g != nil && g.AwaitsAdmission()
}

// Admit lets a replica that awaits admission join its group. The caller must know that this node has no vote in it.
func (r *Replica) Admit() error {
	if g := r.instance.Load().group; g != nil {
		return g.Admit()
	}
	return group.ErrStopped
}

// Begin founds the group of a replica that awaits admission; see group.Group.
func (r *Replica) Begin(first []group.Seat) error {
	if g := r.instance.Load().group; g != nil {
		return g.Begin(first)
	}
	return group.ErrStopped
}

// TransferLeadership hands leadership to another voter; see group.Group.
func (r *Replica) TransferLeadership(ctx context.Context, node string) error {
	g := r.instance.Load().group
	if g == nil {
		return group.ErrStopped
	}
	return g.HandTo(ctx, node)
}

// Shard returns the shard's number.
func (r *Replica) Shard() keyspace.ShardID { return r.id }

// Config returns the shard's configuration, which must not be changed.
func (r *Replica) Config() *shard.Config { return r.instance.Load().machine.Config() }

// Propose replicates and applies a command, and returns its result. It fails with *group.NotLeaderError if this node does
// not lead, with shard.ErrInvalid if the command's content doesn't fit the shard, and as group.Propose describes. Any
// command may be proposed again after group.ErrIndefinite.
func (r *Replica) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	raw, err := r.encode(c)
	if err != nil {
		return shard.Result{}, err
	}
	return r.propose(ctx, c, raw)
}

func (r *Replica) encode(c shard.Command) ([]byte, error) {
	raw := shard.Encode(c)
	if _, often := c.(*shard.Advance); !often { // those are checked as a whole by Validate
		if _, err := shard.Decode(raw); err != nil { // once in the log, it would stop every replica
			return nil, fmt.Errorf("shard %d: %w: %w", r.id, shard.ErrInvalid, err)
		}
	}
	return raw, nil
}

// ProposeEncoded is Propose for a command encoded by shard.Encode. The caller must not change the bytes afterwards. Other
// bytes fail with shard.ErrCommand.
func (r *Replica) ProposeEncoded(ctx context.Context, raw []byte) (shard.Result, error) {
	c, err := r.Decode(raw)
	if err != nil {
		return shard.Result{}, err
	}
	if shareable(c, raw) {
		return r.proposeShared(ctx, c, raw)
	}
	return r.propose(ctx, c, raw)
}

func (r *Replica) propose(ctx context.Context, c shard.Command, raw []byte) (shard.Result, error) {
	if err := r.checkHealthy(); err != nil {
		return shard.Result{}, err
	}
	if err := r.awaitGate(ctx, c); err != nil {
		return shard.Result{}, fmt.Errorf("shard %d: %w", r.id, err)
	}
	l := r.instance.Load()
	if err := r.validate(ctx, l.machine, c); err != nil {
		return shard.Result{}, err
	}
	raw, err := r.admit(c, raw)
	if err != nil {
		return shard.Result{}, fmt.Errorf("shard %d: %w", r.id, err)
	}
	if syncer := r.syncerOf(c); syncer != nil {
		began := time.Now()
		result, err := syncer.Enter(ctx, c)
		return r.result(c, shard.KindOf(raw), time.Since(began), result, err)
	}
	began := time.Now()
	var applied any
	if _, ok := c.(*shard.Advance); ok || clock.BurstOf(ctx) != nil { // workers flush at the same moments
		r.updateFollowersAfter(l.group, c)
		_, applied, err = l.group.ProposeBatched(ctx, raw, r.deferrals.behind(c, r.State())...)
	} else {
		_, applied, err = l.group.Propose(ctx, raw)
	}
	return r.result(c, shard.KindOf(raw), time.Since(began), applied, err)
}

// validate checks a command. Proposers take a refusal as final, so it must rest on the leader's current state: a replica that is behind
// may not know yet which format is in force.
func (r *Replica) validate(ctx context.Context, m *shard.Machine, c shard.Command) error {
	if err := m.Validate(c); err == nil {
		return err
	}
	if err := r.Linearizable(ctx); err != nil {
		return err
	}
	return m.Validate(c)
}

// State returns the replica's current state. A damaged replica returns its last state, which may be empty.
func (r *Replica) State() *shard.State { return r.instance.Load().machine.State() }

// Snapshot returns state and slots as this replica has them now. It must be closed. A damaged replica fails with ErrDamaged.
func (r *Replica) Snapshot() (*shard.Snapshot, error) {
	if err := r.checkHealthy(); err != nil {
		return nil, err
	}
	return r.instance.Load().machine.Snapshot()
}

// Checkpoint creates dir, on the file system of the shard's store, and writes the replica's state into it. It returns the
// checkpoint's index and hash chain. Raft's log and snapshots are not touched, and commands continue to be applied.
func (r *Replica) Checkpoint(dir string) (index uint64, chain []byte, err error) {
	if err := r.checkHealthy(); err != nil {
		return 0, nil, err
	}
	index, hash, err := r.instance.Load().machine.Copy(dir)
	if err != nil {
		return 0, nil, fmt.Errorf("create a checkpoint of shard %d: %w", r.id, err)
	}
	return index, hash[:], nil
}

// OpenSnapshot returns the newest snapshot of the replica's group; see group.Group.
func (r *Replica) OpenSnapshot() (head group.SnapshotHead, dir string, _ io.Closer, err error) {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.OpenSnapshot()
	}
	return head, "", nil, group.ErrStopped
}

// Changed returns a channel that is closed when the next command has been applied. To miss none: take the channel, look
// at the state, then wait.
func (r *Replica) Changed() <-chan struct{} { return r.instance.Load().machine.Changed() }

// Reconfigured is like Changed, but ignores Advances; see shard.Machine.Reconfigured.
func (r *Replica) Reconfigured() <-chan struct{} { return r.instance.Load().machine.Reconfigured() }

// Busy reports whether the state machine is in use; see shard.Machine.Busy.
func (r *Replica) Busy() bool { return r.instance.Load().machine.Busy() }

// Linearizable returns when State and Snapshot reflect every command that was acknowledged before the call, by any
// leader. It fails if this node does not lead; see group.Linearizable.
func (r *Replica) Linearizable(ctx context.Context) error {
	return r.linearizable(func(g *group.Group) (uint64, error) { return g.Linearizable(ctx) })
}

// LinearizableFor is Linearizable for a query, which only ctx bounds; see group.LinearizableFor.
func (r *Replica) LinearizableFor(ctx context.Context, w group.TermProof) error {
	return r.linearizable(func(g *group.Group) (uint64, error) { return g.LinearizableFor(ctx, w) })
}

func (r *Replica) linearizable(wait func(*group.Group) (uint64, error)) error {
	if err := r.checkHealthy(); err != nil {
		return err
	}
	if _, err := wait(r.instance.Load().group); err != nil {
		return fmt.Errorf("shard %d: %w", r.id, err)
	}
	return r.checkHealthy() // a damaged replica has not really applied them
}

// CheckLeadership begins a check that this node still leads at a term; see group.Group.CheckLeadership.
func (r *Replica) CheckLeadership(term uint64) (passed func(context.Context) bool) {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.CheckLeadership(term)
	}
	return func(context.Context) bool { return false }
}

// TermProof returns the term information that this replica attaches to a read that its node forwards.
func (r *Replica) TermProof() group.TermProof {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.TermProof()
	}
	return group.TermProof{}
}

// WaitApplied returns when this replica has applied the command at index or one above it.
func (r *Replica) WaitApplied(ctx context.Context, index uint64) error {
	if err := r.checkHealthy(); err != nil {
		return err
	}
	if err := r.instance.Load().group.WaitApplied(ctx, index); err != nil {
		return err
	}
	return r.checkHealthy()
}

// Applying reports whether this replica has yet to apply a command at or below a committed index; see group.Group.
func (r *Replica) Applying(commit uint64) bool {
	g := r.instance.Load().group
	return g != nil && r.damage.Load() == nil && g.Applying(commit)
}

// Unapplied calls each with the encoded commands in this node's log that it has not applied; see group.Group.
func (r *Replica) Unapplied(seen group.Seen, each func(index uint64, command []byte)) group.Seen {
	if g := r.instance.Load().group; g != nil {
		return g.Unapplied(seen, each)
	}
	return group.Seen{}
}

// LogBounds returns the first index that the log still holds and the last one that was applied here.
func (r *Replica) LogBounds() (first, applied uint64) {
	if g := r.instance.Load().group; g != nil {
		return g.LogBounds()
	}
	return 0, 0
}

// Status describes the replica's place in its group at this moment.
func (r *Replica) Status() group.Status {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.Status()
	}
	return group.Status{Shard: uint32(r.id), Role: "Damaged", Applied: r.State().Index, Staleness: math.MaxInt64}
}

// Fenced reports whether the replica gives no vote yet, since its log is still too short.
func (r *Replica) Fenced() bool {
	g := r.instance.Load().group
	return g != nil && g.Fenced()
}

// Indexes returns Status().Commit and Status().LastLog, without the cost of the rest.
func (r *Replica) Indexes() (commit, last uint64) {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.Indexes()
	}
	return 0, 0
}

// Term is Status().Term, without the cost of the rest.
func (r *Replica) Term() uint64 {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.Term()
	}
	return 0
}

// Leader returns the member that leads the shard as far as this node knows, or the zero Member.
func (r *Replica) Leader() group.Member {
	if g := r.instance.Load().group; g != nil && r.damage.Load() == nil {
		return g.Leader()
	}
	return group.Member{}
}

// IsLeader reports whether this node believes that it leads the shard. Only Propose and Linearizable verify it.
func (r *Replica) IsLeader() bool {
	g := r.instance.Load().group
	return g != nil && r.damage.Load() == nil && g.IsLeader()
}

// LeaderUptime returns for how long the shard has had leaders without a break; see group.Group.
func (r *Replica) LeaderUptime() time.Duration {
	if g := r.instance.Load().group; g != nil {
		return g.LeaderUptime()
	}
	return 0
}

// StepDown hands leadership to another node that is up, where this one leads.
func (r *Replica) StepDown() {
	if g := r.instance.Load().group; g != nil {
		g.StepDown()
	}
}

// Staleness returns how long ago this replica heard from its leader: 0 on the leader, and the maximum Duration if it never
// has.
func (r *Replica) Staleness() time.Duration { return r.Status().Staleness }

// Ready reports whether the shard has a leader and this replica has applied what the leader has committed.
func (r *Replica) Ready() bool {
	s := r.Status()
	return s.Leader.ID != "" && !s.Empty && s.Staleness != math.MaxInt64 && !s.CatchingUp && s.Applied+readySlack >= s.LeaderCommit
}

// readySlack is how far the applied index may lag the commit index of a replica that is up to date: Raft's own entries
// never reach the machine, and a few commands are always in progress.
const readySlack = 256
