package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/watershed-db/watershed/internal/durable"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/base/config"
)

// What can be wrong with a data folder. Nothing in it has been changed then.
var (
	// ErrLocked says that another process has the folder open.
	ErrLocked = errors.New("the data directory is in use by another process")
	// ErrForeign says that the folder belongs to another deployment, region or node, or to another program.
	ErrForeign = errors.New("the directory is not this node's data directory")
	// ErrNewer says that a newer version of watershed has written the folder.
	ErrNewer = errors.New("the data directory was written by a newer version of watershed")
	// ErrReadOnly says that the folder can't be written to.
	ErrReadOnly = errors.New("the data directory is not writable")
	// ErrNoSpace says that its disk is full.
	ErrNoSpace = errors.New("the data directory is on a full disk: free some space, or enlarge the disk")
	// ErrDamaged says that a metadata file, such as the one that names the folder's owner, can't be read.
	ErrDamaged = errors.New("the node can't use its data directory, because a metadata file in the directory is damaged. If every shard has a majority without this node, move the directory away, and follow \"A node lost its disk\" in the runbook. Damaged file")
)

// Names in a data folder.
const (
	identityFile  = "identity.json"
	identityTemp  = "identity.json.new"
	LockFile      = "LOCK"
	RaftFolder    = "raft"
	ShardsFolder  = "shards"
	RecountFolder = "recount" // only while a recount runs
)

// Version is the version of everything in a data folder.
const Version = 1

// maxIdentity bounds the identity file in bytes.
const maxIdentity = 1 << 20

// Identity says whose data folder one is. It is written before the first use.
type Identity struct {
	Version    int      `json:"version"`
	Deployment string   `json:"deployment"`
	Shards     int      `json:"shards"`
	Regions    []Member `json:"regions"` // by name
	Region     string   `json:"region"`
	Node       string   `json:"node"`
	// Converting is set during a conversion. Version is one higher then, so that earlier builds refuse the folder.
	Converting bool `json:"converting,omitempty"`
}

// Member is a region under its member number.
type Member struct {
	Name   string `json:"name"`
	Member uint16 `json:"member"`
}

func identityOf(c config.Config) Identity {
	id := Identity{Version: Version, Deployment: c.Deployment, Shards: c.Shards, Region: c.Region, Node: c.Node}
	id.Regions = lists.Map(c.Regions, func(r config.Region) Member { return Member{r.Name, r.Member} })
	slices.SortFunc(id.Regions, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return id
}

// Open locks the node's data folder until the returned file is closed. It creates and marks an empty or missing
// folder, and refuses one that is not this node's.
func Open(c config.Config) (lock *durable.LockedFile, err error) {
	defer func() { err = Wrap(c.Data, err) }()
	if err := os.MkdirAll(c.Data, 0o700); err != nil {
		return nil, err
	}
	if err := resumeAside(c.Data); err != nil {
		return nil, err
	}
	found, err := ReadIdentity(c.Data)
	if err != nil {
		return nil, err
	}
	if found != nil {
		if err := found.Check(c); err != nil {
			return nil, err
		}
	}
	if lock, err = Lock(c.Data); err != nil {
		return nil, err
	}
	if found == nil || !slices.Equal(found.Regions, identityOf(c).Regions) {
		if err := WriteIdentity(c); err != nil {
			return nil, errors.Join(err, lock.Close())
		}
	}
	return lock, nil
}

// Try returns why Open would refuse the folder, other than for a process that has it open. It changes nothing.
func Try(c config.Config) (err error) {
	defer func() { err = Wrap(c.Data, err) }()
	found, err := ReadIdentity(c.Data)
	if found != nil {
		err = found.Check(c)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for dir := c.Data; ; dir = filepath.Dir(dir) { // Open creates those that are missing
		if err := unix.Access(dir, unix.W_OK); !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return err
		}
	}
}

// Lock locks a data folder for this process, until the returned file is closed.
func Lock(dir string) (*durable.LockedFile, error) {
	return durable.Lock(filepath.Join(dir, LockFile), 0o600)
}

// ReadIdentity returns nil for a folder that nothing was kept in yet.
func ReadIdentity(dir string) (*Identity, error) {
	b, err := os.ReadFile(filepath.Join(dir, identityFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, checkFresh(dir)
	}
	if err != nil {
		return nil, err
	}
	if len(b) > maxIdentity {
		return nil, fmt.Errorf("%w: %s", ErrDamaged, identityFile)
	}
	var head struct {
		Version    int  `json:"version"`
		Converting bool `json:"converting"`
	}
	if err := json.Unmarshal(b, &head); err != nil || head.Version < 1 {
		return nil, fmt.Errorf("%w: %s", ErrDamaged, identityFile)
	}
	if head.Version > Version && !(head.Converting && head.Version == Version+1) {
		return nil, fmt.Errorf("%w: the directory has format %d, and this build supports up to %d. Start the node with the newer version", ErrNewer, head.Version, Version)
	}
	var id Identity
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&id); err != nil {
		return nil, fmt.Errorf("%w: %s", ErrDamaged, identityFile)
	}
	return &id, nil
}

// beforeUse are names that a folder may have before its first use.
var beforeUse = [...]string{LockFile, identityTemp, restoreFile, restoreTemp, RestoreFolder, "lost+found"}

// checkFresh refuses a folder without an identity that holds anything but what a crash before its first use leaves.
func checkFresh(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		switch name := e.Name(); {
		case slices.Contains(beforeUse[:], name), strings.HasPrefix(name, AsidePrefix):
		default:
			return fmt.Errorf("%w: it contains %s, but no identity file %s. For a new node, use an empty directory", ErrForeign, e.Name(), identityFile)
		}
	}
	return nil
}

// Check fails with ErrForeign unless the folder is that of the configured node.
func (id *Identity) Check(c config.Config) error {
	want, added := identityOf(c), func(name string) bool { r, _ := c.Member(name); return r.Added }
	differ := func(what string, has, wants any) error {
		return fmt.Errorf("%w: the directory's %s is %v, but the node's configuration file has %v", ErrForeign, what, has, wants)
	}
	switch {
	case id.Deployment != want.Deployment:
		return differ("deployment", id.Deployment, want.Deployment)
	case id.Region != want.Region:
		return differ("region", id.Region, want.Region)
	case id.Node != want.Node:
		return differ("node", id.Node, want.Node)
	case id.Shards != want.Shards:
		return differ("number of shards", id.Shards, want.Shards)
	case !id.becomes(want, added):
		return differ("list of regions", id.Regions, want.Regions)
	}
	return nil
}

// becomes reports whether the regions are the same, except for added regions and other regions that were restored with
// higher numbers.
func (id *Identity) becomes(want Identity, added func(region string) bool) bool {
	were := slices.DeleteFunc(slices.Clone(want.Regions), func(m Member) bool {
		return added(m.Name) && !slices.ContainsFunc(id.Regions, func(has Member) bool { return has.Name == m.Name })
	})
	return slices.EqualFunc(id.Regions, were, func(has, wants Member) bool {
		return has.Name == wants.Name && (has.Member == wants.Member || has.Name != id.Region && has.Member < wants.Member)
	})
}

// WriteIdentity marks the configured folder as the configured node's.
func WriteIdentity(c config.Config) error { return writeIdentity(c, Converting(c.Data)) }

func writeIdentity(c config.Config, converting bool) error {
	id := identityOf(c)
	if converting {
		id.Version, id.Converting = Version+1, true
	}
	return WriteJSON(c.Data, identityTemp, identityFile, id)
}

// WriteJSON is writeWhole for a value, as indented JSON.
func WriteJSON(dir, tempName, name string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return writeWhole(dir, tempName, name, append(b, '\n'))
}

// writeWhole writes a file durably and atomically.
func writeWhole(dir, tempName, name string, b []byte) error {
	return durable.Replace(filepath.Join(dir, name), filepath.Join(dir, tempName), b, 0o600)
}

// Wrap maps a file system error to one of this package's errors.
func Wrap(dir string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, unix.EWOULDBLOCK):
		return fmt.Errorf("can't use %s: %w", dir, ErrLocked)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		return fmt.Errorf("can't use %s: %w", dir, ErrReadOnly)
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return fmt.Errorf("can't use %s: %w", dir, ErrNoSpace)
	default:
		return fmt.Errorf("can't use %s: %w", dir, err)
	}
}

// Shard returns the folder of a shard's replica.
func Shard(dir string, id int) string {
	return filepath.Join(dir, ShardsFolder, fmt.Sprintf("%04d", id))
}
