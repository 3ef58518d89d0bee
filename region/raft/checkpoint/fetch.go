package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/objects"
)

var (
	// ErrNotFit says that a checkpoint belongs to another deployment or region, or has another number of shards.
	ErrNotFit = errors.New("the checkpoint does not match this region")
	// ErrMember says that a region would be restored under a member number that it has already used.
	ErrMember = errors.New("a restored region needs a new member number in its `member` setting")
	// ErrTorn says that part of a checkpoint is missing or has changed.
	ErrTorn = errors.New("the checkpoint is incomplete and can't be restored")
	// ErrNone says that there is no such checkpoint.
	ErrNone = errors.New("no such checkpoint")
)

// Plan is a restore that was decided on. All nodes of the incarnation get the same one.
type Plan struct {
	Cut     *Cut
	Lineage string
}

// Choose decides which cut an incarnation of a region begins with. which is an ID, a savepoint's name or Latest. The first
// node to ask decides for all others, for good: replicas that began with different states would not be replicas. Choose fails
// with ErrNone, ErrNotFit, ErrMember or ErrTorn, and each error says what to do.
func Choose(ctx context.Context, store objects.Store, s *Scope, which string) (*Plan, error) {
	region, err := open(ctx, store, s)
	if err != nil {
		return nil, err
	}
	key, err := pinnedCut(ctx, store, s, region, which)
	if err != nil {
		return nil, err
	}
	cut, sum, err := readCut(ctx, store, key)
	if errors.Is(err, objects.ErrNotFound) {
		return nil, fmt.Errorf("%w: %s", ErrNone, which)
	}
	if errors.Is(err, ErrDamaged) {
		torn := &Cut{ID: math.MaxUint64, Region: s.Region, Parts: make([]Part, s.Shards)}
		if id, ok := numberOf(key, keyLayout(s.Region).checkpoints()); ok {
			torn.ID = id
		}
		return nil, errors.Join(fmt.Errorf("checkpoint %s: %w", which, err), suggestEarlier(ctx, store, torn, ""))
	}
	if err != nil {
		return nil, fmt.Errorf("checkpoint %s: %w", which, err)
	}
	if err := checkFits(cut, s); err != nil {
		return nil, err
	}
	if err := checkComplete(ctx, store, cut, ""); err != nil {
		return nil, errors.Join(err, suggestEarlier(ctx, store, cut, ""))
	}
	p := pin{FormatVersion, s.Member, key, sum, s.Split}
	_, err = store.Create(ctx, keyLayout(s.Region).restore(s.Member), encode(p))
	if errors.Is(err, objects.ErrExists) && which == Latest {
		return Choose(ctx, store, s, Latest) // another node decided first, when another cut was the latest
	}
	if errors.Is(err, objects.ErrExists) {
		return nil, fmt.Errorf("%w: with `member: %d`, the region is already restored from %s, and a number can't be used twice; to restore %s, set `member` to a number above %d", ErrMember,
			s.Member, pinned(ctx, store, s), which, s.Member)
	}
	if err != nil {
		return nil, err
	}
	return &Plan{cut, region.Lineage}, nil
}

// pinned returns the name of the checkpoint that a member begins with.
func pinned(ctx context.Context, store objects.Store, s *Scope) string {
	at := keyLayout(s.Region)
	body, _, err := store.Get(ctx, at.restore(s.Member), maxSmall)
	var p pin
	if err != nil || decode(body, &p) != nil {
		return "another checkpoint"
	}
	if id, ok := numberOf(p.Cut, at.checkpoints()); ok {
		return fmt.Sprintf("checkpoint %d", id)
	}
	return "savepoint " + strings.TrimSuffix(strings.TrimPrefix(p.Cut, at.savepoints()), suffix)
}

// open returns which incarnation of the region writes, and checks that the prefix belongs to the deployment.
func open(ctx context.Context, store objects.Store, s *Scope) (*regionIdentity, error) {
	body, _, err := store.Get(ctx, identityKey, maxSmall)
	if errors.Is(err, objects.ErrNotFound) {
		return nil, fmt.Errorf("%w: nothing was ever written under this prefix of the object store. Check `checkpoints.url`", ErrNone)
	}
	if err == nil {
		err = checkPrefix(body, s)
	}
	if err != nil {
		return nil, err
	}
	region, _, err := readRegion(ctx, store, s.Region)
	if err == nil && region == nil {
		err = fmt.Errorf("%w: region %s has written no checkpoint under the prefix in `checkpoints.url`. Check that setting and the region's name", ErrNone, s.Region)
	}
	return region, err
}

// pinnedCut returns the key of the cut that was asked for, or of the one that another node has decided on.
func pinnedCut(ctx context.Context, store objects.Store, s *Scope, region *regionIdentity, which string) (string, error) {
	at := keyLayout(s.Region)
	body, _, err := store.Get(ctx, at.restore(s.Member), maxSmall)
	if err == nil {
		var p pin
		switch err := decode(body, &p); {
		case err == nil && p.Split != s.Split:
			return "", fmt.Errorf("%w: with `member: %d`, the region is already restored with %d shards; to restore with %d shards, set `member` to a number above %d", ErrMember,
				s.Member, s.Shards*max(p.Split, 1), s.Shards*max(s.Split, 1), s.Member)
		case which == Latest:
			return p.Cut, err
		}
	}
	if err != nil && !errors.Is(err, objects.ErrNotFound) {
		return "", err
	}
	if region.Member >= s.Member && err != nil {
		return "", fmt.Errorf("%w: region %s has written checkpoints as member %d, and its `member` setting is %d: set a higher number in every region's "+
			"configuration", ErrMember, s.Region, region.Member, s.Member)
	}
	if which != Latest {
		if id, err := strconv.ParseUint(which, 10, 64); err == nil {
			return at.checkpoint(id), nil
		}
		if !ValidName(which) {
			return "", fmt.Errorf("%w: %.100q is not a checkpoint id, a savepoint name or %s", ErrNone, which, Latest)
		}
		return at.savepoint(which), nil
	}
	id, err := newest(ctx, store, at.checkpoints())
	if err == nil && id == 0 {
		err = fmt.Errorf("%w: region %s has written no checkpoint under the prefix in `checkpoints.url`. Check that setting and the region's name", ErrNone, s.Region)
	}
	return at.checkpoint(id), err
}

// checkFits returns an error that says why a cut is not for this region.
func checkFits(c *Cut, s *Scope) error {
	switch {
	case c.Deployment != s.Deployment:
		return fmt.Errorf("%w: the checkpoint belongs to deployment %.64s, and this deployment is %s; check `checkpoints.url` and the deployment's name in the configuration", ErrNotFit, c.Deployment, s.Deployment)
	case len(c.Parts) != s.Shards:
		return fmt.Errorf("%w: the checkpoint has %d shards, but this deployment has %d; check `shards` in the configuration, and `checkpoints.split` if you restore with more shards", ErrNotFit, len(c.Parts), s.Shards)
	case c.Region != s.Region:
		return fmt.Errorf("%w: the checkpoint belongs to region %.64s, and this region is %s; a region can be restored only from its own checkpoints", ErrNotFit, c.Region, s.Region)
	case !slices.Equal(c.Regions, s.Regions):
		return fmt.Errorf("%w: the checkpoint's deployment has the regions %q, but this deployment has %q; to restore this checkpoint, list the same regions under `regions` in the configuration", ErrNotFit, c.Regions, s.Regions)
	case c.Member >= s.Member:
		return fmt.Errorf("%w: the checkpoint was written with `member: %d`, and this region now has `member: %d`."+
			" Set this region's `member` to a number above the checkpoint's, in every region's configuration", ErrMember, c.Member, s.Member)
	}
	return nil
}

// checkComplete checks that all objects of a cut exist and have the right sizes. It reads the manifests, but not the tables. damaged
// is the checksum of a table that is known to be damaged, or "".
func checkComplete(ctx context.Context, store objects.Store, c *Cut, damaged string) error {
	for i := range c.Parts {
		m, err := manifestOf(ctx, store, c, i)
		if err != nil {
			return err
		}
		prefix := keyLayout(c.Region).tables(i)
		sizes := map[string]int64{}
		err = store.List(ctx, prefix, func(o objects.Info) bool { sizes[o.Key[len(prefix):]] = o.Size; return true })
		if err != nil {
			return err
		}
		for _, f := range m.tables() {
			size, there := sizes[f.SHA256]
			switch {
			case f.SHA256 == damaged:
				return fmt.Errorf("%w: file %s in shard %d of checkpoint %d is damaged; restore another checkpoint", ErrTorn, f.Name, i, c.ID)
			case !there:
				return fmt.Errorf("%w: file %s in shard %d of checkpoint %d is missing; restore another checkpoint", ErrTorn, f.Name, i, c.ID)
			case size != f.Size:
				return fmt.Errorf("%w: file %s in shard %d of checkpoint %d has %d bytes, not %d; restore another checkpoint", ErrTorn, f.Name, i, c.ID, size, f.Size)
			}
		}
	}
	return nil
}

// manifestOf returns the manifest that a cut names for a shard.
func manifestOf(ctx context.Context, store objects.Store, c *Cut, shard int) (*Manifest, error) {
	part := c.Parts[shard]
	m, sum, err := readManifest(ctx, store, keyLayout(c.Region).manifest(shard, part.Number))
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return nil, fmt.Errorf("%w: manifest %d of shard %d of checkpoint %d is missing; restore another checkpoint", ErrTorn, part.Number, shard, c.ID)
	case errors.Is(err, ErrDamaged):
		return nil, fmt.Errorf("%w: %w", ErrTorn, err)
	case err != nil:
		return nil, err
	case sum != part.SHA256 || m.Index != part.Index || m.Shard != shard || m.Shards != len(c.Parts):
		return nil, fmt.Errorf("%w: manifest %d of shard %d does not match the one that checkpoint %d refers to; restore another checkpoint", ErrTorn, part.Number, shard, c.ID)
	}
	return m, nil
}

// suggestEarlier returns an error that names the newest checkpoint before a torn one that looks whole. damaged has the same meaning as
// for whole.
func suggestEarlier(ctx context.Context, store objects.Store, torn *Cut, damaged string) error {
	cuts, _, err := List(ctx, store, torn.Region)
	if err != nil {
		return err
	}
	slices.SortFunc(cuts, func(a, b *Cut) int { return b.At.Compare(a.At) })
	for _, c := range cuts {
		if (c.ID < torn.ID || c.ID == torn.ID && c.Name != torn.Name) && len(c.Parts) == len(torn.Parts) && checkComplete(ctx, store, c, damaged) == nil {
			name := cmp.Or(c.Name, strconv.FormatUint(c.ID, 10))
			return fmt.Errorf("the latest earlier checkpoint that looks complete is %s, from %s", name, c.At.Format("2006-01-02 15:04:05"))
		}
	}
	return errors.New("no earlier checkpoint is complete")
}

// filesAtOnce is how many files are fetched at the same time.
const filesAtOnce = 8

// Fetch downloads all shards of a plan into folders below dir, named by ShardDir. It verifies size and checksum of every file,
// and syncs everything. Files left there by an interrupted Fetch or by a Follower are used if they are correct, and removed if
// not. It fails with ErrTorn.
func Fetch(ctx context.Context, store objects.Store, p *Plan, dir string, logger hclog.Logger) error {
	err := fetchCut(ctx, store, p.Cut, dir, logger, hasFile)
	if torn, ok := errors.AsType[*damagedFile](err); ok {
		return errors.Join(err, suggestEarlier(ctx, store, p.Cut, torn.SHA256),
			errors.New("to restore another checkpoint, raise the region's `member` setting by one, and name that checkpoint in `checkpoints.restore`"))
	}
	return err
}

// fetchCut is Fetch for a cut; there reports whether a file is present already.
func fetchCut(ctx context.Context, store objects.Store, c *Cut, dir string, logger hclog.Logger,
	there func(path string, f File) bool) error {
	for i := range c.Parts {
		m, err := manifestOf(ctx, store, c, i)
		if err != nil {
			return err
		}
		to := filepath.Join(dir, ShardDir(i))
		if err := prepareDir(to, m); err != nil {
			return fmt.Errorf("fetch checkpoint: %w", err)
		}
		files, ctx := errgroup.WithContext(ctx)
		files.SetLimit(filesAtOnce)
		for _, f := range m.Files {
			files.Go(func() error {
				path := filepath.Join(to, filepath.FromSlash(f.Name))
				if there(path, f) {
					return nil
				}
				if m.contains(f) {
					return writeInline(path, m.Inline[f.SHA256])
				}
				return fetchFile(ctx, store, keyLayout(c.Region).tables(i)+f.SHA256, path, f)
			})
		}
		if err := files.Wait(); err != nil {
			return fmt.Errorf("fetch shard %d of checkpoint %d: %w", i, c.ID, err)
		}
		if err := durable.SyncFolder(to); err != nil {
			return fmt.Errorf("fetch checkpoint: %w", err)
		}
		logger.Debug("a shard's checkpoint was fetched", "shard", i, "index", m.Index, "files", len(m.Files), "bytes", m.Bytes())
	}
	return durable.SyncFolder(dir)
}

// prepareDir creates a shard's folder, and removes files that are not in the manifest.
func prepareDir(dir string, m *Manifest) error {
	names := map[string]bool{}
	for _, f := range m.Files {
		names[f.Name] = true
	}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil || names[filepath.ToSlash(name)] {
			return err
		}
		return os.Remove(path)
	})
	if err != nil {
		return err
	}
	return os.MkdirAll(dir, 0o755)
}

// hasFile reads a file to check that it has the right content.
func hasFile(path string, f File) bool {
	info, err := os.Stat(path)
	if err != nil || info.Size() != f.Size {
		return false
	}
	sum, err := sumFile(path)
	return err == nil && sum == f.SHA256
}

// tries is how often a file is requested if its download breaks off. The pause between tries grows by pauseStep.
const (
	tries     = 5
	pauseStep = 500 * time.Millisecond
)

// fetchFile downloads a file, and retries if the connection breaks.
func fetchFile(ctx context.Context, store objects.Store, key, path string, f File) error {
	for try := 1; ; try++ {
		err := download(ctx, store, key, path, f)
		if err == nil || try == tries || ctx.Err() != nil || errors.Is(err, ErrTorn) || errors.Is(err, fs.ErrPermission) {
			return err
		}
		if !clock.Sleep(ctx, time.Duration(try)*pauseStep) {
			return ctx.Err()
		}
	}
}

// ShardDir returns the name of a shard's folder below the one given to Fetch.
func ShardDir(shard int) string { return fmt.Sprintf("%04d", shard) }

// damagedFile says that a file of a checkpoint is missing from the store, or damaged there.
type damagedFile struct {
	File
	what string
}

func (e *damagedFile) Error() string { return fmt.Sprintf("%v: %s %s", ErrTorn, e.Name, e.what) }

func (e *damagedFile) Unwrap() error { return ErrTorn }

// createFile opens an empty file, and creates its folder.
func createFile(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
}

// writeInline writes a file that was verified with its manifest.
func writeInline(path string, content []byte) error {
	out, err := createFile(path)
	if err != nil {
		return err
	}
	_, err = out.Write(content)
	return errors.Join(err, out.Sync(), out.Close())
}

func download(ctx context.Context, store objects.Store, key, path string, f File) (err error) {
	out, err := createFile(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	h := sha256.New()
	n, err := store.Download(ctx, key, io.MultiWriter(out, h))
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return &damagedFile{f, "is not there"}
	case errors.Is(err, ErrDamaged):
		return &damagedFile{f, "is damaged: " + key}
	case err != nil:
		return err
	}
	want, err := hex.DecodeString(f.SHA256)
	if err != nil || n != f.Size || !bytes.Equal(h.Sum(nil), want) {
		return &damagedFile{f, fmt.Sprintf("has %d of %d bytes, or another checksum: %s", n, f.Size, key)}
	}
	return out.Sync()
}
