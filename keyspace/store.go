package keyspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

var (
	// ErrClosed is what calls on a closed Store return.
	ErrClosed = errors.New("the state store is closed")
	// ErrStale marks a command at or below the index that the store has applied already.
	ErrStale = errors.New("internal error: the Raft command has already been applied")
	// ErrNoSpace marks a failure for lack of disk space.
	ErrNoSpace = errors.New("disk is full")
)

// Options says where a Store lives and what it may use.
type Options struct {
	Dir string // created if missing; used only by the store
	// Fatal is called, once, with the error that makes the store unusable: a write or fsync that failed, or corruption. It
	// must end the process and not return. It is called with locks held: it must not call the store.
	Fatal func(error)

	FS     vfs.FS       // default: the operating system's
	Cache  *Cache       // of read blocks, shared by the stores of a process; default: a small one for this store
	Logger hclog.Logger // default: none
	Merges *MergeBudget // shared by the stores of a process; default: cold files are not merged
	// TableBytes is about how large the active memtable grows before it is frozen; up to two more wait to be written. Default
	// 16 MiB.
	TableBytes int64
	// Tables is shared by the stores of a process, and lets memtables outgrow TableBytes while few stores are busy. Default: they don't.
	Tables *TableBudget
	// MaxAge is the longest that a memtable stays active, so that a restart has little to replay. A busy store waits up to twelve
	// times as long. Default 5 s.
	MaxAge time.Duration
	// EraseAfter is how often the files are rewritten that may hold deleted or replaced data. That takes Merges. Default: never.
	EraseAfter time.Duration

	ingestBytes int64 // tests make these small
	largeBytes  int
}

func (o Options) withDefaults() (Options, error) {
	if o.Dir == "" || o.Fatal == nil {
		return o, errors.New("internal error: the state store's options Dir and Fatal must be set")
	}
	if o.TableBytes < 0 || o.MaxAge < 0 {
		return o, fmt.Errorf("internal error: the state store's options TableBytes (%d) and MaxAge (%s) must not be negative", o.TableBytes, o.MaxAge)
	}
	if o.FS == nil {
		o.FS = vfs.Default
	}
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	o.TableBytes = cmp.Or(o.TableBytes, 16<<20)
	o.Tables = cmp.Or(o.Tables, new(TableBudget))
	o.MaxAge = cmp.Or(o.MaxAge, 5*time.Second)
	o.ingestBytes = cmp.Or(o.ingestBytes, defaultIngestBytes)
	return o, nil
}

// Store holds what one replica of a shard has: slots, small values, applied index and chain.
//
// Apply puts a command into the active memtable, in memory. Memtables are frozen whole at one applied index and written in the
// background, oldest first, one or several in one batch with applied index and chain, so that what the disk holds is always
// the state at one index; the database writes no log of its own. After a crash, the caller replays the replicated log from
// AppliedIndex on.
//
// A View freezes the active memtable, so it copies nothing and never blocks the writer. Readers merge the resulting small
// memtables when they are done.
//
// Only the goroutine that applies commands may call Apply, Get, Restore and Close. All other methods are safe for
// concurrent use.
type Store struct {
	opts   Options
	lock   io.Closer
	failed atomic.Pointer[error]
	wake   chan struct{} // to the writer; holds one
	purges chan struct{} // wakes reclaim
	filed  chan struct{} // wakes the merger when the database has gained files
	sought chan struct{} // wakes the merger when enough seeks are sampled
	aged   *time.Timer   // wakes the writer; see ageLocked
	lost   *time.Timer   // wakes the merger; see noteLossesLocked
	turn   time.Time     // see firstTurn
	phase  int64         // see phaseOf
	busy   atomic.Bool   // see setBusy
	broken chan struct{} // closed by fail
	quit   chan struct{}
	tasks  sync.WaitGroup
	views  sync.WaitGroup // open ones; added to under mu while not closed
	reads  readCounter

	merging sync.Mutex // held by the one reader that merges; taken before mu

	mu struct {
		sync.Mutex
		// changed is signalled when memtables have been written, when the store fails and when it closes.
		changed *sync.Cond
		engine  *engine
		active  *memtable
		// frozen holds the memtables not yet written, oldest first. The slice's elements are never written to in place.
		frozen       []*memtable
		purged       map[string]uint64 // bytes by prefix, since that was last compacted for them
		losses       map[Copy]loss
		losing       bool     // lost runs, or the merger has yet to take the losses
		writing      int      // how many of the oldest the writer has taken
		writingBytes int64    // of those
		bytes        int64    // of frozen
		applied      position // of the newest command
		written      uint64   // the last index the database has
		want         uint64   // the index up to which the writer is to write
		aging        bool     // aged runs
		taken        int64    // bytes, since the last turn to write by age
		passed       int      // such turns, since the last write
		closed       bool

		stalls, batches, merges uint64
	}
}

// Open opens the store in a directory, or makes an empty one. It removes what a crash left half done.
func Open(o Options) (*Store, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	s := &Store{opts: o, wake: make(chan struct{}, 1), filed: make(chan struct{}, 1), broken: make(chan struct{}), quit: make(chan struct{})}
	s.sought = make(chan struct{}, 1)
	s.mu.changed = sync.NewCond(&s.mu.Mutex)
	s.lock, err = lockDir(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	e, err := openCurrent(o.FS, o.Dir, s.engineOptions())
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open store %s: %w", o.Dir, err), s.lock.Close())
	}
	at, err := readPosition(dbOf(e))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open store %s: %w", o.Dir, err), e.release(), s.lock.Close())
	}
	s.installLocked(e, at)
	o.Tables.stores.Add(1)
	s.purges = make(chan struct{}, 1)
	s.phase = phaseOf(o.Dir)
	s.aged, s.turn = time.NewTimer(o.MaxAge), firstTurn(o.MaxAge, s.phase)
	s.aged.Stop()
	s.lost = time.NewTimer(lossesWithin)
	s.lost.Stop()
	s.mu.purged, s.mu.losses = map[string]uint64{}, map[Copy]loss{}
	ctx, cancel := context.WithCancel(context.Background())
	s.tasks.Go(func() {
		<-s.quit
		cancel()
	})
	if o.Merges != nil {
		s.tasks.Go(func() { s.runMerger(ctx) })
	}
	s.tasks.Go(func() { s.reclaim(ctx) })
	s.tasks.Go(s.run)
	s.tasks.Go(s.tellFailure)
	return s, nil
}

// minPebbleMemtable is the smallest size of the database's memtable, in bytes.
const minPebbleMemtable = 64 << 10

func (s *Store) engineOptions() engineOptions {
	return engineOptions{
		fs: s.opts.FS, cache: s.opts.Cache, pebbleMemtable: uint64(max(s.opts.TableBytes, minPebbleMemtable)), logger: s.opts.Logger, fatal: s.fail,
		ingestBytes: s.opts.ingestBytes, largeBytes: s.opts.largeBytes, filed: s.filed, sought: s.sought,
	}
}

// installLocked makes e the store's database and forgets all memtables.
func (s *Store) installLocked(e *engine, at position) {
	s.mu.engine, s.mu.applied, s.mu.written, s.mu.want = e, at, at.index, at.index
	s.mu.active, s.mu.frozen, s.mu.bytes = newMemtable(), nil, 0
	s.mu.writing, s.mu.writingBytes = 0, 0
}

// fail makes every later call fail with err and ends the process. It may be called with any lock held.
func (s *Store) fail(err error) {
	if vfs.IsNoSpaceError(err) {
		err = fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	if !s.failed.CompareAndSwap(nil, &err) {
		return
	}
	s.opts.Logger.Error("store failed", "dir", s.opts.Dir, "error", err)
	s.opts.Fatal(err)
	close(s.broken)
}

// tellFailure wakes all waiters when the store fails, since the writer may be stuck in the database.
func (s *Store) tellFailure() {
	select {
	case <-s.broken:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.mu.changed.Broadcast()
	case <-s.quit:
	}
}

func (s *Store) wakeWriter() {
	clock.Wake(s.wake)
}

func (s *Store) usableLocked() error {
	if err := s.failed.Load(); err != nil {
		return *err
	}
	if s.mu.closed {
		return ErrClosed
	}
	return nil
}

// AppliedIndex returns the index of the newest command in the store, and the chain there. Right after Open it is what
// the disk held: the replicated log is to be replayed from the index after it.
func (s *Store) AppliedIndex() (uint64, crdt.Hash) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.applied.index, s.mu.applied.chain
}

// Apply makes a command's writes visible to later Views atomically. It waits while two memtables' worth is waiting to be
// written. It fails with ErrStale for an index that is applied already, and with ErrKey for a malformed key, both before it
// has changed anything; after any other error the store is unusable.
func (s *Store) Apply(w *Writes) error {
	if err := w.check(); err != nil {
		return fmt.Errorf("apply index %d: %w", w.Index, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	size := s.tableBytes()
	if s.mu.bytes >= (Tables-1)*size {
		s.mu.stalls++
		s.wantLocked(s.mu.frozen[len(s.mu.frozen)-1].last) // the size may have shrunk since they were frozen
	}
	for s.usableLocked() == nil && s.mu.bytes >= (Tables-1)*size {
		s.mu.changed.Wait()
	}
	if err := s.usableLocked(); err != nil {
		return err
	}
	if w.Index <= s.mu.applied.index {
		return fmt.Errorf("apply Raft index %d to a state store at index %d: %w", w.Index, s.mu.applied.index, ErrStale)
	}
	held := s.mu.active.bytes
	s.mu.active.apply(w)
	s.mu.taken += s.mu.active.bytes - held
	if s.mu.taken >= s.opts.ingestBytes {
		s.setBusy(true)
	}
	if s.opts.Merges != nil {
		s.opts.Merges.noteWrite(time.Now(), s.mu.active.bytes-held)
		s.noteLossesLocked(w)
	}
	s.ageLocked()
	s.notePurgedLocked(w)
	s.mu.applied = position{w.Index, w.Chain}
	if s.mu.active.bytes >= size {
		s.freezeLocked()
		s.wantLocked(w.Index)
	}
	return nil
}

// Get returns a copy of the small value under a MetaKey or a PeerEntryKey as the last command left it, nil and false if there
// is none. Unlike a View it freezes nothing: it is for commands that depend on what is stored.
func (s *Store) Get(key []byte) (value []byte, ok bool, err error) {
	if !isMeta(key) {
		return nil, false, fmt.Errorf("%w: %x is not a metadata key", ErrKey, key)
	}
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return nil, false, err
	}
	active, frozen, e := s.mu.active, s.mu.frozen, s.mu.engine.acquire()
	s.mu.Unlock()
	defer func() { err = errors.Join(err, e.release()) }()

	// Only this goroutine writes to the active memtable. Whatever the writer removes meanwhile is in the database.
	if value, ok, known := active.meta.lookUp(key); known {
		return value, ok, nil
	}
	for _, t := range slices.Backward(frozen) {
		find := t.meta.lookUp
		if t.meta.latest == nil { // readers merge tables all the time, and each result would need another index
			find = t.meta.search
		}
		if value, ok, known := find(key); known {
			return value, ok, nil
		}
	}
	value, err = getCopy(dbOf(e), key)
	return value, value != nil, err
}

// freezeLocked closes the active memtable and opens a fresh one, unless it is empty.
func (s *Store) freezeLocked() {
	if s.mu.active.isEmpty() {
		return
	}
	s.mu.frozen = append(s.mu.frozen, s.mu.active)
	s.mu.bytes += s.mu.active.bytes
	s.mu.active = newMemtableAfter(s.mu.active)
	if s.waitingBytesLocked() >= s.tableBytes() {
		s.wantLocked(s.mu.applied.index)
	}
}

// waitingBytesLocked returns the size of the frozen memtables that the writer has not taken. If the others counted, each view during a
// write would ask for another, small one, and level 0 would be compacted twice as often.
func (s *Store) waitingBytesLocked() int64 { return s.mu.bytes - s.mu.writingBytes }

// wantLocked asks the writer to write up to an index.
func (s *Store) wantLocked(index uint64) {
	s.mu.want = max(s.mu.want, index)
	s.wakeWriter()
}

// Close writes and flushes everything, waits for open Views, and closes. It can be called twice.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.mu.closed {
		s.mu.Unlock()
		return nil
	}
	s.mu.Unlock()
	_, err := s.awaitWritten()
	s.mu.Lock()
	s.mu.closed = true
	e := s.mu.engine
	s.mu.changed.Broadcast()
	s.mu.Unlock()
	close(s.quit)
	s.tasks.Wait()
	s.setBusy(false)
	s.opts.Tables.stores.Add(-1)
	s.views.Wait()
	if err == nil {
		err = e.db.Flush()
	}
	return errors.Join(err, e.release(), s.lock.Close())
}

// Tables is how many memtables of Options.TableBytes a Store holds in memory: the active one, and those that wait to be
// written, which Apply waits for.
const Tables = 3

// Held returns the bytes of the memtables in memory, roughly, and how often Apply had to wait for one to be written.
func (s *Store) Held() (bytes int64, stalls uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.bytes + s.mu.active.bytes, s.mu.stalls
}

// Metrics is what a Store is doing.
type Metrics struct {
	TableBytes int64 // in memory, not yet written
	Tables     int   // in memory, the active one included
	Stalls     uint64
	Batches    uint64
	Folds      uint64
	DiskBytes  uint64
	Files      int64 // of the database, with slots and small values
}

// Metrics returns the store's current metrics. Stalls counts the calls of Apply that had to wait, Batches the background
// writes, Folds the memtables merged by readers, since Open.
func (s *Store) Metrics() (Metrics, error) {
	s.mu.Lock()
	if err := s.usableLocked(); err != nil {
		s.mu.Unlock()
		return Metrics{}, err
	}
	m := Metrics{
		TableBytes: s.mu.bytes + s.mu.active.bytes, Tables: len(s.mu.frozen) + 1,
		Stalls: s.mu.stalls, Batches: s.mu.batches, Folds: s.mu.merges,
	}
	e := s.mu.engine.acquire()
	s.mu.Unlock()
	db := dbOf(e).Metrics()
	m.DiskBytes, m.Files = db.DiskSpaceUsage(), db.Total().TablesCount
	return m, e.release()
}
