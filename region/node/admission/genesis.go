package admission

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/replica"
)

const (
	genesisFile = "founded.json"
	genesisTemp = "founded.json.new"
)

// genesis records the first owner and the regions' original member numbers. A shard that has not applied a command starts
// from these, and replays its log from there. A restored region gets a new number. A shard that started from the new
// numbers would have a different first entry, and its replicas would diverge. So the folder keeps the originals, and a node
// that joins later gets them from the others.
type genesis struct {
	Version int             `json:"version"`
	Owner   string          `json:"owner"`
	Regions []genesisRegion `json:"regions"`
}

type genesisRegion struct {
	Name    string `json:"name"`
	Member  uint16 `json:"member"`
	Witness bool   `json:"witness,omitempty"`
}

var errNoRegions = errors.New("corrupt metadata file in the data directory: the list of the deployment's initial regions is empty or has no version number")

// loadGenesis returns what the shards of the node's folder begin with. While the folder has yet to begin, that is what the configuration
// says, which may still change.
func loadGenesis(c config.Config, begins bool) (*genesis, error) {
	if !begins {
		if f, err := readGenesis(c.Data); f != nil || err != nil {
			return f, err
		}
	}
	f := configuredGenesis(c)
	return f, f.write(c.Data)
}

func configuredGenesis(c config.Config) *genesis {
	f := &genesis{Version: datadir.Version, Owner: c.Owner}
	for _, r := range c.Regions {
		if !r.Added {
			f.Regions = append(f.Regions, genesisRegion{r.Name, r.Member, r.Witness})
		}
	}
	return f
}

// readGenesis returns nil if the folder has no record.
func readGenesis(dir string) (*genesis, error) {
	b, err := os.ReadFile(filepath.Join(dir, genesisFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, datadir.Wrap(dir, err)
	}
	f, err := decodeGenesis(b)
	if err != nil {
		return nil, datadir.Wrap(dir, fmt.Errorf("%w: %s", datadir.ErrDamaged, genesisFile))
	}
	return f, nil
}

// StoredOwnership is Node.FirstOwnership for a folder that has begun. It changes nothing.
func StoredOwnership(c config.Config) (election.Record, error) {
	f, err := readGenesis(c.Data)
	if err != nil {
		return election.Record{}, err
	}
	return ownershipOf(cmp.Or(f, configuredGenesis(c)).applyTo(c)), nil
}

func decodeGenesis(b []byte) (*genesis, error) {
	f := new(genesis)
	if err := json.Unmarshal(b, f); err != nil {
		return nil, err
	}
	if f.Version < 1 || len(f.Regions) == 0 {
		return nil, errNoRegions
	}
	return f, nil
}

func (f *genesis) write(dir string) error {
	return datadir.Wrap(dir, datadir.WriteJSON(dir, genesisTemp, genesisFile, f))
}

// applyTo returns a configuration with the owner and the regions that the shards began with.
func (f *genesis) applyTo(c config.Config) config.Config {
	self, _ := c.Member(c.Region)
	c.Owner, c.Regions = f.Owner, nil
	for _, r := range f.Regions {
		c.Regions = append(c.Regions, config.Region{Name: r.Name, Member: r.Member, Witness: r.Witness})
	}
	if self.Added {
		c.Regions = append(c.Regions, self)
	}
	return c
}

// before reports whether a region has a lower number in f than in g. Numbers only grow.
func (f *genesis) before(g *genesis) bool {
	return slices.ContainsFunc(f.Regions, func(r genesisRegion) bool {
		return slices.ContainsFunc(g.Regions, func(x genesisRegion) bool { return x.Name == r.Name && r.Member < x.Member })
	})
}

// Genesis is what this node tells one that comes in.
func (n *Node) Genesis() []byte {
	b, _ := json.MarshalIndent(n.genesis.Load(), "", "  ") // strings and numbers can't fail
	return append(b, '\n')
}

// learnGenesis asks the region's other nodes what the shards began with, and reports whether one knew. Older builds don't
// say, and then the folder's own record applies. It fails if no node answers.
func (n *Node) learnGenesis(ctx context.Context) (known bool, err error) {
	c := n.o.Config
	var mu sync.Mutex
	var asking sync.WaitGroup
	var first *genesis
	answered := false
	for other := range n.others() {
		asking.Go(func() {
			b, err := reassignment.AskGenesis(ctx, n.o.Conns, c.Deployment, other)
			mu.Lock()
			defer mu.Unlock()
			answered = answered || err == nil
			if len(b) == 0 {
				return
			}
			f, err := decodeGenesis(b)
			if err != nil {
				n.o.Logger.Warn("a node's report of what the region's shards began with is rejected", "node", other.ID, "error", err)
			} else if first == nil || f.before(first) {
				first = f
			}
		})
	}
	asking.Wait()
	switch {
	case !answered:
		return false, errors.New("this node needs the deployment's initial list of regions, and no other node has sent it: check that the region's other nodes are running and reachable")
	case first == nil:
		return first != nil, nil
	}
	if err := first.write(c.Data); err != nil { // before a replica is given anything, which is replayed from there at the next start
		return false, err
	}
	n.genesis.Store(first)
	return true, nil
}

// adoptGenesis starts an empty replica with what the region's shards began with.
func (n *Node) adoptGenesis(r *replica.Replica) error {
	is, found := *r.Config(), ownershipOf(n.genesis.Load().applyTo(n.o.Config))
	if bytes.Equal(is.Found.AppendTo(nil), found.AppendTo(nil)) {
		return nil
	}
	is.Found = found
	return r.BeginAs(is)
}

// ownershipOf returns the record of ownership that every shard of a new deployment begins with: all regions are members under
// their configured numbers, and hold the first entry of the configured owner's epoch.
func ownershipOf(c config.Config) election.Record {
	conf := election.Config{Number: 1}
	for _, r := range c.Regions {
		if r.Added {
			continue
		}
		id := election.MemberID(r.Member)
		conf.Members = append(conf.Members, election.Member{ID: id, Region: r.Name, Role: role(r)})
		conf.Highest = max(conf.Highest, id)
	}
	slices.SortFunc(conf.Members, func(a, b election.Member) int { return int(a.ID) - int(b.ID) })
	self, _ := c.Member(c.Region)
	owner, _ := c.Member(c.Owner)
	return election.FoundOwned(election.MemberID(self.Member), conf, election.MemberID(owner.Member))
}

// role returns what a region does in the ownership of shards.
func role(r config.Region) election.Role {
	if r.Witness {
		return election.Witness
	}
	return election.Data
}

// FirstOwnership returns the record of ownership that the node's shards begin with.
func (n *Node) FirstOwnership() election.Record {
	return ownershipOf(n.genesis.Load().applyTo(n.o.Config))
}
