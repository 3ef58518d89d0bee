package console

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// flipsAtOnce is as for `owner flip`.
const flipsAtOnce = 4

// flip hands the shard of the parameter "shard" to the region "to", or all shards if there is no such parameter.
var flip = action{watershedv1.ClusterService_Flip_FullMethodName, func(v *visit) (proposal, error) {
	o, err := v.overview()
	if err != nil {
		return proposal{}, err
	}
	what, flags, first, end := "all shards", []string{"--all"}, 0, int(o.Shards)
	if v.Form.Has("shard") {
		if first, err = shardNumber(v.FormValue("shard"), o); err != nil {
			return proposal{}, err
		}
		what, flags, end = fmt.Sprint("shard ", first), []string{"--shard", strconv.Itoa(first)}, first+1
	}
	owned := map[string]int{}
	for shard := first; shard < end; shard++ {
		owned[ownerOf(o, shard)]++
	}
	regions, to := holders(o), v.FormValue("to")
	if to == "" && len(regions) > 0 {
		to = slices.MinFunc(regions, func(a, b string) int { return cmp.Compare(owned[a], owned[b]) })
	}
	if !slices.Contains(regions, to) {
		return proposal{}, status.Errorf(codes.InvalidArgument, "%.100q is not a region that stores data. Choose another region.", to)
	}
	return proposal{
		Title: "Flip " + what + " to " + to,
		Effect: []string{
			fmt.Sprintf("Hands over %s. Each owner stops taking writes, waits until %s holds everything, and then gives the shard up.",
				plural(end-first-owned[to], "shard"), to),
			"Nothing that was acknowledged is lost. A flip that can't be finished is undone by itself.",
		},
		Fields:  []field{{Name: "to", Label: "New owner", Value: to, Options: regions, Required: true}},
		Command: append([]string{"owner", "flip", "--to", to}, flags...),
		Button:  "Flip",
		run: func() (string, error) {
			if err := v.checkReady(to); err != nil {
				return "", err
			}
			flipped, unconfirmed, err := v.flipAll(first, end, to)
			if err != nil {
				s := status.Convert(err)
				return "", status.Errorf(s.Code(), "Flipped %s, and then stopped. %s", plural(flipped, "shard"), s.Message())
			}
			if unconfirmed > 0 {
				return fmt.Sprintf("Flipped %s. Skipped %s whose last known owner is %s, but that region may be down or have been replaced: "+
					"not all regions respond. Repeat the flip when they do.", plural(flipped, "shard"), plural(unconfirmed, "shard"), to), nil
			}
			return fmt.Sprintf("%s owns %s now. Flipped %s.", to, what, plural(flipped, "shard")), nil
		},
	}, nil
}}

// checkReady refuses a flip after which rows would wait.
func (v *visit) checkReady(to string) error {
	answer, err := watershedv1.NewOverviewServiceClient(v.api).Readiness(v.ctx, &watershedv1.ReadinessRequest{})
	if why := client.FlipObstacles(answer, to); len(why) > 0 {
		return status.Errorf(codes.FailedPrecondition, "No shard was moved to region %s, because output to sinks would stall there. %s To move the shards anyway, run `watershed owner flip` with --skip-check.",
			to, strings.Join(why, " "))
	}
	return err
}

// flipAll flips the shards from first up to end, until one fails. It returns how many have changed hands, and how many it
// skipped without a confirmation of their owner.
func (v *visit) flipAll(first, end int, to string) (int64, int64, error) {
	var flipped, unconfirmed atomic.Int64
	flipping, until := errgroup.WithContext(v.ctx)
	flipping.SetLimit(flipsAtOnce)
	for shard := first; shard < end; shard++ {
		flipping.Go(func() error {
			if err := until.Err(); err != nil { // the first error is the one that counts
				return status.FromContextError(err).Err()
			}
			// The overview may be a second old.
			views, err := v.cluster().Ownership(v.ctx, &watershedv1.OwnershipRequest{Shard: uint32(shard)})
			if err != nil {
				return err
			}
			moved, err := v.flipOne(uint32(shard), to, views)
			if moved {
				flipped.Add(1)
			} else if err == nil && client.OwnerUnconfirmed(views) {
				unconfirmed.Add(1)
			}
			return err
		})
	}
	err := flipping.Wait()
	return flipped.Load(), unconfirmed.Load(), err
}

// flipOne skips a shard that the region owns, since a needless flip would be an error in the audit log.
func (v *visit) flipOne(shard uint32, to string, views *watershedv1.OwnershipResponse) (moved bool, _ error) {
	if client.Owns(views, to) {
		return false, nil
	}
	out, err := v.cluster().Flip(v.ctx, &watershedv1.FlipRequest{Shard: shard, To: to})
	if client.IsOwner(err) { // somebody else was faster
		return false, nil
	}
	if c := out.GetCertificate(); c.GetGiven() != nil && c.GetTaken() != nil && !c.Equal {
		return true, status.Errorf(codes.DataLoss, "Shard %d is now owned by region %s, but its table data there differs from the old owner's: the old owner had %s, and the new owner has %s. Writes may have been lost: check the tables before you move more shards.",
			shard, to, plural(c.Given.Rows, "row"), plural(c.Taken.Rows, "row"))
	}
	return err == nil, err
}
