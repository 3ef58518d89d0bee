package checkpoint

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/watershed-db/watershed/internal/durable"
)

// Lineage records, in a file on the node, which history of the region the node's state belongs to. Names and numbers can be
// reused by mistake, and a wiped region can be started again: none of these may write below the prefix of another history. It
// is safe for concurrent use.
type Lineage struct {
	path string

	mu sync.Mutex
	id string // "" while the node does not know one
}

type lineageFile struct {
	Version int    `json:"version"`
	Lineage string `json:"lineage"`
}

// ErrLineage says that a node belongs to another history of the region.
var ErrLineage = errors.New("this node's data and the region's checkpoints have different histories, so this node uploads no checkpoints. If the region was wiped and started again, restore it from those checkpoints, or set another prefix in `checkpoints.url`")

// OpenLineage reads a node's file, which may be missing.
func OpenLineage(path string) (*Lineage, error) {
	l := &Lineage{path: path}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read lineage: %w", err)
	}
	var f lineageFile
	if err := decode(b, &f); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	l.id = f.Lineage
	return l, nil
}

// ID returns the history's id, or "" if none is known.
func (l *Lineage) ID() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id
}

// Adopt makes id the node's for good if the node has none yet. If the node has another one, Adopt fails with ErrLineage.
func (l *Lineage) Adopt(id string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch l.id {
	case id:
		return nil
	case "":
		if err := l.write(id); err != nil {
			return err
		}
		l.id = id
		return nil
	}
	return fmt.Errorf("%w (the node's history id is %.8s, the checkpoints' is %.8s)", ErrLineage, l.id, id)
}

// begin returns the node's history, and begins a new one if the node has none.
func (l *Lineage) begin() (string, error) {
	if id := l.ID(); id != "" {
		return id, nil
	}
	id := rand.Text()
	return id, l.Adopt(id)
}

func (l *Lineage) write(id string) error {
	if err := durable.Replace(l.path, l.path+".new", encode(lineageFile{FormatVersion, id}), 0o644); err != nil {
		return fmt.Errorf("write lineage: %w", err)
	}
	return nil
}
