package ownercmd

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewConflicts returns `watershed conflicts`.
func NewConflicts() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "conflicts",
		Short: "List, replay or discard the writes that were lost in a failover",
		Long: "Each region has a divergence ledger. It lists the writes to owned tables that clients made in that region, and that\n" +
			"the new owner did not have after a failover. An entry stays until you replay or discard it, or until it turns out that\n" +
			"the write was not lost. The operation `catalog` marks a version of a job or table that is set aside with its state,\n" +
			"because another region changed it at the same time.",
		Example: "  watershed conflicts list --endpoint 127.0.0.1:7401",
	}, newConflictsList(), newConflictsShow(), newConflictsReplay(), newConflictsDiscard())
}

// catalogOperation marks a version of a job or table that a fork of the catalog has set aside.
const catalogOperation = "catalog"

// conflictJSON is a ledger entry in the output.
type conflictJSON struct {
	ID        string   `json:"id"`
	Regions   []string `json:"regions"` // regions whose ledgers hold it
	Shard     uint32   `json:"shard"`
	Table     string   `json:"table"` // "" if it was dropped
	Key       string   `json:"key"`
	Operation string   `json:"operation"`
	Time      *string  `json:"time"`
	Epoch     string   `json:"epoch"`
	Position  uint64   `json:"position"`
	By        string   `json:"by_epoch"`
	Bytes     uint64   `json:"value_bytes"`
	Doubt     bool     `json:"doubt"` // it is no longer known whether the surviving history holds the write
	Settled   bool     `json:"settled"`
	Reason    string   `json:"reason,omitempty"`
}

func newConflictJSON(c *watershedv1.Conflict) conflictJSON {
	out := conflictJSON{ID: c.GetId(), Regions: c.GetRegions(), Shard: c.GetShard(), Table: c.GetTable(), Operation: c.GetOperation(),
		Epoch: cli.EpochText(c.GetEpoch()), Position: c.GetPosition(), By: cli.EpochText(c.GetByEpoch()), Bytes: c.GetValueBytes(),
		Doubt: c.GetDoubt(), Settled: c.GetSettled(), Reason: c.GetReason()}
	if c.GetKey() != nil {
		out.Key = keyText(c.GetKey())
	}
	if c.GetKey() != nil && c.GetOperation() != catalogOperation {
		out.Time = output.TimeOrNull(c.GetTimeMs())
	}
	return out
}

// keyText prints a key of a table.
func keyText(v *watershedv1.Value) string {
	switch k := v.GetKind().(type) {
	case *watershedv1.Value_Bool:
		return strconv.FormatBool(k.Bool)
	case *watershedv1.Value_Int:
		return strconv.FormatInt(k.Int, 10)
	case *watershedv1.Value_Float:
		return strconv.FormatFloat(k.Float, 'g', -1, 64)
	case *watershedv1.Value_Big:
		return k.Big
	case *watershedv1.Value_Text:
		return k.Text
	}
	return "null"
}

func (c conflictJSON) cells() []any {
	state := "open"
	if c.Settled {
		state = "discarded: " + c.Reason
	} else if c.Doubt {
		state = "open, may stand"
	}
	return []any{c.ID, c.Table, c.Key, c.Operation, c.Bytes, c.Time, strings.Join(c.Regions, ", "), state}
}

func newConflictsList() *cobra.Command {
	var settled bool
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the lost writes in all regions' ledgers",
		Example: "  watershed conflicts list --settled --endpoint 127.0.0.1:7401",
	}
	cmd.Flags().BoolVar(&settled, "settled", false, "also list discarded entries")
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, _ []string) error {
		answer, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{Settled: settled})
		if err != nil {
			return fmt.Errorf("conflicts list: %w", err)
		}
		if err := printConflicts(cmd.OutOrStdout(), f, answer); err != nil {
			return err
		}
		for _, region := range answer.GetMissing() {
			fmt.Fprintf(cmd.ErrOrStderr(), "region %s did not answer: the entries of its ledger are not listed\n", region)
		}
		if answer.GetMore() {
			fmt.Fprintln(cmd.ErrOrStderr(), "there are more entries than listed")
		}
		return nil
	})
}

func printConflicts(w io.Writer, f output.Format, answer *watershedv1.ConflictsResponse) error {
	list := append([]conflictJSON{}, lists.Map(answer.GetConflicts(), newConflictJSON)...)
	if f == output.JSON {
		return output.Object(w, f, struct {
			Conflicts []conflictJSON `json:"conflicts"`
			Missing   []string       `json:"missing"`
		}{list, append([]string{}, answer.GetMissing()...)})
	}
	return output.List(w, f, list, []string{"ID", "TABLE", "KEY", "OPERATION", "BYTES", "TIME", "REGIONS", "STATE"}, conflictJSON.cells)
}

// shownConflictJSON is a ledger entry with its values, as text or, if they are not text, as base64.
type shownConflictJSON struct {
	conflictJSON
	Value  any `json:"value"`  // null for a delete
	Before any `json:"before"` // null if there was none
}

func lostValue(b []byte) any {
	if utf8.Valid(b) {
		return string(b)
	}
	return b
}

func newConflictsShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show ID",
		Short:   "Show a lost write, and what it replaced",
		Example: "  watershed conflicts show 3-2@1-17 --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		answer, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{Id: args[0], Settled: true})
		if err != nil {
			return fmt.Errorf("conflicts show: %w", err)
		}
		if len(answer.GetConflicts()) == 0 {
			return fmt.Errorf("conflicts show: no reachable region lists a conflict with the id %s; `watershed conflicts list` shows the ids", args[0])
		}
		x := answer.GetConflicts()[0]
		out := shownConflictJSON{conflictJSON: newConflictJSON(x)}
		if x.GetOperation() == "put" || x.GetOperation() == catalogOperation {
			out.Value = lostValue(x.GetValue())
		}
		if x.GetHadBefore() {
			out.Before = lostValue(x.GetBefore())
		}
		if f == output.Table {
			f = output.JSON
		}
		return output.Object(cmd.OutOrStdout(), f, out)
	})
}

func newConflictsReplay() *cobra.Command {
	var anyway bool
	cmd := &cobra.Command{
		Use:   "replay ID",
		Short: "Apply a lost write again",
		Long: "Apply a lost write again at the shard's owner. If the write had a condition that no longer holds, the exit status is\n" +
			"1. The write is applied only once, even if the client that made it also retries it. A version of a job\n" +
			"or table takes the place of the present one, which is then listed instead.",
		Example: "  watershed conflicts replay 3-2@1-17 --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&anyway, "anyway", false, "replay even if the row has changed since")
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		answer, err := c.ReplayConflict(ctx, args[0], anyway)
		if err != nil {
			return fmt.Errorf("conflicts replay: %w", err)
		}
		if !answer.GetApplied() {
			return fmt.Errorf("conflicts replay: the write that was lost in a failover was not applied again, because region %s, which now owns its key, rejected it: %s", answer.GetOwner(), answer.GetVerdict())
		}
		return nil
	})
}

func newConflictsDiscard() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:     "discard ID --reason TEXT",
		Short:   "Discard a lost write, or a version of a job or table with its state",
		Example: "  watershed conflicts discard 3-2@1-17 --reason 'the driver has logged off' --endpoint 127.0.0.1:7401",
		Args:    cli.ExactArgs(1),
		PreRunE: func(*cobra.Command, []string) error {
			if strings.TrimSpace(reason) == "" {
				return cli.Usagef("conflicts discard needs --reason TEXT")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, which is kept in the ledger")
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, _ output.Format, args []string) error {
		answer, err := c.DiscardConflict(ctx, args[0], reason)
		if err != nil {
			return fmt.Errorf("conflicts discard: %w", err)
		}
		for _, region := range answer.GetMissing() {
			fmt.Fprintf(cmd.ErrOrStderr(), "region %s did not answer: its ledger may still hold it\n", region)
		}
		return nil
	})
}
