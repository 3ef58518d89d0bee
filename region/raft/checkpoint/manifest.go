package checkpoint

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/watershed-db/watershed/internal/objects"
)

var (
	// ErrDamaged says that an object in the store is corrupt.
	ErrDamaged = objects.ErrDamaged
	// ErrVersion says that a newer version of Watershed has written an object.
	ErrVersion = errors.New("the checkpoint file was written by a newer version of watershed, so this node must be upgraded to read it")
)

// File is a file of a shard's checkpoint.
type File struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"` // in hexadecimal; names its table, or its entry of Manifest.Inline
}

// Manifest describes a shard's checkpoint. Numbers rise by one from manifest to manifest, whoever writes it.
type Manifest struct {
	Version int       `json:"version"`
	Number  uint64    `json:"number"`
	Shard   int       `json:"shard"`
	Shards  int       `json:"shards"`
	Index   uint64    `json:"index"` // the last command in it
	Chain   string    `json:"chain"` // the hash chain there, in hexadecimal
	Member  uint16    `json:"member"`
	Term    uint64    `json:"term"` // of the uploader
	Node    string    `json:"node"`
	At      time.Time `json:"at"` // by that node's clock
	Files   []File    `json:"files"`
	// Inline has the contents of small files, by checksum. Those have no table.
	Inline map[string][]byte `json:"inline,omitempty"`
}

// Bytes returns the sum of the files' sizes.
func (m *Manifest) Bytes() (n int64) {
	for _, f := range m.Files {
		n += f.Size
	}
	return n
}

// Part is a shard's part in a cut.
type Part struct {
	Shard  int    `json:"shard"`
	Number uint64 `json:"number"` // of its manifest
	SHA256 string `json:"sha256"` // of its manifest
	Index  uint64 `json:"index"`
	Bytes  int64  `json:"bytes"`
}

// Cut is a consistent checkpoint of a region: one manifest of each shard. IDs rise by one from cut to cut.
type Cut struct {
	Version    int       `json:"version"`
	ID         uint64    `json:"id"`
	Name       string    `json:"name,omitempty"` // of a savepoint
	Deployment string    `json:"deployment"`
	Region     string    `json:"region"`
	Member     uint16    `json:"member"`  // the region's number when the cut was made; a restored region has a higher one
	Regions    []string  `json:"regions"` // of the deployment, sorted
	At         time.Time `json:"at"`
	Parts      []Part    `json:"parts"` // by shard
}

// Bytes returns the sum of the files' sizes over all shards.
func (c *Cut) Bytes() (n int64) {
	for _, p := range c.Parts {
		n += p.Bytes
	}
	return n
}

// identity says which deployment a prefix belongs to. It is written once.
type identity struct {
	Version    int    `json:"version"`
	Deployment string `json:"deployment"`
	Shards     int    `json:"shards"`
}

// regionIdentity says which incarnation of a region writes below its prefix. A restored region has a higher member number, and
// replaces the identity.
type regionIdentity struct {
	Version int    `json:"version"`
	Region  string `json:"region"`
	Member  uint16 `json:"member"`
	Lineage string `json:"lineage"` // random: distinguishes two regions with the same name and number
}

// uploaders says which node uploads which shard. Every change of an entry raises its term.
type uploaders struct {
	Version int        `json:"version"`
	Shards  []uploader `json:"shards"`
}

type uploader struct {
	Node string `json:"node"`
	Term uint64 `json:"term"`
}

// pin says which cut an incarnation of a region begins with. It is the same for all its nodes.
type pin struct {
	Version int    `json:"version"`
	Member  uint16 `json:"member"`
	Cut     string `json:"cut"` // key of the cut
	SHA256  string `json:"sha256"`
	// Split is that of the Scope. A deployment that goes back to fewer shards must take a new number, or its epochs would repeat.
	Split int `json:"split,omitempty"`
}

func sumOf(b []byte) string {
	s := sha256.Sum256(b)
	return hex.EncodeToString(s[:])
}

func isSum(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == sha256.Size
}

func encode(v any) []byte {
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		panic("checkpoint: encode: " + err.Error()) // these are plain structs
	}
	return append(b, '\n')
}

// decode parses what encode produced into v, which has a version.
func decode(b []byte, v any) error { return decodeUpTo(FormatVersion, b, v) }

func decodeUpTo(newest int, b []byte, v any) error {
	var head struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(b, &head); err != nil || head.Version < 1 {
		return fmt.Errorf("%w: no version", ErrDamaged)
	}
	if head.Version > newest {
		return fmt.Errorf("%w (the file has format %d, and this build supports up to %d)", ErrVersion, head.Version, newest)
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// encodeManifest refuses a manifest that a restore would not read.
func encodeManifest(m *Manifest) ([]byte, error) {
	body := encode(m)
	if len(body) > maxManifest {
		return nil, fmt.Errorf("the checkpoint manifest of %d files has %d bytes, the limit is %d: reduce the shard's state with a shorter retention or more shards",
			len(m.Files), len(body), maxManifest)
	}
	if _, err := decodeManifest(body); err != nil {
		return nil, fmt.Errorf("internal error: the new checkpoint manifest is not uploaded, because a restore would reject it: the manifest %v", err) // not wrapped: nothing in the store is damaged
	}
	return body, nil
}

func decodeManifest(b []byte) (*Manifest, error) {
	m := new(Manifest)
	if err := decodeUpTo(ManifestVersion, b, m); err != nil {
		return nil, err
	}
	if m.Number == 0 || m.Shard < 0 || m.Shard >= m.Shards || m.Shards > maxShards {
		return nil, fmt.Errorf("%w: invalid checkpoint manifest header (number %d, shard %d of %d), so the checkpoint can't be restored", ErrDamaged, m.Number, m.Shard, m.Shards)
	}
	seen := map[string]bool{}
	for _, f := range m.Files {
		switch {
		case !fs.ValidPath(f.Name) || f.Name == "." || !filepath.IsLocal(filepath.FromSlash(f.Name)) || len(f.Name) > maxName:
			return nil, fmt.Errorf("%w: the checkpoint manifest lists the invalid file name %.100q, so the checkpoint can't be restored", ErrDamaged, f.Name)
		case seen[f.Name] || f.Size < 0 || !isSum(f.SHA256):
			return nil, fmt.Errorf("%w: the checkpoint manifest lists the file %.100q twice, or without a size or checksum, so the checkpoint can't be restored", ErrDamaged, f.Name)
		}
		seen[f.Name] = true
	}
	if err := m.checkInline(); err != nil {
		return nil, err
	}
	return m, nil
}

func decodeCut(b []byte) (*Cut, error) {
	c := new(Cut)
	if err := decode(b, c); err != nil {
		return nil, err
	}
	if c.ID == 0 || len(c.Parts) == 0 || len(c.Parts) > maxShards || c.Name != "" && !ValidName(c.Name) {
		return nil, fmt.Errorf("%w: invalid checkpoint header (id %d, name %.100q, %d shards), so the checkpoint can't be restored", ErrDamaged, c.ID, c.Name, len(c.Parts))
	}
	for i, p := range c.Parts {
		if p.Shard != i || p.Number == 0 || !isSum(p.SHA256) || p.Bytes < 0 {
			return nil, fmt.Errorf("%w: entry %d of the checkpoint, for shard %d, is out of order or has no valid manifest reference, so the checkpoint can't be restored", ErrDamaged, i, p.Shard)
		}
	}
	return c, nil
}
