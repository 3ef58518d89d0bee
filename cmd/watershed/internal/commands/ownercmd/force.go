package ownercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
)

type forceJSON struct {
	Shard     uint32   `json:"shard"`
	To        string   `json:"to"`
	Without   []string `json:"without"`
	Unknown   bool     `json:"may_lack_confirmed"`
	Last      uint64   `json:"last"`
	Confirmed uint64   `json:"confirmed"`
	Epoch     uint64   `json:"epoch,omitempty"`
}

func newOwnerForce() *cobra.Command {
	var s shardChoice
	var to string
	var yes bool
	cmd := &cobra.Command{
		Use:   "force",
		Short: "Force a failover to a region, without the regions that it can't reach",
		Long: "Make a region the owner of shards whose owner is lost. Regions that it can't reach are excluded, and later rejoin as\n" +
			"new members. The command first shows what may be lost, and asks for confirmation; --yes confirms in advance. It is\n" +
			"rejected while the owner may be alive. Never force both sides of a network partition: the side with the higher epoch\n" +
			"wins, and what the other one accepted meanwhile goes to its divergence ledger. With --all, shards whose owner responds\n" +
			"are skipped. If a shard can't be forced, the command continues with the others and fails at the end. It also fails if\n" +
			"every owner responds.",
		Example: "  watershed owner force --to eu-west --all --endpoint 10.2.1.1:7401",
	}
	cmd.Flags().StringVar(&to, "to", "", "the new owner; one of its nodes must be an endpoint, or reachable from one")
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	s.flags(cmd, "all shards whose owner does not respond")
	return s.movesTo(cmd, &to, func(ctx context.Context, c *client.Client, f output.Format, shards []uint32) error {
		x := forceRun{c: c, w: cmd.ErrOrStderr(), to: to, all: s.all}
		shards, err := x.printCost(ctx, shards)
		if err == nil && len(shards) > 0 && !yes {
			err = cli.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), to)
		}
		if err == nil {
			err = x.force(ctx, cmd.OutOrStdout(), f, shards)
		}
		if err != nil {
			return fmt.Errorf("owner force: %w", err)
		}
		return nil
	})
}

// forceRun is one run of `owner force`.
type forceRun struct {
	c    *client.Client
	w    io.Writer // for what the operator has to know first
	to   string
	all  bool
	left []string // with --all: shards that could not be forced
	owns bool     // the region owns one of the shards
}

// printCost prints what may be lost, and returns the shards to force.
func (x *forceRun) printCost(ctx context.Context, shards []uint32) (todo []uint32, err error) {
	for _, shard := range shards {
		needed, err := x.printShardCost(ctx, shard)
		if err = x.skipShard(shard, err); err != nil {
			return nil, err
		}
		if needed {
			todo = append(todo, shard)
		}
	}
	return todo, nil
}

// skipShard lets a run with --all continue after a shard that failed.
func (x *forceRun) skipShard(shard uint32, err error) error {
	if err == nil {
		return nil
	}
	err = ofShard(shard, err)
	if !x.all {
		return err
	}
	fmt.Fprintln(x.w, output.Printable(cli.OneLine(err)))
	x.left = append(x.left, strconv.FormatUint(uint64(shard), 10))
	return nil
}

// printShardCost prints what forcing one shard may lose, and returns whether it is needed.
func (x *forceRun) printShardCost(ctx context.Context, shard uint32) (needed bool, err error) {
	view, err := x.c.Ownership(ctx, shard)
	if err != nil {
		return false, err
	}
	for _, v := range view.GetRegions() {
		if v.GetServes() && (v.GetRegion() == x.to || x.all) {
			x.owns = x.owns || v.GetRegion() == x.to
			fmt.Fprintf(x.w, "shard %d: %s owns it\n", shard, output.Printable(v.GetRegion()))
			return false, nil
		}
	}
	cost, err := x.c.Force(ctx, shard, x.to, true)
	if err != nil {
		return false, err
	}
	fmt.Fprintf(x.w, "shard %d: %s continues without %s. It has the shard's log up to position %d, confirmed up to %d. "+
		"Any table writes with `region` durability after position %[4]d are missing, and `watershed conflicts list` shows them once the regions reconnect.",
		shard, output.Printable(x.to), output.Printable(strings.Join(cost.GetWithout(), ", ")), cost.GetLast(), cost.GetConfirmed())
	if cost.GetUnknown() {
		fmt.Fprint(x.w, " Writes with `quorum` durability may be missing too, since the excluded regions could form a quorum.")
	} else {
		fmt.Fprint(x.w, " No confirmed write is missing.")
	}
	if wait := cost.GetWaitMs(); wait > 0 {
		fmt.Fprintf(x.w, " A lease may be in force for %s.", time.Duration(wait)*time.Millisecond)
	}
	fmt.Fprintln(x.w)
	return true, nil
}

// force makes the region the owner of shards.
func (x *forceRun) force(ctx context.Context, w io.Writer, f output.Format, shards []uint32) error {
	for _, shard := range shards {
		if err := x.skipShard(shard, forceOne(ctx, w, x.c, f, shard, x.to)); err != nil {
			return err
		}
	}
	if len(x.left) > 0 {
		return fmt.Errorf("ownership was not forced for shards %s; see the errors above", strings.Join(x.left, ", "))
	}
	if len(shards) == 0 && !x.owns {
		return errOwnersAnswer
	}
	return nil
}

// errOwnersAnswer says that --all found no shard without an owner.
var errOwnersAnswer = errors.New("no failover was forced, because the owner of each shard responds. If an owner has just been lost, try again in a few seconds. For a planned failover, use `watershed owner flip`")

func forceOne(ctx context.Context, w io.Writer, c *client.Client, f output.Format, shard uint32, to string) error {
	out, err := c.Force(ctx, shard, to, false)
	if err != nil {
		return err
	}
	if f != output.Table {
		return output.Object(w, output.Lines, forceJSON{shard, to, out.GetWithout(), out.GetUnknown(), out.GetLast(), out.GetConfirmed(), out.GetEpoch()})
	}
	_, err = fmt.Fprintf(w, "shard %d: %s owns it with epoch %s, without %s\n", shard, output.Printable(to), cli.EpochText(out.GetEpoch()),
		output.Printable(strings.Join(out.GetWithout(), ", ")))
	return err
}
