package group

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Group is one shard's Raft group on this node. Its methods may be called by any goroutine.
type Group struct {
	host                  *Host
	shard                 uint32
	logger                *quietLogger
	log                   *store.ShardLog
	stable                *store.ShardStable
	snapshots             *snapshot.Store
	receiver              *snapshot.Receiver
	transport             *raftTransport
	catchUp               catchUp
	fsm                   *fsm
	applied               appliedIndex
	started               atomic.Bool   // Raft exists: others may use it
	hasData               atomic.Bool   // see isEmpty
	awaitsAdmission       atomic.Bool   // see Await
	electsItself          atomic.Bool   // see alignLeaseChecks
	outdatedCandidateTerm atomic.Uint64 // the last term at which a candidate asked here whose log ends before this member's
	raft                  *raft.Raft
	committedEnd          atomic.Pointer[logEnd] // see logEnd
	reads                 readRounds
	underWay              *limit.Limit // bytes of commands without an outcome
	backlog               Backlog
	held                  *budget.Account        // for both
	transferee            atomic.Pointer[Member] // to whom leadership was handed when the disk stalled; nil while it doesn't

	leaderships  *leaderships
	uptime       leaderUptime
	calls        *pendingCalls // of raft
	stopped      chan struct{} // closed when stopping begins
	ended        chan struct{} // closed when Raft has ended: it answers nothing more
	watched      chan struct{} // closed when leadership is no longer watched
	reloading    sync.Mutex    // held while Raft's configuration is read and replaced
	snapshotting sync.Mutex    // held while a snapshot is made here, and the log is compacted
	stop         sync.Once
	stopErr      error
	running      sync.WaitGroup

	mu struct {
		sync.Mutex
		barrier uint64 // the term whose barrier this node has applied as its leader
	}
}

// Start joins the shard's group with machine. Until the group has stopped, only the group writes to machine. A shard may be started
// once at a time. If the group has never run, Start founds it with all of Config.Members as its voters.
func (h *Host) Start(shard uint32, machine Machine) (*Group, error) {
	return h.Found(shard, machine, h.cfg.seats())
}

// Found is Start for a group with other first members. All members must be given the same ones.
func (h *Host) Found(shard uint32, machine Machine, first []Seat) (*Group, error) {
	return h.start(shard, machine, first, false)
}

// Join is Start for a group that others have founded. If it has never run here, it does nothing until its leader adds this node.
func (h *Host) Join(shard uint32, machine Machine) (*Group, error) {
	return h.start(shard, machine, nil, false)
}

func (h *Host) start(shard uint32, machine Machine, first []Seat, awaits bool) (*Group, error) {
	g, err := h.newGroup(shard, machine, first, awaits)
	if err != nil {
		store.MarkDamage(h.cfg.Dir, err)
		return nil, fmt.Errorf("start the Raft group of shard %d: %w", shard, err)
	}
	return g, nil
}

func (h *Host) newGroup(shard uint32, machine Machine, first []Seat, awaits bool) (*Group, error) {
	dir := h.groupDir(shard)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, folderError(dir, err)
	}
	if err := os.RemoveAll(filepath.Join(dir, checkpointFolder)); err != nil {
		return nil, fmt.Errorf("remove leftover checkpoints from the Raft group's directory: %w", err)
	}
	log, err := h.logs.Shard(shard)
	if err != nil {
		return nil, err
	}
	stable := h.stable.Shard(shard)
	snapshots, err := snapshot.Open(vfs.Default, dir)
	if err != nil {
		return nil, err
	}
	if m, ok := machine.(Verifiable); ok {
		snapshots.DeferSums(m.VerifyTable)
	}
	// Raft truncates the log up to a snapshot, so a snapshot's folder must survive whatever the log survives.
	for _, path := range [...]string{h.cfg.Dir, filepath.Dir(dir), dir, snapshots.Dir()} {
		if err := store.SyncDir(vfs.Default, path); err != nil {
			return nil, err
		}
	}
	g := &Group{
		host: h, shard: shard, log: log, stable: stable, snapshots: snapshots, leaderships: newLeaderships(),
		logger: newQuietLogger(h.cfg.Logger.Named("raft").With("shard", shard)),
		calls:  newPendingCalls(), stopped: make(chan struct{}), ended: make(chan struct{}), watched: make(chan struct{}),
	}
	g.underWay = limit.New("shard_proposal_bytes", "bytes", h.cfg.MaxUnderWay, busyWait)
	g.catchUp.g = g
	g.held = budget.Open(h.cfg.Memory)
	g.backlog.most, g.backlog.held = h.cfg.MaxBacklog, g.held
	g.fsm = &fsm{
		machine: machine, fs: vfs.Default, dir: dir, applied: &g.applied, backlog: &g.backlog, due: make(chan struct{}, 1),
		limitEntries: spread(h.cfg.SnapshotEntries, h.cfg.NodeID, shard), limitBytes: spread(h.cfg.SnapshotBytes, h.cfg.NodeID, shard),
		log: log, sizes: logSizes{keep: h.cfg.TrailingBytes}, retainable: logSizes{keep: h.cfg.TrailingBytes + h.cfg.RetainBytes},
	}
	if err := g.reconcile(); err != nil {
		return nil, err
	}
	if err := g.stable.CheckTerm(log); err != nil {
		return nil, err
	}
	if err := g.bootstrap(first); err != nil {
		return nil, err
	}
	if awaits {
		if err := g.awaitAdmissionIfEmpty(); err != nil {
			return nil, err
		}
	}
	if err := h.add(g); err != nil {
		return nil, err
	}
	if err := g.run(); err != nil {
		h.remove(g)
		return nil, err
	}
	h.publish(g)
	return g, nil
}

// reconcile makes machine, snapshot and log fit each other after a crash. Raft assumes that the state is at least that of the newest
// snapshot, and that the log continues from it.
func (g *Group) reconcile() error {
	newest, _, err := g.snapshots.Newest()
	if err != nil {
		return err
	}
	f := g.fsm
	if f.machine.AppliedIndex() < newest.StateIndex { // it crashed between receiving and restoring
		_, archive, err := g.snapshots.Open(newest.Raft.ID)
		if err != nil {
			return err
		}
		if err := f.Restore(archive); err != nil {
			return err
		}
	}
	first, _ := g.log.FirstIndex()
	last, _ := g.log.LastIndex()
	term := g.termAt(newest.Raft.Index)
	diverges := term != 0 && term != newest.Raft.Term
	if last != 0 && (last < newest.Raft.Index || diverges) { // it crashed before the snapshot had replaced the log
		if err := g.log.DeleteRange(first, last); err != nil {
			return err
		}
		first, last = 0, 0
	}
	held := f.machine.AppliedIndex()
	if first > newest.Raft.Index+1 {
		return fmt.Errorf("%w (applied index %d, first log index %d, snapshot index %d)", ErrStateBehind, held, first, newest.Raft.Index)
	}
	if end := max(last, newest.Raft.Index); held > end {
		return fmt.Errorf("%w (applied index %d, last log index %d)", ErrStateAhead, held, end)
	}
	f.skipThrough = held
	if held <= newest.Raft.Index {
		f.lastSeen = held // nothing of it will be replayed
	}
	g.applied.advance(held)
	return nil
}

// bootstrap gives a group that has never run its first configuration: the same on all members, which makes it safe on
// each of them. Without one the group is founded already.
func (g *Group) bootstrap(first []Seat) error {
	if len(first) == 0 {
		return nil
	}
	_, hasSnapshot, err := g.snapshots.Newest()
	if err != nil {
		return err
	}
	term, err := g.stable.CurrentTerm()
	if err != nil {
		return err
	}
	if stage, _, err := readRebuild(g.stable); err != nil || stage != rebuildNone {
		return err // its leader tells it
	}
	// A term of 1 and nothing else is what a crash in here leaves.
	if last, _ := g.log.LastIndex(); hasSnapshot || last != 0 || term > 1 {
		return nil
	}
	if err := g.stable.SetTerm(1); err != nil {
		return err
	}
	return g.log.StoreLog(&raft.Log{
		Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configurationOf(first)),
	})
}

func (g *Group) run() error {
	cfg := &g.host.cfg
	g.receiver = snapshot.NewReceiver(g.snapshots, g.logger)
	g.transport = g.newRaftTransport()
	if !g.awaitsAdmission.Load() {
		if err := g.transport.Open(); err != nil {
			return errors.Join(err, g.transport.Close())
		}
	}
	if err := g.fenceVotes(); err != nil {
		return errors.Join(err, g.transport.Close())
	}
	notify := make(chan bool, 8)
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(cfg.NodeID)
	rc.HeartbeatTimeout = cfg.HeartbeatTimeout
	rc.ElectionTimeout = cfg.ElectionTimeout
	rc.LeaderLeaseTimeout = cfg.LeaderLeaseTimeout
	rc.CommitTimeout = cfg.CommitTimeout
	rc.BatchApplyCh = true
	rc.NotifyCh = notify
	rc.Logger = g.logger
	rc.NoSnapshotRestoreOnStart = true
	rc.NoLegacyTelemetry = true
	rc.TrailingLogs = math.MaxUint64      // compactLog decides
	rc.SnapshotThreshold = math.MaxUint64 // takeSnapshots decides
	v := store.NewVotes(g.stable)
	log := markedLog{termFirstLog{countedLog{g.log, &g.backlog}, v}, &g.catchUp.endMarker}
	var err error
	g.raft, err = raft.NewRaft(rc, g.fsm, unreadLog{observedLog{log, g}}, fencedVotes{v, &g.transport.fence}, termFirstSnapshots{g.snapshots, v}, g.transport)
	if err != nil {
		return errors.Join(fmt.Errorf("start raft: %w", err), g.transport.Close())
	}
	g.log.AfterRounds(g.transport.ExpectSends)
	g.transport.fence.raft.Store(g.raft)
	deliver := func(rpc raft.RPC) {
		g.allowMissedPromotion(rpc)
		g.catchUp.deliver(rpc)
	}
	g.running.Go(func() { g.transport.receive(&g.backlog, g.raft.CommitIndex, g.refuses, deliver) })
	g.transport.Attach(raftView{g})
	known := make(chan raft.Observation, 1)
	g.raft.RegisterObserver(raft.NewObserver(known, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	g.running.Go(func() {
		defer close(g.watched)
		g.watchLeader(notify, known)
	})
	g.running.Go(g.tellLeader)
	g.running.Go(g.takeSnapshots)
	g.running.Go(g.keepTidy)
	if m, ok := g.fsm.machine.(Upgraded); ok && m.WasUpgraded() {
		g.running.Go(g.preventReplays)
	}
	g.running.Go(g.watchPeers)
	g.running.Go(g.leadIfOnlyVoter)
	g.running.Go(g.watchDisk)
	return nil
}

// UnderWay returns the bound on the bytes of commands that were proposed here and have no outcome yet.
func (g *Group) UnderWay() *limit.Limit { return g.underWay }

// Backlog returns the bound on what is committed here and not yet applied.
func (g *Group) Backlog() *Backlog { return &g.backlog }

// Shard returns the shard's number.
func (g *Group) Shard() uint32 { return g.shard }

// Stop leaves the group: it hands leadership to another member where it can, and waits for every goroutine. The machine
// is no longer used when it returns. It may be called more than once, but not from a call that OnLeader makes.
func (g *Group) Stop() error { return g.halt(true) }

func (g *Group) halt(transfer bool) error {
	g.stop.Do(func() {
		if transfer {
			g.transferLeadership()
		}
		g.calls.close(g.host.cfg.ProposeTimeout)
		g.logger.mute()
		close(g.stopped)
		closed := g.transport.Close() // first: Raft waits for calls in progress
		g.log.AfterRounds(nil)
		g.receiver.Close()
		stopped := g.raft.Shutdown().Error()
		close(g.ended)
		g.running.Wait()
		g.held.Close() // Raft leaves commands unapplied, and proposals without an outcome
		g.host.remove(g)
		g.stopErr = errors.Join(closed, stopped)
	})
	return g.stopErr
}

func (h *Host) groupDir(shard uint32) string { return groupDir(h.cfg.Dir, shard) }

func groupDir(dir string, shard uint32) string {
	return filepath.Join(dir, "groups", strconv.FormatUint(uint64(shard), 10))
}
