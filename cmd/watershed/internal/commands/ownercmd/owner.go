// Package ownercmd has `owner`, which shows and moves the ownership of shards, and `conflicts`, for the writes that a forced
// failover has set aside.
package ownercmd

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// New returns `watershed owner`.
func New() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "owner",
		Short: "Show which region owns each shard, and fail over to another",
		Example: "  watershed owner show --endpoint 127.0.0.1:7401\n" +
			"  watershed owner flip --to eu-west --all --endpoint 127.0.0.1:7401",
	}, newOwnerShow(), newOwnerFlip(), newOwnerForce())
}

// ofShard adds the shard's number to an error that does not have it.
func ofShard(shard uint32, err error) error {
	name := fmt.Sprintf("shard %d: ", shard)
	if strings.HasPrefix(err.Error(), name) {
		return err
	}
	return fmt.Errorf("%s%w", name, err)
}

// shardChoice holds the flags that choose shards.
type shardChoice struct {
	shard int
	all   bool
}

func (s *shardChoice) flags(cmd *cobra.Command, all string) {
	without := "all shards"
	if all != "" {
		cmd.Flags().BoolVar(&s.all, "all", false, all)
		without = "none, and needs --all"
	}
	cmd.Flags().IntVar(&s.shard, "shard", -1, "the shard's number; -1 means "+without)
}

// list returns the chosen shards. Without --shard it returns all of them if fallback is true.
func (s *shardChoice) list(ctx context.Context, c *client.Client, fallback bool) ([]uint32, error) {
	switch {
	case s.shard >= 0 && s.all:
		return nil, cli.Usagef("give only one of --shard and --all")
	case s.shard >= 0:
		return []uint32{uint32(s.shard)}, nil
	case !s.all && !fallback:
		return nil, cli.Usagef("give --shard N or --all")
	}
	t, err := c.Topology(ctx)
	if err != nil {
		return nil, err
	}
	var out []uint32
	for i := range t.GetShards() {
		out = append(out, i)
	}
	return out, nil
}

type ownershipJSON struct {
	Shard     uint32            `json:"shard"`
	Region    string            `json:"region"` // the region whose view this is
	Owner     string            `json:"owner"`
	Epoch     uint64            `json:"epoch"`
	Standing  string            `json:"standing"`
	Serves    bool              `json:"serves"`
	Lease     int64             `json:"lease_ms"`
	Last      uint64            `json:"last"`
	Confirmed uint64            `json:"confirmed"`
	Members   []ownershipMember `json:"members"`
	Note      string            `json:"note,omitempty"`
	// Lacking, for the owner, lists the regions that would have to be there for another region to take over by itself.
	Lacking []string `json:"lacking,omitempty"`
}

type ownershipMember struct {
	Member uint32 `json:"member"`
	Region string `json:"region"`
	State  string `json:"state"` // copy, witness, behind or joining
}

func newOwnershipJSON(shard uint32, v *watershedv1.ShardOwnership) ownershipJSON {
	out := ownershipJSON{shard, v.GetRegion(), v.GetOwner(), v.GetEpoch(), v.GetStanding(), v.GetServes(), v.GetLeaseMs(), v.GetLast(),
		v.GetConfirmed(), []ownershipMember{}, v.GetNote(), v.GetLacking()}
	for _, m := range v.GetMembers() {
		state := "copy"
		switch {
		case m.GetJoining():
			state = "joining"
		case m.GetWitness():
			state = "witness"
		case m.GetBehind():
			state = "behind"
		}
		out.Members = append(out.Members, ownershipMember{m.GetMember(), m.GetRegion(), state})
	}
	return out
}

func newOwnerShow() *cobra.Command {
	var s shardChoice
	cmd := &cobra.Command{
		Use:     "show",
		Short:   "Show the owner of each shard, as each region sees it",
		Example: "  watershed owner show --shard 0 --endpoint 127.0.0.1:7401",
	}
	s.flags(cmd, "")
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		shards, err := s.list(ctx, c, true)
		if err != nil {
			return fmt.Errorf("owner show: %w", err)
		}
		views := []ownershipJSON{}
		for _, shard := range shards {
			answer, err := c.Ownership(ctx, shard)
			if err != nil {
				return fmt.Errorf("owner show: %w", err)
			}
			for _, v := range answer.GetRegions() {
				views = append(views, newOwnershipJSON(shard, v))
			}
		}
		warnLacking(cmd.ErrOrStderr(), views)
		return printOwnership(cmd.OutOrStdout(), f, views)
	})
}

// warnLacking lists owners that no region could take over from by itself, and why.
func warnLacking(w io.Writer, views []ownershipJSON) {
	shards := map[[2]string][]string{}
	for _, v := range views {
		if len(v.Lacking) > 0 {
			key := [2]string{v.Region, strings.Join(v.Lacking, " and ")}
			shards[key] = append(shards[key], strconv.FormatUint(uint64(v.Shard), 10))
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(shards), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		fmt.Fprintf(w, "warning: if %s were lost now, nobody could take over by itself (shards %s): %s not there\n", key[0],
			strings.Join(shards[key], ", "), key[1])
	}
}

func printOwnership(w io.Writer, f output.Format, views []ownershipJSON) error {
	if f == output.JSON {
		return output.Object(w, f, map[string]any{"shards": views})
	}
	header := []string{"SHARD", "SEEN BY", "OWNER", "EPOCH", "STANDING", "SERVES", "LEASE", "LAST", "CONFIRMED", "MEMBERS"}
	return output.List(w, f, views, header, ownershipJSON.cells)
}

func (v ownershipJSON) cells() []any {
	if v.Note != "" {
		what, _, _ := strings.Cut(v.Note, ":") // the reason is long; the other formats have it
		return []any{v.Shard, v.Region, "", "", what}
	}
	var members []string
	for _, m := range v.Members {
		name := fmt.Sprintf("%s=%d", m.Region, m.Member)
		if m.State != "copy" {
			name += " (" + m.State + ")"
		}
		members = append(members, name)
	}
	return []any{v.Shard, v.Region, v.Owner, cli.EpochText(v.Epoch), v.Standing, v.Serves, time.Duration(v.Lease) * time.Millisecond, v.Last, v.Confirmed,
		strings.Join(members, ", ")}
}

type flipJSON struct {
	Shard    uint32 `json:"shard"`
	From     string `json:"from,omitempty"`
	To       string `json:"to"`
	Epoch    uint64 `json:"epoch,omitempty"`
	Position uint64 `json:"position"` // the old owner's last one; the new owner began after it
	Pause    int64  `json:"pause_us"`
	// Certificate compares the state of both regions at that position.
	Certificate certificateJSON `json:"certificate"`
}

type certificateJSON struct {
	Equal bool       `json:"equal"`
	Given *stateJSON `json:"given,omitempty"` // state of the old owner
	Taken *stateJSON `json:"taken,omitempty"` // state of the new owner
	Note  string     `json:"note,omitempty"`  // why one of them is not known
}

type stateJSON struct {
	Rows     uint64 `json:"rows"`
	Sessions uint64 `json:"sessions"`
	Digest   string `json:"digest"`
}

func newStateJSON(s *watershedv1.HeldState) *stateJSON {
	if s == nil {
		return nil
	}
	return &stateJSON{s.GetRows(), s.GetSessions(), hex.EncodeToString(s.GetDigest())}
}

// text describes what a certificate shows. Equal states have no row count, which readers would take for that of their jobs.
func (c certificateJSON) text() string {
	switch {
	case c.Equal:
		return fmt.Sprintf("key-value tables match (digest %s)", c.Given.Digest)
	case c.Given != nil && c.Taken != nil:
		return fmt.Sprintf("NOT THE SAME THERE: %d rows (%s) and %d rows (%s)", c.Given.Rows, c.Given.Digest, c.Taken.Rows, c.Taken.Digest)
	}
	return "not compared: " + output.Printable(c.Note)
}

func newOwnerFlip() *cobra.Command {
	var s shardChoice
	var to string
	cmd := &cobra.Command{
		Use:   "flip",
		Short: "Switch shards over to another region (planned failover)",
		Long: "Transfer the ownership of one shard or all shards to another region. The owner stops accepting writes, waits until the\n" +
			"other region has replicated everything, and then releases the shard. No acknowledged write is lost. A flip that can't\n" +
			"be completed is rolled back automatically. With --all, shards that the region already owns are skipped, and the first\n" +
			"failure ends the command. It first runs the check of `region ready`, and flips nothing if the region can't write to a\n" +
			"sink or call a fold that works for the current owner.",
		Example: "  watershed owner flip --to eu-west --all --endpoint 127.0.0.1:7401",
	}
	cmd.Flags().StringVar(&to, "to", "", "the new owner")
	skipCheck := cmd.Flags().Bool("skip-check", false, "don't check whether the region is ready")
	s.flags(cmd, "all shards")
	return s.movesTo(cmd, &to, func(ctx context.Context, c *client.Client, f output.Format, shards []uint32) error {
		if !*skipCheck {
			if err := checkReady(ctx, cmd, c, to); err != nil {
				return err
			}
		}
		return flipAll(ctx, cmd, c, f, shards, to, s.all)
	})
}

// flipsAtOnce is how many shards are handed over at the same time: enough to finish soon, but few enough that shards without
// an owner need not wait for each other.
const flipsAtOnce = 4

// flipAll hands shards over until one fails. If lenient is true, it skips those that the region already owns.
func flipAll(ctx context.Context, cmd *cobra.Command, c *client.Client, f output.Format, shards []uint32, to string, lenient bool) error {
	flipping, until := errgroup.WithContext(ctx)
	flipping.SetLimit(flipsAtOnce)
	out := &syncWriter{w: cmd.OutOrStdout()}
	var unconfirmed atomic.Int64
	flip := func(shard uint32) error {
		if !lenient {
			return flipOne(ctx, out, c, f, shard, to)
		}
		views, err := c.Ownership(ctx, shard)
		if err != nil {
			return err
		}
		if !client.Owns(views, to) {
			if err := flipOne(ctx, out, c, f, shard, to); !client.IsOwner(err) {
				return err
			}
		}
		if client.OwnerUnconfirmed(views) {
			unconfirmed.Add(1)
		}
		return nil
	}
	for _, shard := range shards {
		flipping.Go(func() error {
			if until.Err() != nil { // another one has failed
				return nil
			}
			if err := flip(shard); err != nil {
				return fmt.Errorf("owner flip: %w", ofShard(shard, err))
			}
			return nil
		})
	}
	err := flipping.Wait()
	if n := unconfirmed.Load(); n > 0 { // no error, because an isolated region may well be the owner
		cli.Warn(cmd, to, []string{fmt.Sprintf("skipped %d of %d shards because this region is their last known owner, but it may be down or "+
			"have been replaced: not all regions respond. Check `watershed owner show`, and repeat the flip when they do", n, len(shards))})
	}
	return err
}

// syncWriter serializes the writes of several goroutines.
type syncWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (w *syncWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.w.Write(b)
}

// flipOne hands one shard over.
func flipOne(ctx context.Context, w io.Writer, c *client.Client, f output.Format, shard uint32, to string) error {
	out, err := c.Flip(ctx, shard, to)
	if err != nil {
		return err
	}
	x := flipJSON{Shard: shard, From: out.GetFrom(), To: to, Epoch: out.GetEpoch(), Position: out.GetPosition(), Pause: out.GetPauseUs()}
	cert := out.GetCertificate()
	x.Certificate = certificateJSON{cert.GetEqual(), newStateJSON(cert.GetGiven()), newStateJSON(cert.GetTaken()), cert.GetNote()}
	if f != output.Table {
		return output.Object(w, output.Lines, x)
	}
	if x.From == "" { // handed over by a try whose answer was lost, or by somebody else in the meantime
		_, err = fmt.Fprintf(w, "shard %d: %s owns it; %s\n", shard, output.Printable(to), x.Certificate.text())
		return err
	}
	_, err = fmt.Fprintf(w, "shard %d: %s -> %s, epoch %s -> %s, log to %s/%d, %s; %s\n", shard, output.Printable(x.From),
		output.Printable(to), cli.EpochText(out.GetFromEpoch()), cli.EpochText(x.Epoch), cli.EpochText(out.GetPositionEpoch()), x.Position,
		(time.Duration(x.Pause) * time.Microsecond).Round(100*time.Microsecond), x.Certificate.text())
	return err
}

// movesTo makes cmd a command that gives the chosen shards to the region of --to.
func (s *shardChoice) movesTo(cmd *cobra.Command, to *string, run func(context.Context, *client.Client, output.Format, []uint32) error) *cobra.Command {
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *to == "" {
			return cli.Usagef("owner %s needs --to REGION", cmd.Name())
		}
		return nil
	}
	cli.Calls(cmd, 30*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		shards, err := s.list(ctx, c, false)
		if err != nil {
			return err
		}
		return run(ctx, c, f, shards)
	})
	cmd.Flags().Lookup("timeout").Usage += ", for each shard"
	return cmd
}

// checkReady refuses a flip after which rows would wait, and warns of the region's other obstacles. A check that can't be made stops
// no flip: that may be the way out of the trouble.
func checkReady(ctx context.Context, cmd *cobra.Command, c *client.Client, to string) error {
	answer, err := c.Readiness(ctx)
	if err != nil {
		cli.Warn(cmd, to, []string{"it is not known whether it is ready: " + status.Convert(err).Message()})
	}
	if why := client.FlipObstacles(answer, to); len(why) > 0 {
		return fmt.Errorf("owner flip: the failover was not started, because sink output would stall in the new region. %s Fix the sink or pause its job, and try again. To fail over anyway, give --skip-check", strings.Join(why, " "))
	}
	for _, r := range answer.GetRegions() {
		for _, o := range r.GetObstacles() {
			if r.GetRegion() == to && o.GetLevel() == "warning" && o.GetCheck() != "region" { // of those the flip itself tells
				cli.Warn(cmd, to, []string{o.GetText()})
			}
		}
	}
	return nil
}
