package backup

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
)

// OpenStore returns the object store that the configuration names.
func OpenStore(c config.Checkpoints) (objects.Store, objects.Location, error) {
	l, err := objects.ParseLocation(c.URL)
	if err != nil {
		return nil, l, fmt.Errorf("checkpoints.url: %w", err)
	}
	store, err := objects.Open(context.Background(), objects.Options{Location: l, Rate: int64(c.Rate)})
	if err != nil {
		return nil, l, fmt.Errorf("checkpoints: %w", err)
	}
	return store, l, nil
}

// TryStore returns why a node could not write its checkpoints.
func TryStore(ctx context.Context, c config.Config) error {
	store, _, err := OpenStore(c.Checkpoints)
	if err != nil {
		return err
	}
	defer store.Close()
	return checkpoint.TryPrefix(ctx, store, ScopeOf(c))
}

// ScopeOf returns the scope of a node's checkpoints.
func ScopeOf(c config.Config) checkpoint.Scope {
	self, _ := c.Member(c.Region)
	s := checkpoint.Scope{Deployment: c.Deployment, Region: c.Region, Member: self.Member, Shards: c.Shards, Node: c.Node}
	s.Regions = lists.Strings(c.RegionIDs())
	s.Nodes = lists.Map(c.Nodes, func(n config.Node) string { return n.ID })
	return s
}
