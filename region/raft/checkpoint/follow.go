package checkpoint

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/objects"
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
	at := keyLayout(f.scope.Region)
	id, err := newest(ctx, f.store, at.checkpoints())
	if err != nil {
		return nil, err
	}
	if id == 0 {
		return nil, fmt.Errorf("%w: region %s has written no checkpoint", ErrNone, f.scope.Region)
	}
	cut, _, err := readCut(ctx, f.store, at.checkpoint(id))
	if err != nil {
		return nil, err
	}
	if err := checkFits(cut, &f.scope); err != nil {
		return nil, err
	}
	if id == f.last {
		return cut, nil
	}
	var mu sync.Mutex
	found := map[string]File{}
	there := func(path string, file File) bool {
		mu.Lock()
		found[path] = file // or will be there when the step succeeds
		mu.Unlock()
		return f.have[path] == file || hasFile(path, file)
	}
	if err := fetchCut(ctx, f.store, cut, f.dir, f.logger, there); err != nil {
		f.have = map[string]File{} // some of the files may be overwritten
		return nil, err
	}
	f.have, f.last = found, id
	return cut, nil
}
