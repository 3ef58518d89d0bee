package checkpoint

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/checkpoint/objects"
)

// Follower keeps a region's newest checkpoint on the disk of a node that may have to replace the region. When it does, Fetch
// finds nearly everything there already. A Follower is not safe for concurrent use.
type Follower struct {
	store  objects.Store
	scope  Scope
	dir    string
	logger hclog.Logger
	have   map[string]File // by path: files verified since the start
	last   uint64
}

// NewFollower returns a Follower that fetches below dir, as Fetch does. Nothing else may use dir.
func NewFollower(store objects.Store, s Scope, dir string, logger hclog.Logger) *Follower {
	return &Follower{store: store, scope: s, dir: dir, logger: logger, have: map[string]File{}}
}

// Step fetches what is missing of the newest checkpoint, and returns that checkpoint. It decides nothing: the followed region
// continues, and the checkpoint to begin with is chosen when that region is gone. After an error, the next Step continues.
func (f *Follower) Step(ctx context.Context) (*Cut, error) {
	if _, err := open(ctx, f.store, &f.scope); err != nil {
		return nil, err
	}
	at := place(f.scope.Region)
	id, err := newest(ctx, f.store, at.checkpoints())
	if err != nil {
		return nil, err
	}
	if id == 0 {
		return nil, fmt.Errorf("%w: region %s has none", ErrNone, f.scope.Region)
	}
	cut, _, err := readCut(ctx, f.store, at.checkpoint(id))
	if err != nil {
		return nil, err
	}
	if err := fits(cut, &f.scope); err != nil {
		return nil, err
	}
	if id == f.last {
		return cut, nil
	}
	var found found
	if err := fetchCut(ctx, f.store, cut, f.dir, f.logger, found.in(f.have)); err != nil {
		f.have = map[string]File{} // some of the files may be overwritten
		return nil, err
	}
	f.have, f.last = found.files(), id
	return cut, nil
}

// found collects the files of one step. It is safe for concurrent use.
type found struct {
	mu  sync.Mutex
	all map[string]File
}

// in returns a function that reports whether a file is there. Files in have are not read again.
func (x *found) in(have map[string]File) func(path string, f File) bool {
	x.all = map[string]File{}
	return func(path string, f File) bool {
		x.mu.Lock()
		x.all[path] = f // or will be there when the step succeeds
		x.mu.Unlock()
		return have[path] == f || isThere(path, f)
	}
}

func (x *found) files() map[string]File { return x.all }
