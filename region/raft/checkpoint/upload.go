package checkpoint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
)

var (
	// ErrDeposed says that another node has become a shard's uploader, or that another incarnation of the region writes.
	ErrDeposed = errors.New("another node has taken over uploading checkpoints")
	// ErrBehind says that a replica holds less than the last checkpoint of its shard.
	ErrBehind = errors.New("this replica is behind the shard's last checkpoint, so it can't upload a new one until it has caught up")
)

// Source makes checkpoints of a replica.
type Source interface {
	// Checkpoint creates dir, writes the replica's state into it, and returns the state's index and hash chain. It must not
	// hold up the replica, and may be called while commands are applied.
	Checkpoint(dir string) (index uint64, chain []byte, err error)
	// WaitApplied returns when the replica has applied the command at index or a later one.
	WaitApplied(ctx context.Context, index uint64) error
}

// Scope says which region and node the checkpoints belong to.
type Scope struct {
	Deployment string
	Region     string
	Member     uint16
	Regions    []string // of the deployment, sorted
	Shards     int
	Split      int // only for Choose: into how many parts the restore divides each of these shards; 0 for none
	Node       string
	Nodes      []string // of the region, including this one
}

// UploaderOptions configures an Uploader.
type UploaderOptions struct {
	Scope
	Store   objects.Store
	Sources []Source // by shard
	// Dir is the Uploader's own folder. It is on the same file system as the shards' stores, so that tables can be hard links.
	// Its contents are removed at start.
	Dir string
	// Lineage is the history that this node belongs to, as far as it knows.
	Lineage *Lineage
	Metrics *Metrics
	Memory  budget.Memory // if set, it is charged for the part of a file that is being uploaded
	// Grace is how long a table is kept that no manifest names. An upload of a shard must take less than a quarter of it
	// (default 3 h).
	Grace time.Duration
	// Look is how often an Uploader lists the bucket again instead of relying on its memory (default 10 min).
	Look time.Duration
	Now  func() time.Time // default: the system's
}

// DefaultGrace is how long a table that no manifest names is kept.
const DefaultGrace = 3 * time.Hour

// defaultLook bounds how long the Uploader may miss that someone else has removed tables.
const defaultLook = 10 * time.Minute

// Uploader sends checkpoints of this node's replicas. It is safe for concurrent use, and uploads each shard once at a time.
type Uploader struct {
	inlineBytes int64 // maxInline, except in tests
	o           UploaderOptions
	place       keyLayout
	shards      []shardUploads
}

// shardUploads is an Uploader's memory of a shard.
type shardUploads struct {
	mu     sync.Mutex // held during an upload
	base   *Manifest  // the newest manifest, without contents; nil if it has to be read
	sum    string     // checksum of base
	there  map[string]bool
	looked time.Time // when the tables in there were listed
	sums   map[fileID]string
}

// fileID identifies a file that is never written again, whichever link names it.
type fileID struct {
	inode   uint64
	size    int64
	changed time.Time
}

// NewUploader returns an Uploader, and empties its folder.
func NewUploader(o UploaderOptions) (*Uploader, error) {
	o.Grace = cmp.Or(o.Grace, DefaultGrace)
	o.Look = cmp.Or(o.Look, defaultLook)
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Metrics = cmp.Or(o.Metrics, NewMetrics())
	if err := os.RemoveAll(o.Dir); err != nil {
		return nil, fmt.Errorf("clear %s: %w", o.Dir, err)
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("create directory for checkpoints: %w", err)
	}
	return &Uploader{inlineBytes: maxInline, o: o, place: keyLayout(o.Region), shards: make([]shardUploads, len(o.Sources))}, nil
}

// Order asks for an upload of a shard.
type Order struct {
	Shard   int
	Term    uint64 // of the uploader
	Look    bool   // list the bucket instead of relying on memory
	Lineage string // of the region
	Least   uint64 // if set, the last index that the shard has acknowledged, which the replica applies first
}

// Upload sends a checkpoint of a shard's current state, and returns the part that stands for it in a cut. It does not send
// files again that the last manifest names. It writes the manifest last, under the next number, which only one writer can
// take. If the state has not changed since the last manifest, it sends nothing. It fails with ErrDeposed and ErrBehind.
func (u *Uploader) Upload(ctx context.Context, o Order) (Part, error) {
	if o.Shard < 0 || o.Shard >= len(u.shards) {
		return Part{}, fmt.Errorf("can't upload a checkpoint of shard %d: this node's configuration has only %d shards. Check that `shards` is the same on all nodes", o.Shard, len(u.shards))
	}
	if err := u.o.Lineage.Adopt(o.Lineage); err != nil {
		return Part{}, err
	}
	s := &u.shards[o.Shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	began := u.o.Now()
	part, err := u.upload(ctx, s, o)
	u.o.Metrics.done("upload", u.o.Now().Sub(began), err)
	if err != nil {
		s.base, s.there = nil, nil // the failure may come from outdated memory
		return Part{}, fmt.Errorf("checkpoint of shard %d: %w", o.Shard, err)
	}
	return part, nil
}

func (u *Uploader) upload(ctx context.Context, s *shardUploads, o Order) (Part, error) {
	if err := u.refresh(ctx, s, o); err != nil {
		return Part{}, err
	}
	if err := u.o.Sources[o.Shard].WaitApplied(ctx, o.Least); err != nil {
		return Part{}, fmt.Errorf("wait for the replica to apply Raft index %d: %w", o.Least, err)
	}
	dir := filepath.Join(u.o.Dir, fmt.Sprintf("%04d", o.Shard))
	if err := os.RemoveAll(dir); err != nil {
		return Part{}, fmt.Errorf("clear %s: %w", dir, err)
	}
	defer os.RemoveAll(dir)
	m := &Manifest{
		Version: FormatVersion, Number: 1, Shard: o.Shard, Shards: u.o.Shards, Member: u.o.Member, Term: o.Term, Node: u.o.Node,
		At: u.o.Now().UTC(),
	}

	index, chain, err := u.o.Sources[o.Shard].Checkpoint(dir)
	if err != nil {
		return Part{}, err
	}
	m.Index, m.Chain = index, hex.EncodeToString(chain)
	if b := s.base; b != nil {
		m.Number = b.Number + 1
		switch {
		case b.Member != m.Member: // another incarnation's: its indexes can't be compared
		case index < b.Index && o.Least > 0: // it has all that the shard has: the region runs on older disks, and an idle shard never catches up
		case index < b.Index:
			return Part{}, fmt.Errorf("%w: the replica is at Raft index %d, the checkpoint at %d", ErrBehind, index, b.Index)
		case index == b.Index && b.Chain == m.Chain && b.Term == m.Term && s.whole(b):
			return partOf(b, s.sum), nil
		}
	}
	m.Files, err = s.files(dir)
	if err != nil {
		return Part{}, err
	}
	missing := lists.Filter(m.Files, func(f File) bool { return !s.there[f.SHA256] })
	if err := m.inline(dir, chooseInline(missing, s.base, u.inlineBytes)); err != nil {
		return Part{}, err
	}
	began := u.o.Now()
	if err := u.send(ctx, s, dir, m); err != nil {
		return Part{}, err
	}
	if took := u.o.Now().Sub(began); took > u.o.Grace/4 {
		return Part{}, fmt.Errorf("the checkpoint upload took %s, which is too long, and is abandoned. No action is needed: the next upload reuses the files already sent",
			took.Round(time.Second))
	}
	body, err := encodeManifest(m)
	if err != nil {
		return Part{}, err
	}
	if _, err := u.o.Store.Create(ctx, u.place.manifest(o.Shard, m.Number), body); err != nil {
		if errors.Is(err, objects.ErrExists) {
			err = fmt.Errorf("%w: manifest %d already exists", ErrDeposed, m.Number)
		}
		return Part{}, err
	}
	for _, content := range m.Inline {
		u.o.Metrics.sent(m.Shard, int64(len(content)))
	}
	m.dropContents()
	s.base, s.sum = m, sumOf(body)
	s.keep(m)
	return partOf(m, s.sum), nil
}

func partOf(m *Manifest, sum string) Part {
	return Part{Shard: m.Shard, Number: m.Number, SHA256: sum, Index: m.Index, Bytes: m.Bytes()}
}

// refresh updates the memory of the bucket: the newest manifest, and which tables are there.
func (u *Uploader) refresh(ctx context.Context, s *shardUploads, o Order) error {
	if s.base != nil && !o.Look {
		// The bucket may have been emptied.
		_, err := u.o.Store.Stat(ctx, u.place.manifest(o.Shard, s.base.Number))
		if errors.Is(err, objects.ErrNotFound) {
			s.base = nil
		} else if err != nil {
			return err
		}
	}
	if s.base == nil || o.Look {
		number, err := newest(ctx, u.o.Store, u.place.manifests(o.Shard))
		if err != nil {
			return err
		}
		s.base, s.there = nil, nil
		if number > 0 {
			s.base, s.sum, err = readManifest(ctx, u.o.Store, u.place.manifest(o.Shard, number))
			if err != nil {
				return err
			}
			s.base.dropContents()
		}
	}
	if b := s.base; b != nil && (b.Member > u.o.Member || b.Member == u.o.Member && b.Term > o.Term) {
		return fmt.Errorf("%w: a newer leader wrote checkpoint manifest %d, so this node stops its upload, as is expected after a leader change or a restore. The newer leader has `member: %d` and Raft term %d; this node has `member: %d` and term %d", ErrDeposed, b.Number,
			b.Member, b.Term, u.o.Member, o.Term)
	}
	if s.there == nil || (len(s.there) > 0 && u.o.Now().Sub(s.looked) > u.o.Look) {
		return u.listReusable(ctx, s, o.Shard)
	}
	return nil
}

// listReusable lists the tables that need not be sent: those that the newest manifest names, which nobody removes, and those too young
// to be removed.
func (u *Uploader) listReusable(ctx context.Context, s *shardUploads, shard int) error {
	sizes := map[string]int64{}
	if s.base != nil {
		for _, f := range s.base.tables() {
			sizes[f.SHA256] = f.Size
		}
	}
	there := map[string]bool{}
	now := u.o.Now()
	prefix := u.place.tables(shard)
	err := u.o.Store.List(ctx, prefix, func(i objects.Info) bool {
		sum := strings.TrimPrefix(i.Key, prefix)
		size, named := sizes[sum]
		there[sum] = named && size == i.Size || now.Sub(i.Modified) < u.o.Grace/2
		return true
	})
	if err != nil {
		return err
	}
	s.there, s.looked = there, now
	return nil
}

// whole reports whether all tables of a manifest are there, as far as is known.
func (s *shardUploads) whole(m *Manifest) bool {
	return lists.All(m.tables(), func(f File) bool { return s.there[f.SHA256] })
}

// keep forgets all tables except those of a manifest: any other may be removed.
func (s *shardUploads) keep(m *Manifest) {
	there := make(map[string]bool, len(m.Files))
	for _, f := range m.tables() {
		there[f.SHA256] = true
	}
	s.there = there
}

// files lists the files below dir with their checksums. A table with a known checksum is not read again.
func (s *shardUploads) files(dir string) (list []File, err error) {
	known := map[fileID]string{}
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		id, linked := idOf(info)
		sum := s.sums[id]
		if !linked || sum == "" {
			if sum, err = sumFile(path); err != nil {
				return err
			}
		}
		if linked {
			known[id] = sum
		}
		list = append(list, File{filepath.ToSlash(name), info.Size(), sum})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read checkpoint: %w", err)
	}
	s.sums = known
	return list, nil
}

// idOf identifies a file that has other links, since such files are never written again. ok is false for any other file.
func idOf(info fs.FileInfo) (id fileID, ok bool) {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok || st.Nlink < 2 {
		return id, false
	}
	return fileID{uint64(st.Ino), info.Size(), info.ModTime()}, true
}

func sumFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// send uploads the tables of a manifest that are not in the store.
func (u *Uploader) send(ctx context.Context, s *shardUploads, dir string, m *Manifest) error {
	for _, f := range m.tables() {
		if s.there[f.SHA256] {
			u.o.Metrics.reused(m.Shard, f.Size)
			continue
		}
		if err := u.sendFile(ctx, filepath.Join(dir, filepath.FromSlash(f.Name)), u.place.tables(m.Shard)+f.SHA256, f.Size); err != nil {
			return err
		}
		s.there[f.SHA256] = true
		u.o.Metrics.sent(m.Shard, f.Size)
	}
	return nil
}

func (u *Uploader) sendFile(ctx context.Context, path, key string, size int64) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read checkpoint: %w", err)
	}
	defer f.Close()
	held := budget.In(u.o.Memory)
	held.Hold(int(min(size, objects.DefaultPartBytes)))
	defer held.Release()
	return u.o.Store.Upload(ctx, key, f, size)
}
