package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Folders of a group, next to each other on one file system.
const (
	snapshotFolder = "snapshots"
	incomingFolder = "incoming" // files of a snapshot that is on its way here; see sender.go
)

const (
	metaFile    = "meta.json"
	stateFolder = "state"
	unfinished  = "tmp-"
	metaVersion = 1
)

// Meta is the meta.json of a snapshot.
type Meta struct {
	Version    int               `json:"version"`
	Raft       raft.SnapshotMeta `json:"raft"`
	StateIndex uint64            `json:"state_index"`        // last command in the state; at or below Raft.Index
	Files      []File            `json:"files"`              // none in a snapshot that an older build has made
	Deferred   []File            `json:"deferred,omitempty"` // in place of Files, if tables may lack their sums; see DeferSums
}

// Store keeps a group's newest snapshot as a folder with the machine's checkpoint: a snapshot made here is moved
// in, not copied. Only what travels is put into an archive.
type Store struct {
	fs       vfs.FS
	dir      string
	incoming string                  // holds the files that archives only name
	made     atomic.Uint64           // snapshots that became whole, received ones too
	verify   func(path string) error // see DeferSums

	sent struct {
		sync.Mutex
		files []File // of the last snapshot that was sent, with their sums
	}
	mu struct {
		sync.Mutex                // held while snapshots are listed or removed
		open       map[string]int // readers by snapshot; those are not removed
		footprint  Footprint      // the last that was asked for
	}
}

var _ raft.SnapshotStore = (*Store)(nil)

// Open makes a group's folder of snapshots when it is missing, and clears it of what a crash left unfinished.
func Open(fsys vfs.FS, group string) (*Store, error) {
	s := &Store{fs: fsys, dir: fsys.PathJoin(group, snapshotFolder), incoming: fsys.PathJoin(group, incomingFolder)}
	if err := fsys.MkdirAll(s.dir, 0o755); err != nil {
		return nil, fmt.Errorf("open the Raft snapshot store: %w", err)
	}
	names, err := fsys.List(s.dir)
	if err != nil {
		return nil, fmt.Errorf("open the Raft snapshot store: %w", err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, unfinished) {
			if err := fsys.RemoveAll(fsys.PathJoin(s.dir, name)); err != nil {
				return nil, fmt.Errorf("open the Raft snapshot store: %w", err)
			}
		}
	}
	s.mu.open = make(map[string]int)
	return s, nil
}

// Formats returns the versions of snapshots on disk and on the wire, by name.
func Formats() map[string]int {
	return map[string]int{"raft snapshot": metaVersion, "raft archive": archiveVersion}
}

// Dir returns where the snapshots are.
func (s *Store) Dir() string { return s.dir }

// Count returns how many snapshots became whole since the store was opened, received ones too.
func (s *Store) Count() uint64 { return s.made.Load() }

// ids returns the snapshots, newest first. Their names sort by term, index and time.
func (s *Store) ids() ([]string, error) {
	names, err := s.fs.List(s.dir)
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	ids := lists.Filter(names, func(name string) bool { return !strings.HasPrefix(name, unfinished) })
	slices.Sort(ids)
	slices.Reverse(ids)
	return ids, nil
}

func (s *Store) meta(id string) (Meta, error) {
	var meta Meta
	raw, err := readFile(s.fs, s.fs.PathJoin(s.dir, id, metaFile))
	if err != nil {
		return meta, fmt.Errorf("read snapshot: %w", err)
	}
	if err := json.Unmarshal(raw, &meta); err != nil {
		return meta, fmt.Errorf("read snapshot %s: %w: %w", id, codec.ErrCorrupt, err)
	}
	return meta, codec.CheckVersion("snapshot "+id, meta.Version, metaVersion)
}

// Newest returns the newest snapshot's meta; ok is false when there is none.
func (s *Store) Newest() (meta Meta, ok bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	if err != nil || len(ids) == 0 {
		return Meta{}, false, err
	}
	meta, err = s.meta(ids[0])
	return meta, err == nil, err
}

// NewestState returns the folder with the state of the newest snapshot, "" where there is none.
func (s *Store) NewestState() (dir string, err error) {
	newest, ok, err := s.Newest()
	if err != nil || !ok {
		return "", err
	}
	return filepath.Join(s.dir, newest.Raft.ID, stateFolder), nil
}

// ReadNewest returns the newest snapshot in a group's folder, and where its state is. Both are zero if there is none. It changes nothing.
func ReadNewest(fsys vfs.FS, group string) (meta Meta, state string, err error) {
	s := &Store{fs: fsys, dir: fsys.PathJoin(group, snapshotFolder)}
	if _, err := fsys.Stat(s.dir); errors.Is(err, os.ErrNotExist) {
		return meta, "", nil
	}
	meta, ok, err := s.Newest()
	if !ok {
		return Meta{}, "", err
	}
	return meta, fsys.PathJoin(s.dir, meta.Raft.ID, stateFolder), nil
}

// HighestIndex returns the index of the newest snapshot in a group's folder, as its name tells it: its content may be damaged.
func HighestIndex(group string) uint64 {
	entries, _ := os.ReadDir(filepath.Join(group, snapshotFolder))
	highest := uint64(0)
	for _, e := range entries {
		var term, index, at uint64
		if n, _ := fmt.Sscanf(e.Name(), "%x-%x-%x", &term, &index, &at); n == 3 {
			highest = max(highest, index)
		}
	}
	return highest
}

// List returns the snapshots, newest first.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	if err != nil {
		return nil, err
	}
	metas := make([]*raft.SnapshotMeta, 0, len(ids))
	for _, id := range ids {
		meta, err := s.meta(id)
		if err != nil {
			return nil, err
		}
		metas = append(metas, &meta.Raft)
	}
	return metas, nil
}

// Open returns a snapshot, which stays until it is closed.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	s.mu.open[id]++
	s.mu.Unlock()
	meta, err := s.meta(id)
	if err != nil {
		s.release(id)
		return nil, nil, err
	}
	return &meta.Raft, &snapshotReader{
		store: s, dir: s.fs.PathJoin(s.dir, id, stateFolder), index: meta.StateIndex, sums: meta.known(), close: sync.OnceFunc(func() { s.release(id) }),
	}, nil
}

func (s *Store) release(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.open[id]--
	if s.mu.open[id] == 0 {
		delete(s.mu.open, id)
	}
}

// snapshotReader is an open snapshot. Raft only passes it on, to Sender.Install or to StateOf, which use its files.
type snapshotReader struct {
	store *Store
	dir   string // of the state
	index uint64
	sums  []File // with checksums, unless deferred; empty if none were kept
	close func()
}

func (*snapshotReader) Read([]byte) (int, error) {
	return 0, errors.New("internal error: a Raft snapshot is a folder, and can't be read as a stream")
}

func (r *snapshotReader) Close() error {
	r.close()
	return nil
}

// reap removes all snapshots but the newest and those being read.
func (s *Store) reap() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids, err := s.ids()
	if err != nil {
		return err
	}
	for i, id := range ids {
		if i == 0 || s.mu.open[id] > 0 {
			continue
		}
		// Renamed first: a crash in between leaves nothing that looks complete.
		gone := s.fs.PathJoin(s.dir, unfinished+id)
		if err := s.fs.Rename(s.fs.PathJoin(s.dir, id), gone); err != nil {
			return fmt.Errorf("remove snapshot: %w", err)
		}
		if err := s.fs.RemoveAll(gone); err != nil {
			return fmt.Errorf("remove snapshot: %w", err)
		}
	}
	return nil
}

// Create begins a snapshot. The transport is not used.
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("internal error: the Raft library asked for the unsupported snapshot version %d", version)
	}
	id := fmt.Sprintf("%016x-%016x-%016x", term, index, time.Now().UnixNano())
	sink := &snapshotSink{store: s, dir: s.fs.PathJoin(s.dir, unfinished+id), meta: Meta{
		Version: metaVersion,
		Raft: raft.SnapshotMeta{
			Version: version, ID: id, Index: index, Term: term,
			Configuration: configuration, ConfigurationIndex: configurationIndex,
		},
	}}
	if err := s.fs.MkdirAll(sink.dir, 0o755); err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	return sink, nil
}

// snapshotSink takes a snapshot's state, either as a folder (adopt) or as an archive (Write), which is unpacked and
// checked as it comes.
type snapshotSink struct {
	store *Store
	dir   string
	meta  Meta
	ended bool

	archive  *io.PipeWriter // nil until the first Write
	unpacked chan error
}

var _ raft.SnapshotSink = (*snapshotSink)(nil)

func (s *snapshotSink) ID() string { return s.meta.Raft.ID }

func (s *snapshotSink) state() string { return s.store.fs.PathJoin(s.dir, stateFolder) }

func (s *snapshotSink) adopt(dir string, index uint64) error {
	fsys, state := s.store.fs, s.state()
	if err := fsys.Rename(dir, state); err != nil {
		return fmt.Errorf("take checkpoint: %w", err)
	}
	s.meta.StateIndex = index
	return syncTree(fsys, state)
}

func (s *snapshotSink) Write(p []byte) (int, error) {
	if s.archive == nil {
		var reader *io.PipeReader
		reader, s.archive = io.Pipe()
		s.unpacked = make(chan error, 1)
		go func() {
			index, files, err := unpack(s.store.fs, reader, s.state(), s.store.incoming)
			s.meta.StateIndex, s.meta.Files = index, files
			reader.CloseWithError(err) // a Write that waits fails
			s.unpacked <- err
		}()
	}
	return s.archive.Write(p)
}

var errNoState = errors.New("the new Raft snapshot contains no shard state, so it is discarded and any earlier snapshot stays in use")

// Close makes the snapshot durable and removes older ones.
func (s *snapshotSink) Close() error {
	if s.ended {
		return nil
	}
	if err := s.finish(); err != nil {
		return errors.Join(err, s.Cancel())
	}
	s.ended = true
	if s.archive != nil {
		if err := s.store.DiscardIncoming(); err != nil {
			return fmt.Errorf("remove the files received for a Raft snapshot: %w", err)
		}
	}
	return s.store.reap()
}

func (s *snapshotSink) finish() error {
	if s.archive != nil {
		s.archive.Close()
		err := <-s.unpacked
		s.unpacked <- err // for Cancel
		if err != nil {
			return fmt.Errorf("receive snapshot: %w", err)
		}
	}
	fsys, state := s.store.fs, s.state()
	if _, err := fsys.Stat(state); err != nil {
		return fmt.Errorf("%w: %w", errNoState, err)
	}
	if s.meta.StateIndex > s.meta.Raft.Index {
		return fmt.Errorf("%w Raft snapshot: its state is at index %d, beyond the snapshot's log index %d", codec.ErrCorrupt, s.meta.StateIndex, s.meta.Raft.Index)
	}
	if err := s.sum(state); err != nil {
		return err
	}
	for _, f := range s.meta.known() {
		s.meta.Raft.Size += f.Size
	}
	raw, err := json.MarshalIndent(s.meta, "", "  ")
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := writeFile(fsys, fsys.PathJoin(s.dir, metaFile), append(raw, '\n')); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if err := store.SyncDir(fsys, s.dir); err != nil {
		return err
	}
	if err := fsys.Rename(s.dir, fsys.PathJoin(s.store.dir, s.meta.Raft.ID)); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	s.store.made.Add(1)
	return store.SyncDir(fsys, s.store.dir)
}

// sum notes the files' checksums unless they came with the files.
func (s *snapshotSink) sum(state string) error {
	if s.meta.Files != nil {
		for i := range s.meta.Files { // as they are here
			f := &s.meta.Files[i]
			info, err := s.store.fs.Stat(s.store.fs.PathJoin(state, filepath.FromSlash(f.Name)))
			if err != nil {
				return fmt.Errorf("write snapshot: %w", err)
			}
			f.Time = info.ModTime().UTC()
		}
		return nil
	}
	earlier, _, err := s.store.Newest()
	if err != nil {
		return err
	}
	deferred := s.store.verify != nil
	files, err := sumFiles(s.store.fs, state, earlier.known(), deferred)
	if deferred {
		s.meta.Deferred = files
	} else {
		s.meta.Files = files
	}
	return err
}

// writeFile writes and syncs a file.
func writeFile(fsys vfs.FS, path string, content []byte) error {
	f, err := fsys.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

func readFile(fsys vfs.FS, path string) ([]byte, error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(f) // the writer bounds it, by maxArchiveFiles
	return content, errors.Join(err, f.Close())
}

var errCanceled = errors.New("snapshot canceled")

// Cancel drops the snapshot.
func (s *snapshotSink) Cancel() error {
	if s.ended {
		return nil
	}
	s.ended = true
	if s.archive != nil {
		s.archive.CloseWithError(errCanceled)
		<-s.unpacked
	}
	if err := s.store.fs.RemoveAll(s.dir); err != nil {
		return fmt.Errorf("drop snapshot: %w", err)
	}
	return nil
}
