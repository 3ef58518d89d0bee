package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	shardsPath = Prefix + "shards"
	detailWait = 5 * time.Second // for a shard's details; the page does without them
)

// shardState explains a letter of RegionOverview.States.
type shardState struct {
	letter byte
	Badge  badge
	Means  string
}

// noOwner is the letter that the console gives a shard without a known owner.
const noOwner = 'O'

// shardStates is in the order of the page, the worst first.
var shardStates = []shardState{
	{'L', badge{critical, "No leader"}, "They take no records and no writes"},
	{'D', badge{critical, "Damaged"}, "A replica is out of service until it is rebuilt"},
	{'?', badge{unknown, "Not known"}, "No node that holds them has answered"},
	{noOwner, badge{warning, "No owner"}, "No region is known to send their rows"},
	{'M', badge{warning, "At risk"}, "They lose their quorum if one more node fails"},
	{'S', badge{warning, "Stalled"}, "Some of their work stalls, or their rows are held"},
	{'B', badge{warning, "Behind"}, "They lag behind another region, or can't reach it"},
	{'F', badge{busy, "Flipping"}, "They are changing their owner"},
	{'.', badge{fine, "Fine"}, "They have a leader and an owner, and no lag is known"},
}

// rankOf returns a letter's index in shardStates.
func rankOf(letter byte) int {
	if i := slices.IndexFunc(shardStates, func(s shardState) bool { return s.letter == letter }); i >= 0 {
		return i
	}
	return rankOf('?')
}

// stateOf returns the letter of a shard in a region.
func stateOf(r *watershedv1.RegionOverview, shard int) byte {
	if shard < len(r.States) {
		return r.States[shard]
	}
	return '?'
}

// ownerOf returns the name of a shard's owner, or "".
func ownerOf(o *watershedv1.OverviewResponse, shard int) string {
	if shard < len(o.Owners) && 0 <= o.Owners[shard] && int(o.Owners[shard]) < len(o.Regions) {
		return o.Regions[o.Owners[shard]].Name
	}
	return ""
}

// worstState returns the rank of a shard's worst state, and the regions in which it has that.
func worstState(o *watershedv1.OverviewResponse, shard int) (rank int, regions []string) {
	rank = rankOf('.')
	if ownerOf(o, shard) == "" {
		rank = rankOf(noOwner)
	}
	for _, r := range o.Regions {
		switch here := rankOf(stateOf(r, shard)); {
		case r.Note != "" || here == rankOf('.'):
		case here < rank:
			rank, regions = here, []string{r.Name}
		case here == rank:
			regions = append(regions, r.Name)
		}
	}
	return rank, regions
}

type shardsPage struct {
	Unknown []string
	Groups  []*shardGroup
	Flips   bool // there is another region to flip to
	Few     bool // so the squares are large
}

// shardGroup holds the shards that have the same worst state.
type shardGroup struct {
	shardState
	Count   int
	ByOwner map[string][]int
	regions map[string]bool
}

// ID names the group's element.
func (g *shardGroup) ID() string { return fmt.Sprint("state-", rankOf(g.letter)) }

// Regions returns where the group's shards have its state.
func (g *shardGroup) Regions() []string { return lists.SortedKeys(g.regions) }

func loadShards(v *visit) (view, error) {
	o, err := v.overview()
	if err != nil {
		return view{}, err
	}
	groups := lists.Map(shardStates, func(s shardState) *shardGroup {
		return &shardGroup{shardState: s, ByOwner: map[string][]int{}, regions: map[string]bool{}}
	})
	for shard := range int(o.Shards) {
		rank, regions := worstState(o, shard)
		g, owner := groups[rank], ownerOf(o, shard)
		g.Count++
		g.ByOwner[owner] = append(g.ByOwner[owner], shard)
		for _, r := range regions {
			g.regions[r] = true
		}
	}
	return view{Title: "Shards", Lead: plural(o.Shards, "shard") + ", by their worst state in any region, and by owner.",
		Data: shardsPage{o.Unknown, lists.Filter(groups, func(g *shardGroup) bool { return g.Count > 0 }), len(holders(o)) > 1, o.Shards <= maxTiles}}, nil
}

type shardPage struct {
	Shard   int
	State   badge
	Owner   *watershedv1.ShardOwnership // the owner's own view, or nil
	Name    string                      // of the owner
	Flips   bool
	Unknown []string
	Regions []shardRow
}

// shardRow is a region's copy of a shard. Its parts are nil if the region has not answered.
type shardRow struct {
	Name      string
	State     badge
	Group     *watershedv1.Shard
	Ownership *watershedv1.ShardOwnership
	Replicas  []badge
}

// shardNumber reads the number of one of the deployment's shards.
func shardNumber(text string, o *watershedv1.OverviewResponse) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n >= int(o.Shards) {
		return 0, status.Errorf(codes.NotFound, "There is no shard %.20q. The shards have the numbers 0 to %d.", text, int(o.Shards)-1)
	}
	return n, nil
}

func loadShard(v *visit) (view, error) {
	o, err := v.overview()
	if err != nil {
		return view{}, err
	}
	shard, err := shardNumber(cmp.Or(v.PathValue("shard"), v.FormValue("shard")), o)
	if err != nil {
		return view{}, err
	}
	rank, _ := worstState(o, shard)
	p := shardPage{Shard: shard, State: shardStates[rank].Badge, Name: ownerOf(o, shard), Flips: len(holders(o)) > 1}
	topology, ownership, missing := v.shardDetails(shard)
	p.Unknown = append(missing, o.Unknown...)
	for _, r := range o.Regions {
		row := shardRow{Name: r.Name, State: shardStates[rankOf(stateOf(r, shard))].Badge}
		region, _ := lists.Find(topology.GetRegions(), func(t *watershedv1.Region) bool { return t.Name == r.Name })
		row.Group, _ = lists.Find(region.GetShards(), func(s *watershedv1.Shard) bool { return int(s.Shard) == shard })
		row.Ownership, _ = lists.Find(ownership.GetRegions(), func(s *watershedv1.ShardOwnership) bool { return s.Region == r.Name && s.Note == "" })
		row.Replicas = replicas(region, row.Group)
		if r.Name == p.Name {
			p.Owner = row.Ownership
		}
		p.Regions = append(p.Regions, row)
	}
	return view{Title: fmt.Sprintf("Shard %d", shard), Data: p}, nil
}

// shardDetails returns what the regions say of a shard, and a sentence for each part that is missing.
func (v *visit) shardDetails(shard int) (t *watershedv1.TopologyResponse, o *watershedv1.OwnershipResponse, missing []string) {
	ctx, cancel := context.WithTimeout(v.ctx, detailWait)
	defer cancel()
	var asking sync.WaitGroup
	var noTopology, noOwnership error
	asking.Go(func() { t, noTopology = v.cluster().Topology(ctx, &watershedv1.TopologyRequest{}) })
	o, noOwnership = v.cluster().Ownership(ctx, &watershedv1.OwnershipRequest{Shard: uint32(shard)})
	asking.Wait()
	if noTopology != nil {
		missing = append(missing, "The replicas are not known: "+status.Convert(noTopology).Message())
	}
	if noOwnership != nil {
		missing = append(missing, "Epoch and lease are not known: "+status.Convert(noOwnership).Message())
	}
	return t, o, missing
}

func replicas(region *watershedv1.Region, s *watershedv1.Shard) []badge {
	return lists.Map(slices.Concat(s.GetVoters(), s.GetMembers()), func(id string) badge {
		node, _ := lists.Find(region.Nodes, func(n *watershedv1.Node) bool { return n.Id == id })
		switch {
		case !node.GetUp():
			return badge{critical, id + " is down"}
		case slices.ContainsFunc(node.Damaged, func(d *watershedv1.Damage) bool { return d.Shard == s.Shard }):
			return badge{critical, id + " is damaged"}
		case id == s.Leader:
			return badge{fine, id + " leads"}
		case !slices.Contains(s.Voters, id):
			return badge{busy, id + " has no vote"}
		}
		return badge{fine, id}
	})
}

// epoch writes an epoch as its counter and its owner's member number.
func epoch(e uint64) string { return fmt.Sprintf("%d@%d", e>>16, e&0xffff) }
