package player

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

// do carries out a step and describes the result briefly.
func (p *Player) do(ctx context.Context, s drill.Step) (note string, err error) {
	switch s.Verb {
	case drill.Wait:
		if s.Until == "" {
			clock.Sleep(ctx, s.For)
			return "", ctx.Err()
		}
		ctx, cancel := context.WithTimeoutCause(ctx, s.Within, fmt.Errorf("the drill step did not complete within %v", s.Within))
		defer cancel()
		return "", p.await(ctx, s)
	case drill.Begin:
		p.load, err = p.begin(ctx, s.Load)
		return "", err
	case drill.Flip:
		return p.owner(ctx, s, p.flip)
	case drill.Force:
		return p.owner(ctx, s, p.force)
	case drill.Consume:
		return p.consume(ctx, s)
	case drill.Switch:
		return p.change(ctx, s)
	case drill.Cut, drill.Heal:
		return "", p.inject(ctx, s.Verb, s.Target, s.Other)
	case drill.Block, drill.Unblock:
		return "", p.inject(ctx, s.Verb, s.Target)
	}
	nodes, rolling, err := p.nodes(ctx, s)
	if err != nil {
		return "", err
	}
	if rolling {
		return strings.Join(nodes, ", ") + ", one after another", p.roll(ctx, nodes)
	}
	err = workload.Each(len(nodes), func(i int) error { return p.inject(ctx, s.Verb, nodes[i]) })
	if s.Leader || len(nodes) > 1 {
		note = strings.Join(nodes, ", ")
	}
	return note, err
}

// nodes returns the nodes that a step means. When a region is restarted or resumed, these are the nodes that the drill has
// stopped. If all its nodes run, they are restarted one after another.
func (p *Player) nodes(ctx context.Context, s drill.Step) (nodes []string, rolling bool, err error) {
	if s.Leader {
		node, err := p.leader(ctx, s.Target)
		return []string{node}, false, err
	}
	if _, region := p.target.Place.Region(s.Target); !region {
		return []string{s.Target}, false, nil
	}
	all := p.target.Place.Nodes(s.Target)
	stopped := p.down()
	if s.Verb == drill.Resume {
		stopped = p.down(drill.Resume)
	}
	running := s.Verb == drill.Kill || s.Verb == drill.Pause // the verb is for nodes that run
	in := lists.Filter(all, func(n string) bool { return slices.Contains(stopped, n) != running })
	if s.Verb == drill.Restart && len(in) == 0 {
		return all, true, nil
	}
	if len(in) == 0 {
		return nil, false, fmt.Errorf("the drill step's target %s matches no suitable node: kill and pause need a running node, and resume needs a paused one", s.Target)
	}
	return in, false, nil
}

// roll restarts nodes one after another, and waits each time until every shard has a leader again.
func (p *Player) roll(ctx context.Context, nodes []string) error {
	for _, n := range nodes {
		if err := p.inject(ctx, drill.Restart, n); err != nil {
			return err
		}
		within, cancel := context.WithTimeout(ctx, time.Minute)
		err := workload.Await(within, "a leader for every shard after the restart of "+n, func() (bool, error) { return p.hasLeaders(within) })
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}

// leader returns the node of a region that leads most of its shards.
func (p *Player) leader(ctx context.Context, region string) (node string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 4*callWithin)
	defer cancel()
	err = workload.Await(ctx, "find a leader in "+region, func() (bool, error) {
		leaders, err := p.leaders(ctx, region)
		leads := map[string]int{}
		node = ""
		for _, n := range leaders {
			if leads[n]++; n != "" && (node == "" || leads[n] > leads[node]) {
				node = n
			}
		}
		return node != "", err
	})
	return node, err
}

// leaders lists the leader of each shard of a region, or "" if no running node leads it.
func (p *Player) leaders(ctx context.Context, region string) ([]string, error) {
	c, err := p.client(region)
	if err != nil {
		return nil, err
	}
	top, err := c.Topology(ctx)
	if err != nil {
		return nil, err
	}
	down := p.down()
	out := make([]string, p.target.Place.Shards)
	for _, r := range top.GetRegions() {
		for _, s := range r.GetShards() {
			if r.GetName() == region && int(s.GetShard()) < len(out) && !slices.Contains(down, s.GetLeader()) {
				out[s.GetShard()] = s.GetLeader()
			}
		}
	}
	return out, nil
}

// owner makes a region the owner of a step's shards, one after another. It retries each until the step's time is over, since a
// region that has just come back, or an owner that was heard from a moment ago, is an obstacle only for a while.
func (p *Player) owner(ctx context.Context, s drill.Step, do func(context.Context, *client.Client, uint32, string) (string, error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Within)
	defer cancel()
	shards := []uint32{uint32(max(s.Shard, 0))}
	if s.Shard == drill.AllShards {
		shards = shards[:0]
		for i := range uint32(p.target.Place.Shards) {
			shards = append(shards, i)
		}
	}
	notes := map[string]int{}
	asked := false
	for _, shard := range shards {
		err := workload.Await(ctx, fmt.Sprintf("shard %d", shard), func() (bool, error) {
			c, err := p.client(s.Target)
			if err != nil {
				return false, err
			}
			if _, owner, err := p.views(ctx, c, shard); err == nil && owner == s.Target {
				return true, nil
			}
			note, err := do(ctx, c, shard, s.Target)
			asked = true
			if err == nil && note != "" {
				notes[note]++
			}
			return err == nil, err
		})
		if err != nil {
			return "", err
		}
	}
	if !asked {
		p.record(func(h *drill.History) { h.Steps[len(h.Steps)-1].Idle = s.Verb == drill.Flip })
		return "it was the owner", nil
	}
	return summary(notes), nil
}

func (p *Player) flip(ctx context.Context, c *client.Client, shard uint32, to string) (string, error) {
	out, err := c.Flip(ctx, shard, to)
	if out.GetFrom() == "" { // an earlier call, which was not answered, has flipped it
		return "", err
	}
	return "from " + out.GetFrom(), err
}

func (p *Player) force(ctx context.Context, c *client.Client, shard uint32, to string) (string, error) {
	out, err := c.Force(ctx, shard, to, false)
	return "without " + strings.Join(out.GetWithout(), ", "), err
}

// summary says how many shards each note applies to.
func summary(notes map[string]int) string {
	var out []string
	for note, n := range notes {
		shards := "shards"
		if n == 1 {
			shards = "shard"
		}
		out = append(out, fmt.Sprintf("%d %s %s", n, shards, note))
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}
