package group

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
	"github.com/watershed-db/watershed/region/raft/group/internal/transport"
)

// Names in Config.Dir.
const (
	logFolder  = "log"
	stableFile = "stable.db"
)

// Host is what a node's groups share: the lock on its folder, the listener, the log and the stable store.
type Host struct {
	cfg          Config
	lock         *durable.LockedFile
	watchdog     *store.Watchdog
	logs         *LogStore
	stable       *store.StableStore
	addresses    *transport.AddressBook
	listener     *transport.Listener
	transfers    *snapshot.Transfers
	terms        *transport.TermQueries
	trunks       *transport.Trunks
	side         *transport.Side // nil without Config.Side
	batcher      batcher
	diskCheck    *staleDiskCheck
	snapshotSlot chan struct{} // of groups that make a snapshot because one is due: one at a time
	founder      atomic.Bool   // see MarkFounder

	allStarted atomic.Pointer[chan struct{}] // closed when StartTogether returns

	mu struct {
		sync.Mutex
		groups  map[uint32]*Group
		running []*Group // those that have started, by shard
		closed  bool
	}
}

// Open claims the node's folder and address. No group runs yet.
func Open(cfg Config) (*Host, error) {
	h, err := open(cfg)
	if err != nil && cfg.Listener != nil {
		cfg.Listener.Close()
	}
	return h, err
}

func open(cfg Config) (host *Host, err error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	h := &Host{cfg: cfg, snapshotSlot: make(chan struct{}, 1), transfers: snapshot.NewTransfers(cfg.SnapshotRate), watchdog: store.NewWatchdog(cfg.StallTimeout, cfg.StoreTimeout, func(err error) {
		store.MarkDamage(cfg.Dir, err)
		cfg.Fatal(err)
	})}
	h.addresses = transport.NewAddressBook()
	h.addresses.Learn(addressesOf(cfg.Members), nil)
	h.mu.groups = make(map[uint32]*Group)
	h.lock, err = lockFolder(cfg.Dir)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			store.MarkDamage(cfg.Dir, err)
			err = errors.Join(err, h.closeStores())
		}
	}()
	if err = store.CheckDamaged(cfg.Dir); err != nil {
		return nil, err
	}
	listener := cfg.Listener
	if listener == nil {
		if listener, err = listen(cfg.Listen); err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				listener.Close()
			}
		}()
	}
	logger := cfg.Logger.Named("log-store")
	h.logs, err = store.OpenLogStore(filepath.Join(cfg.Dir, logFolder), cfg.logFS, cfg.LogMemory, logger, h.watchdog)
	if err != nil {
		return nil, err
	}
	h.stable, err = store.OpenStableStore(filepath.Join(cfg.Dir, stableFile), h.watchdog)
	if err != nil {
		return nil, err
	}
	if err = store.SyncDir(vfs.Default, cfg.Dir); err != nil {
		return nil, err
	}
	h.listener = cfg.newListener(listener, h.addresses)
	h.terms, err = transport.NewTermQueries(h.listener, h.termOf)
	if err != nil {
		return nil, errors.Join(err, h.listener.Close())
	}
	h.trunks, err = transport.NewTrunks(h.listener, cfg.TransportTimeout)
	if err != nil {
		return nil, errors.Join(err, h.terms.Close(), h.listener.Close())
	}
	if cfg.Side != nil {
		h.side, err = transport.NewSide(h.listener, cfg.Side)
		if err != nil {
			return nil, errors.Join(err, h.trunks.Close(), h.terms.Close(), h.listener.Close())
		}
	}
	h.diskCheck = newStaleDiskCheck(h.terms, h.addresses, &h.cfg)
	return h, nil
}

// Addr returns the address that the node listens on.
func (h *Host) Addr() net.Addr { return h.listener.Addr() }

// Learn tells the host where the region's nodes are, and which were removed from it. From now on those are refused by name,
// and their connections are closed.
func (h *Host) Learn(members []Member, removed []string) {
	news := h.addresses.Learn(addressesOf(members), removed)
	if len(news) > 0 {
		h.listener.HangUp(news)
	}
}

func addressesOf(members []Member) map[string]string {
	addresses := make(map[string]string, len(members))
	for _, m := range members {
		addresses[m.ID] = m.Address
	}
	return addresses
}

// member returns a node by its id, at address unless a better one is known.
func (h *Host) member(id, address string) Member {
	return Member{ID: id, Address: h.addresses.Address(id, address)}
}

// Stalled reports whether a call of the node's stores has taken longer than Config.StallTimeout and still has not returned.
// While that is so the node's groups lead nothing: leadership was handed over, and no votes are asked for.
func (h *Host) Stalled() bool { return h.watchdog.Stalled() }

// Stalls returns how many calls of the node's stores have taken longer than Config.StallTimeout so far.
func (h *Host) Stalls() uint64 { return h.watchdog.Stalls() }

// Log returns the log store of the node, for readers.
func (h *Host) Log() *LogStore { return h.logs }

// Group returns the shard's group, or nil when it is not running.
func (h *Host) Group(shard uint32) *Group {
	h.mu.Lock()
	defer h.mu.Unlock()
	if g := h.mu.groups[shard]; g != nil && g.started.Load() {
		return g
	}
	return nil
}

// Groups returns the groups that are running, in the order of their shards. Callers must not change the result.
func (h *Host) Groups() []*Group {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.running
}

// listLocked updates what Groups returns.
func (h *Host) listLocked() {
	h.mu.running = lists.Filter(slices.Collect(maps.Values(h.mu.groups)), func(g *Group) bool { return g.started.Load() })
	slices.SortFunc(h.mu.running, func(a, b *Group) int { return cmp.Compare(a.shard, b.shard) })
}

// termOf returns the term that a group is at here, 0 where it doesn't run. For transport.NodeWide it is what was counted of the node that asks.
func (h *Host) termOf(node string, shard uint32) uint64 {
	if shard == transport.NodeWide {
		return h.startCountOf(node)
	}
	if g := h.Group(shard); g != nil {
		return g.reportedTerm(node)
	}
	return 0
}

func (h *Host) startCountOf(node string) uint64 {
	if h.cfg.Starts == nil {
		return 0
	}
	number, known := h.cfg.Starts.StartCount(node)
	if !known {
		return startCountUnknown
	}
	return number
}

// StaleDisk reports whether another node has counted more starts of this one's folder than the folder itself knows of. Then it is an
// old copy, and this node has no vote.
func (h *Host) StaleDisk() bool { return h.diskCheck.stale.Load() }

// Refused returns how many connections were refused so far, by reason.
func (h *Host) Refused() map[string]uint64 { return h.listener.Refusals() }

// DamagedFrames returns how many frames came in from other nodes with wrong checksums.
func (h *Host) DamagedFrames() uint64 { return h.listener.DamagedFrames() }

// Connections returns how many connections others have dialled, MaxConnections how many they may.
func (h *Host) Connections() int64 {
	n, _ := h.listener.Connections()
	return n
}

// MaxConnections is explained with Connections.
func (h *Host) MaxConnections() int64 {
	_, most := h.listener.Connections()
	return most
}

// Close hands over leadership, stops every group, and releases the folder and the address. It may be called twice.
func (h *Host) Close() error { return h.close(true) }

func (h *Host) close(transfer bool) error {
	h.mu.Lock()
	if h.mu.closed {
		h.mu.Unlock()
		return nil
	}
	h.mu.closed = true
	groups := slices.Collect(maps.Values(h.mu.groups))
	h.mu.Unlock()
	errs := lists.Concurrently(groups, func(g *Group) error { return g.halt(transfer) })
	errs = append(errs, h.terms.Close(), h.trunks.Close())
	if h.side != nil {
		errs = append(errs, h.side.Close())
	}
	h.diskCheck.close()
	return errors.Join(errors.Join(errs...), h.listener.Close(), h.closeStores())
}

func (h *Host) closeStores() error {
	var errs []error
	if h.stable != nil {
		errs = append(errs, h.stable.Close())
	}
	if h.logs != nil {
		errs = append(errs, h.logs.Close())
	}
	return errors.Join(append(errs, h.lock.Close())...)
}

func (h *Host) add(g *Group) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.mu.closed:
		return ErrStopped
	case h.mu.groups[g.shard] != nil:
		return fmt.Errorf("internal error: the Raft group of shard %d is already running on this node", g.shard)
	}
	h.mu.groups[g.shard] = g
	return nil
}

// publish lets others use a group whose Raft exists.
func (h *Host) publish(g *Group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	g.started.Store(true)
	h.listLocked()
}

func (h *Host) remove(g *Group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.groups[g.shard] == g {
		delete(h.mu.groups, g.shard)
		h.listLocked()
	}
}

// Drop deletes what the host keeps of a shard whose group does not run here, but for its term and vote: a node that comes
// back to the group later must not vote twice. It may be called again after a crash.
func (h *Host) Drop(shard uint32) error {
	if h.Group(shard) != nil {
		return fmt.Errorf("internal error: can't delete the Raft data of shard %d: its group is still running on this node, and must be stopped first", shard)
	}
	log, err := h.logs.Shard(shard)
	if err != nil {
		return err
	}
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	if err := log.DeleteRange(first, last); err != nil {
		return err
	}
	if err := os.RemoveAll(h.groupDir(shard)); err != nil {
		return fmt.Errorf("drop shard %d: %w", shard, err)
	}
	return writeRebuild(h.stable.Shard(shard), rebuildNone, 0) // its next leader sets a new fence
}

// WatchFS returns fs with every call that reaches a disk put under Config.StoreTimeout: one that takes longer is Fatal. It
// is for the stores of a node's machines, which write in the background, so a slow call there does not cost leadership.
func (h *Host) WatchFS(fs vfs.FS) vfs.FS { return h.watchdog.WatchFS(fs) }

func listen(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("listen on %s: %w", address, ErrPortInUse)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", address, err)
	}
	return l, nil
}
