package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// Submit proposes a command, given together with its shard.Encode encoding, and returns at once. wait waits for the result,
// and fails like Propose. Commands from one goroutine are applied in order, if they are applied at all. One that is part of a
// clock.Burst first waits a moment for those of other shards.
func (r *Replica) Submit(ctx context.Context, c shard.Command, raw []byte) (wait func(context.Context) (shard.Result, error)) {
	refuse := func(err error) func(context.Context) (shard.Result, error) {
		return func(context.Context) (shard.Result, error) { return shard.Result{}, err }
	}
	if err := r.checkHealthy(); err != nil {
		return refuse(err)
	}
	l := r.instance.Load()
	if err := l.machine.Validate(c); err != nil {
		return refuse(err)
	}
	raw, err := r.admit(c, raw)
	if err != nil {
		return refuse(fmt.Errorf("shard %d: %w", r.id, err))
	}
	var p *group.Proposal
	if clock.BurstOf(ctx) != nil {
		r.updateFollowersAfter(l.group, c)
		p = l.group.SubmitBatched(ctx, raw, r.deferrals.behind(c, r.State())...)
	} else {
		p = l.group.Submit(ctx, raw)
	}
	return func(ctx context.Context) (shard.Result, error) {
		_, applied, err := p.Wait(ctx)
		return r.result(c, shard.KindOf(raw), 0, applied, err)
	}
}

// result converts the group's answer to a proposal into a Result or an error.
func (r *Replica) result(c shard.Command, k shard.Kind, took time.Duration, applied any, err error) (shard.Result, error) {
	if err != nil {
		return shard.Result{}, fmt.Errorf("shard %d: %w", r.id, err)
	}
	switch x := applied.(type) {
	case shard.Result:
		r.deferrals.applied(c, r.State())
		r.outcomes.count(k, x.Code)
		if r.o.Observe != nil {
			r.o.Observe(c, x, took)
		}
		return x, nil
	case error:
		return shard.Result{}, fmt.Errorf("shard %d: %w: %w", r.id, group.ErrIndefinite, x)
	default:
		panic(fmt.Sprintf("replica: applying a command returned a %T", applied))
	}
}

// Decode decodes a command that is on its way through the shard; see shard.Machine.Decode.
func (r *Replica) Decode(raw []byte) (shard.Command, error) {
	return r.instance.Load().machine.Decode(raw)
}

// DecodeHead decodes a command of the log, perhaps without its cells; see shard.Machine.DecodeHead.
func (r *Replica) DecodeHead(raw []byte) (shard.Command, error) {
	return r.instance.Load().machine.DecodeHead(raw)
}

// LatestPeerEntries lists commands of the log that other regions want; see shard.Machine.LatestPeerEntries.
func (r *Replica) LatestPeerEntries(index uint64, limit int) (list []shard.PeerEntry, to uint64, ok bool) {
	return r.instance.Load().machine.LatestPeerEntries(index, limit)
}

// ReadOut returns the encoded command at an index that LatestPeerEntries or a Snapshot's PeerEntriesAfter named, if the log still holds
// it.
func (r *Replica) ReadOut(index uint64) (command []byte, ok bool, err error) {
	return r.log.Read(uint32(r.id), index)
}

// updateFollowersAfter makes followers apply a batched command promptly, unless only local reads could tell the difference. Those call Watch.
// Every node waits for its replica of shard 0 to look up jobs.
func (r *Replica) updateFollowersAfter(g *group.Group, c shard.Command) {
	if _, isAdvance := c.(*shard.Advance); !isAdvance || r.id == 0 {
		g.UpdateFollowers(0)
	}
}

// Watch tells the shard's leader that any replica may be read during the next duration, so that it keeps the followers current.
func (r *Replica) Watch(duration time.Duration) {
	if g := r.instance.Load().group; g != nil {
		g.UpdateFollowers(duration)
	}
}
