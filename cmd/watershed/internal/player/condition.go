package player

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// await waits until a step's condition is met.
func (p *Player) await(ctx context.Context, s drill.Step) error {
	met := func() (bool, error) { return p.hasLeaders(ctx) }
	switch s.Until {
	case drill.Written:
		met = p.load.after()
	case drill.Sent:
		met = p.sent()
	case drill.Translated:
		return p.group.awaitTranslation(ctx)
	case drill.Owned:
		met = func() (bool, error) {
			return p.eachShard(ctx, func(v []*watershedv1.ShardOwnership, owner string) error { return isOwned(owner, s.By) })
		}
	case drill.Joined:
		met = func() (bool, error) {
			return p.eachShard(ctx, func(v []*watershedv1.ShardOwnership, owner string) error {
				return joined(v, owner, p.target.Place.Data())
			})
		}
	case drill.Agreed:
		goal, err := p.goal(ctx)
		if err != nil {
			return err
		}
		met = func() (bool, error) { return p.agreed(ctx, goal) }
	}
	return workload.Await(ctx, "wait until "+string(s.Until), met)
}

// hasLeaders reports whether every shard has a leader in every region.
func (p *Player) hasLeaders(ctx context.Context) (bool, error) {
	for _, region := range p.target.Place.Data() {
		leaders, err := p.leaders(ctx, region)
		if err != nil {
			return false, fmt.Errorf("%s: %w", region, err)
		}
		if i := slices.Index(leaders, ""); i >= 0 {
			return false, fmt.Errorf("the drill is waiting for shard %d to elect a Raft leader in region %s", i, region)
		}
	}
	return true, nil
}

// views returns each data region's view of a shard's ownership, and the region that answers as its owner, or "" if none does.
func (p *Player) views(ctx context.Context, c *client.Client, shard uint32) (views []*watershedv1.ShardOwnership, owner string, err error) {
	out, err := c.Ownership(ctx, shard)
	if err != nil {
		return nil, "", err
	}
	data := p.target.Place.Data()
	for _, v := range out.GetRegions() {
		if !slices.Contains(data, v.GetRegion()) {
			continue
		}
		if views = append(views, v); v.GetServes() {
			owner = v.GetRegion()
		}
	}
	return views, owner, nil
}

// eachShard reports whether ok accepts the ownership of every shard, as a region with running nodes sees it.
func (p *Player) eachShard(ctx context.Context, ok func(views []*watershedv1.ShardOwnership, owner string) error) (bool, error) {
	for shard := range uint32(p.target.Place.Shards) {
		var last error
		for _, region := range p.up() {
			c, err := p.client(region)
			if err != nil {
				continue // it went down a moment ago
			}
			views, owner, err := p.views(ctx, c, shard)
			if err == nil {
				err = ok(views, owner)
			}
			if last = err; err == nil {
				break
			}
		}
		if last != nil {
			return false, fmt.Errorf("shard %d: %w", shard, last)
		}
	}
	return true, nil
}

func isOwned(owner, by string) error {
	switch {
	case owner == "":
		return errors.New("the drill is waiting for the shard to get an owner: no region reports that it owns the shard")
	case by != "" && by != owner:
		return fmt.Errorf("the shard is owned by region %s, and the drill is waiting for region %s to become its owner", owner, by)
	}
	return nil
}

// joined returns an error unless the regions agree on an owner, and all see each other as full members.
func joined(views []*watershedv1.ShardOwnership, owner string, regions []string) error {
	if err := isOwned(owner, ""); err != nil {
		return err
	}
	for _, region := range regions {
		i := slices.IndexFunc(views, func(v *watershedv1.ShardOwnership) bool { return v.GetRegion() == region })
		if i < 0 || views[i].GetNote() != "" {
			return fmt.Errorf("the drill is waiting for region %s to report which region owns the shard", region)
		}
		if views[i].GetOwner() != owner {
			return fmt.Errorf("the drill is waiting for the regions to agree on the shard's owner: region %s reports the owner %q, expected %s", region, views[i].GetOwner(), owner)
		}
		for _, member := range regions {
			full := slices.ContainsFunc(views[i].GetMembers(), func(m *watershedv1.OwnershipMember) bool {
				return m.GetRegion() == member && !m.GetJoining() && !m.GetBehind() && !m.GetWitness()
			})
			if !full {
				return fmt.Errorf("the drill is waiting for region %s to catch up and become a voting member of the shard; region %s does not list it as one yet", member, region)
			}
		}
	}
	return nil
}

// goal returns, by job, how far the most advanced region has taken each source.
func (p *Player) goal(ctx context.Context) (map[string]map[workload.SourceID]int64, error) {
	goal := map[string]map[workload.SourceID]int64{}
	for _, region := range p.target.Place.Data() {
		c, err := p.client(region)
		if err != nil {
			return nil, err
		}
		jobs, err := c.ListJobs(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", region, err)
		}
		for _, j := range jobs {
			v, err := workload.ReadView(ctx, c, j.GetName())
			if err != nil {
				return nil, fmt.Errorf("%s: %s: %w", region, j.GetName(), err)
			}
			if goal[j.GetName()] == nil {
				goal[j.GetName()] = map[workload.SourceID]int64{}
			}
			for id, offset := range v.Offsets {
				goal[j.GetName()][id] = max(goal[j.GetName()][id], offset)
			}
		}
	}
	return goal, nil
}

// agreed reports whether every region has reached a goal.
func (p *Player) agreed(ctx context.Context, goal map[string]map[workload.SourceID]int64) (bool, error) {
	for _, region := range p.target.Place.Data() {
		c, err := p.client(region)
		if err != nil {
			return false, err
		}
		for job, offsets := range goal {
			v, err := workload.ReadView(ctx, c, job)
			if err != nil {
				return false, fmt.Errorf("%s: %w", region, err)
			}
			if !v.Reaches(offsets) {
				return false, fmt.Errorf("region %s has not yet processed all input records of job %s", region, job)
			}
		}
	}
	return true, nil
}
