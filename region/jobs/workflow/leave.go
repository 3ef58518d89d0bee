package workflow

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/owner"
)

const (
	// levelWithin is how recently the others must have been found to hold all that a region has.
	levelWithin = 5 * time.Second
	// toldAfter is longer than it takes to tell the others what a region holds.
	toldAfter = time.Second
	// emptyWithin bounds the wait until the others hold all that a leaving region has.
	emptyWithin = 15 * time.Second
)

// CheckRegion implements the service.
func (w *Runner) CheckRegion(ctx context.Context, in *watershedv1.CheckRegionRequest) (*watershedv1.CheckRegionResponse, error) {
	r, err := w.regionToRemove(in.GetRegion())
	if err != nil {
		return nil, err
	}
	lost := w.unreplicated(ctx, r, time.Now().Add(-levelWithin)).all()
	if len(lost) > 0 { // else the region answers, and jobs have read all its topics
		lost = append(lost, w.chainedRows(r)...)
	}
	return &watershedv1.CheckRegionResponse{Lost: lost, Unreplayable: w.unreplayable(r.Name)}, nil
}

// regionToRemove returns the region of that name, if this node may remove it.
func (w *Runner) regionToRemove(name string) (config.Region, error) {
	r, ok := lists.Find(w.Present(), func(r config.Region) bool { return r.Name == name })
	switch {
	case !ok:
		return config.Region{}, status.Errorf(codes.NotFound, "there is no region %.64q", name)
	case name == w.Region || w.Witness():
		return config.Region{}, status.Errorf(codes.FailedPrecondition, "this node can't remove the region: connect to a node of a region that stores data and is not being removed")
	}
	return r, nil
}

// RemoveRegion implements the service. First the region stops taking anything new. Then the others catch up with it, it is
// left out of the owned logs, and finally the catalog records that it is gone. A call that fails can be made again.
func (w *Runner) RemoveRegion(ctx context.Context, in *watershedv1.RemoveRegionRequest) (*watershedv1.RemoveRegionResponse, error) {
	if in.Shard != nil {
		return w.leaveShard(ctx, in)
	}
	r, err := w.regionToRemove(in.GetRegion())
	if err != nil {
		return nil, err
	}
	known := w.unreplicated(ctx, r, time.Now().Add(-levelWithin))
	if !in.GetForce() {
		if err := w.checkNoLoss(r, known); err != nil {
			return nil, err
		}
	}
	left, heard, err := w.drain(ctx, r, in.GetForce())
	if !in.GetForce() {
		if err == nil && !heard {
			err = status.Errorf(codes.Unavailable, "region %s has not confirmed that it has stopped accepting records and writes, so the region was not removed. Try again when it responds. If it is lost for good, --force removes it, and gives up the data that only it has", r.Name)
		}
		if err == nil {
			err = w.checkNoLoss(r, left)
		}
		if err != nil {
			return nil, w.cancelLeave(ctx, r, err)
		}
	}
	if err != nil {
		return nil, err
	}
	if !heard {
		left = known
	}
	for i := range w.Shards {
		n := uint32(i)
		if _, err := w.leaveShard(ctx, &watershedv1.RemoveRegionRequest{Region: r.Name, Shard: &n}); err != nil {
			return nil, staysLeaving(r, nil, err)
		}
	}
	out := &watershedv1.RemoveRegionResponse{Lost: left.all()}
	if heard && len(left.coming) == 0 && !r.Witness {
		out.Lost = append(out.Lost, w.unread(ctx, r.Name)...) // what came in while it was left out
	}
	out.Lost = append(out.Lost, w.chainedRows(r)...) // even without force, since rows may have been in flight
	var ended []string
	if in.GetForce() {
		ended, err = w.endLogs(ctx, r)
		out.Lost = append(out.Lost, ended...)
	}
	if err == nil {
		out.Missing, err = w.stage(ctx, r.Name, catalog.Removed)
	}
	if err != nil {
		return nil, staysLeaving(r, ended, err)
	}
	out.Unreplayable = w.unreplayable(r.Name) // only now, since endLogs takes records from copies
	return out, nil
}

// cancelLeave makes a region that was to leave a member again, and returns why it could not leave.
func (w *Runner) cancelLeave(ctx context.Context, r config.Region, why error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), enteredWithin) // even if nobody is waiting any more
	defer cancel()
	if _, err := w.stage(ctx, r.Name, catalog.Member); err != nil {
		return staysLeaving(r, nil, errors.Join(why, err))
	}
	return why
}

// staysLeaving is the error of a removal that was not finished. It says what was given up for good, which the next try can't know.
func staysLeaving(r config.Region, ended []string, err error) error {
	given := ""
	if len(ended) > 0 {
		given = "; given up already: " + strings.Join(ended, "; ")
	}
	return status.Errorf(status.Code(err), "region %s is leaving, and not removed yet: %s%s", r.Name, status.Convert(err).Message(), given)
}

// checkNoLoss fails if removing a region would lose data.
func (w *Runner) checkNoLoss(r config.Region, lost uniqueData) error {
	if list := lost.all(); len(list) > 0 {
		return status.Errorf(codes.FailedPrecondition, "region %s has data that would be lost: %s. The region was not removed: try again when the other regions have that data, or use --force to give it up", r.Name, strings.Join(list, "; "))
	}
	return nil
}

// drain makes a region take nothing new, waits for a while until the others hold all that it has, and returns what they
// still lack. heard is false if the region does not answer that it takes nothing new. With resigned set, empty does not
// wait for what only an operator can resolve.
func (w *Runner) drain(ctx context.Context, r config.Region, resigned bool) (left uniqueData, heard bool, err error) {
	if _, err := w.stage(ctx, r.Name, catalog.Leaving); err != nil || r.Witness { // even with force, or it would ask to rejoin
		return left, err == nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, emptyWithin)
	defer cancel()
	if !w.awaitOther(ctx, r.Name, w.catalog().Position()) {
		return left, false, nil
	}
	from := time.Now().Add(toldAfter)
	left.coming = []string{"the other regions have not caught up with all its data"}
	for {
		if !clock.Sleep(ctx, toldAfter/2) {
			return left, true, nil
		}
		now := w.unreplicated(ctx, r, from)
		if ctx.Err() != nil {
			return left, true, nil // they were not asked to the end
		}
		if left = now; len(left.coming) == 0 && (resigned || len(left.kept) == 0) {
			return left, true, nil
		}
	}
}

// stage enters a region's new stage into the catalog, and names the regions that have yet to hear of it.
func (w *Runner) stage(ctx context.Context, region string, to catalog.Stage) (missing []string, err error) {
	res, err := w.Submit(ctx, &catalog.ChangeRegion{Region: crdt.RegionID(region), Stage: to})
	if err == nil && !res.Code.Accepted() {
		err = status.Error(codes.FailedPrecondition, res.Reason)
	}
	if err != nil {
		return nil, err
	}
	if r, _ := w.Member(region); res.Code == shard.Duplicate && to == catalog.Member && !r.Added {
		return nil, nil // it is a founding region, so the catalog has no entry for others to hear of
	}
	_, missing = w.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		for _, e := range slices.Backward(r.After(0)) {
			if now, known := r.Region(crdt.RegionID(region)); known && now == to && e.Name == region && e.Op == to.Op() {
				return e.Position
			}
		}
		return 0
	})
	return missing, nil
}

// leaveShard makes the owner of a shard, wherever it is, remove a region from the members of the owned log.
func (w *Runner) leaveShard(ctx context.Context, in *watershedv1.RemoveRegionRequest) (*watershedv1.RemoveRegionResponse, error) {
	leave := func(ctx context.Context, here Owner, in *watershedv1.RemoveRegionRequest) (*watershedv1.RemoveRegionResponse, error) {
		for {
			err := here.Leave(ctx, crdt.RegionID(in.GetRegion()))
			if !errors.Is(err, election.ErrBusy) {
				return &watershedv1.RemoveRegionResponse{}, err
			}
			if !clock.Sleep(ctx, lookEvery) {
				return nil, status.Errorf(codes.Unavailable, "can't remove region %s: too few regions respond to remove it from the voters of shard %d. If %[1]s "+
					"is gone, run `watershed owner force --all --to REGION` first, where REGION is a surviving region", in.GetRegion(), in.GetShard())
			}
		}
	}
	return atOwner(ctx, w, in.GetShard(), in, watershedv1.ClusterServiceClient.RemoveRegion, leave)
}

// AddRegion implements the service.
func (w *Runner) AddRegion(ctx context.Context, in *watershedv1.AddRegionRequest) (*watershedv1.AddRegionResponse, error) {
	r, ok := w.Member(in.GetRegion())
	if !ok {
		return nil, status.Errorf(codes.FailedPrecondition, "region %.64q is not in this node's configuration file: add it to the "+
			"files of all nodes first, with added: true", in.GetRegion())
	}
	if _, known := w.catalog().Region(crdt.RegionID(r.Name)); r.Witness && !known {
		return &watershedv1.AddRegionResponse{}, nil // it votes as soon as its nodes run
	}
	_, err := w.stage(ctx, r.Name, catalog.Member)
	return &watershedv1.AddRegionResponse{}, err
}

// maxHeld bounds the entries that a region may ask about when it wants to be taken in.
const maxHeld = 2

// Join asks a shard's owner to admit a region as a member of the shard's owned log.
func (w *Runner) Join(ctx context.Context, in *peerv1.JoinRequest) (*peerv1.JoinResponse, error) {
	if stage, _ := w.catalog().Region(crdt.RegionID(in.GetHello().GetRegion())); stage > catalog.Member {
		return nil, status.Errorf(codes.FailedPrecondition, "region %s is %v", in.GetHello().GetRegion(), stage)
	}
	out := &peerv1.JoinResponse{}
	err := w.Calls.AtOwner(ctx, in.GetHello().GetShard(), func(ctx context.Context, here Owner, there grpc.ClientConnInterface) error {
		if here == nil {
			answer, err := peerv1.NewPeerServiceClient(there).Join(ctx, in)
			out = answer
			return err
		}
		region, role := in.GetHello().GetRegion(), election.Data
		if r, _ := w.Member(region); r.Witness {
			role = election.Witness
		}
		n := owner.Joiner{Region: crdt.RegionID(region), Role: role, Instead: election.MemberID(min(in.GetInstead(), 1<<16-1))}
		for _, m := range in.GetHeld()[:min(len(in.GetHeld()), maxHeld)] {
			n.Held = append(n.Held, election.EntryID{Epoch: election.Epoch(m.GetEpoch()), Position: election.Position(m.GetPosition())})
		}
		m, stands, err := here.Add(ctx, n)
		out.Member, out.Stands = uint32(m), uint64(stands)
		if st := w.Router.State(keyspace.ShardID(in.GetHello().GetShard())); st != nil {
			_, epoch := st.Owner()
			out.Epoch = uint64(epoch)
		}
		return err
	})
	return out, err
}

// endLogs seals the logs of a region that is removed by force, at the furthest point that another region has reached. The others first take
// all that their copies hold. endLogs returns what was lost with each sealed log, also if it could not seal all of them.
func (w *Runner) endLogs(ctx context.Context, r config.Region) (lost []string, err error) {
	ctx, cancel := shareOfTimeout(ctx, 2)
	defer cancel()
	rest := slices.DeleteFunc(w.Holders(), func(x config.Region) bool { return x.Name == r.Name })
	logs := w.partitionsOf(crdt.Source{Region: crdt.RegionID(r.Name)})
	ended := Each(logs, sealAtOnce, func(log crdt.Source) (given string, err error) {
		if w.ended(log) { // by an earlier try
			return "", nil
		}
		seal, err := w.agreeOnSeal(ctx, rest, log, false)
		if err != nil {
			given = nameOf(log) + ": " + strings.TrimSuffix(status.Convert(err).Message(), leaveCopies)
			seal, err = w.agreeOnSeal(ctx, rest, log, true)
		}
		if err == nil {
			_, err = w.enterSeal(ctx, seal)
		}
		return given, err
	})
	for _, a := range ended {
		if a.Err != nil {
			err = a.Err
		} else if a.Value != "" {
			lost = append(lost, a.Value)
		}
	}
	return lost, err
}

// ended reports whether a log was sealed and its region has not begun the next incarnation, which this one is.
func (w *Runner) ended(log crdt.Source) bool {
	if log.Incarnation == 0 {
		return false
	}
	log.Incarnation--
	seal := w.catalog().Seal(log)
	return seal != nil && w.nextIncarnationStart(seal) == catalog.Undecided
}
