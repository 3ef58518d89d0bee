package inspectcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/jobview"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// NewSource returns `watershed source`.
func NewSource() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "source",
		Short: "Show the offsets and lag of partitions, and resume one that has stopped",
		Long: "In these commands, a source is one partition of a job's topic, in the region whose Kafka cluster has it:\n" +
			"REGION/TOPIC/PARTITION. It stops if the partition no longer matches what was read before, for example because the\n" +
			"topic was deleted and recreated. It also stops at a record that the job can't apply.",
		Example: "  watershed source show --endpoint 127.0.0.1:7401",
	}, newSourceShow(), newSourceSkip(), newSourceSeal())
}

// regionProgressJSON is one region's progress in a job's source.
type regionProgressJSON struct {
	ID  string `json:"source"`
	Job string `json:"job"`
	In  string `json:"in"` // the region whose position this is
	jobview.Source
	Advice string `json:"advice,omitempty"` // what can be done about a stopped source
}

// advice says what can be done about a stopped source.
var advice = map[log.Cause]string{
	log.ArchiveFile:   "the archive has a hole: put the file back, or `source seal --from OFFSET` goes on behind it",
	log.TopicReplaced: "`source seal` goes on with the new topic; what the old one held beyond the offset is lost",
	log.RecordsGone:   "records were deleted before they were read: `source seal` goes on with what there is; raise the retention",
	log.Truncated:     "the log lost records that were read already: `source seal --from OFFSET` goes on behind them",
	log.Rewritten:     "other records stand where some were read already: `source seal --from OFFSET` goes on with the first of them",
	log.UnusableCopy:  "have `watershed mirror` copy the topic",
	log.ForeignCopies: "reconfigure MirrorMaker, and `source seal --from OFFSET` goes on behind its copies",
	log.UnknownTopic:  "make the topic, or have it mirrored where this is a copy",
}

func newSourceShow() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show [SOURCE]",
		Short: "Show each region's offset and lag in each partition",
		Long: "Show how far every region has read each partition, its lag, and which node reads it: for all jobs, one partition, or\n" +
			"one topic. The node belongs to the partition's own region or, while that region is lost, to another region that reads\n" +
			"the mirror's copy.",
		Example: "  watershed source show us-east/rides/3 --endpoint 127.0.0.1:7401",
		Args:    cobra.MaximumNArgs(1),
	}
	return cli.Calls(cmd, 10*time.Second, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		regions, err := c.Sources(ctx)
		if err != nil {
			return fmt.Errorf("source show: %w", err)
		}
		list := []regionProgressJSON{}
		for _, r := range regions {
			if r.GetNote() != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "region %s: %s\n", r.GetRegion(), r.GetNote())
			}
			list = append(list, standsOf(r)...)
		}
		if len(args) > 0 {
			if list = only(list, args[0]); len(list) == 0 {
				return fmt.Errorf("no job reads %s; `watershed source show` lists the partitions that jobs read", args[0])
			}
		}
		return output.List(cmd.OutOrStdout(), f, list, []string{"SOURCE", "JOB", "IN", "OFFSET", "BEHIND", "WATERMARK", "WORKER", "STATE"}, regionProgressJSON.cells)
	})
}

func standsOf(r *watershedv1.RegionSources) (list []regionProgressJSON) {
	for _, j := range r.GetJobs() {
		for _, s := range j.GetSources() {
			x := regionProgressJSON{Job: j.GetName(), In: r.GetRegion(), Source: jobview.NewSource(s)}
			x.ID, x.Advice = x.Source.ID(), advice[log.Cause(x.StopCause).OrFrom(x.Stopped)]
			list = append(list, x)
		}
	}
	return list
}

// only returns the entries about one source, about all its incarnations if none is named, or about a region's topic.
func only(list []regionProgressJSON, source string) []regionProgressJSON {
	return slices.DeleteFunc(list, func(x regionProgressJSON) bool {
		return x.ID != source && !strings.HasPrefix(x.ID, source+"@") && !strings.HasPrefix(x.ID, source+"/")
	})
}

func (x regionProgressJSON) cells() []any {
	state := x.State()
	if x.Expired > 0 {
		state += fmt.Sprintf(", %d records expired", x.Expired)
	}
	if x.Advice != "" {
		state += ". " + strings.ToUpper(x.Advice[:1]) + x.Advice[1:]
	}
	if x.Stopped == "" && x.Worker == "" && !x.Sealed {
		state = "from " + x.Region
	}
	return []any{x.ID, x.Job, x.In, x.Offset, x.Behind, x.Watermark, x.Worker, state}
}

// sealedJSON is a sealed log.
type sealedJSON struct {
	Source      string   `json:"source"`
	Incarnation uint32   `json:"incarnation"`
	End         int64    `json:"end"`   // of the sealed incarnation
	First       *int64   `json:"first"` // of the next incarnation; null if its region has not decided yet
	Whole       int64    `json:"whole"` // from here to end, some shards may lack records
	Silent      []string `json:"silent"`
	// Pipes has, for each pipe that reads the log, the offset from which it has not read the sealed incarnation.
	Pipes map[string]int64 `json:"pipes,omitempty"`
}

func newSourceSeal() *cobra.Command {
	var from int64
	var in watershedv1.SealSourceRequest
	cmd := &cobra.Command{
		Use:   "seal SOURCE",
		Short: "Resume a partition that stopped because it was recreated, truncated or rewritten",
		Long: "Seal a stopped partition: declare where its current incarnation (its lifetime so far) ends. First, records that remain\n" +
			"only in mirrored copies are read. Then every region adopts the state of the most advanced region, and accepts no more\n" +
			"records of this incarnation. The partition is then read as the next incarnation, from its current start or from\n" +
			"--from. REGION/TOPIC seals all stopped partitions of a topic. A majority of the regions must agree. A seal can't be\n" +
			"undone. If the command fails, or its outcome is unknown, run the same command again.",
		Example: "  watershed source seal us-east/rides/3 --endpoint 127.0.0.1:7401\n" +
			"  watershed source seal us-east/rides --endpoint 127.0.0.1:7401",
		Args: cli.ExactArgs(1),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "offset of the first record to process, if the partition still has records that were processed")
	cmd.Flags().BoolVar(&in.LeaveCopies, "leave-copies", false, "don't first read the records that remain only in other regions' mirrored copies")
	cmd.Flags().BoolVar(&in.Lost, "lost", false, "seal without the partition's region if it does not respond; the partition is read again when the region returns")
	return cli.Calls(cmd, time.Minute, func(ctx context.Context, c *client.Client, f output.Format, args []string) error {
		in.Source = args[0]
		if cmd.Flags().Changed("from") {
			in.From = &from
		}
		answer, err := c.SealSource(ctx, &in)
		if err != nil {
			return fmt.Errorf("seal %s: %w", args[0], err)
		}
		return showSealed(cmd, f, answer)
	})
}

// showSealed prints what was sealed, and what was given up. It fails if a partition was not sealed.
func showSealed(cmd *cobra.Command, f output.Format, answer *watershedv1.SealSourceResponse) error {
	warn := func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	var list []sealedJSON
	var failed []string
	for _, s := range answer.GetSources() {
		if s.GetProblem() != "" {
			warn("%s is not sealed: %s", s.GetSource(), s.GetProblem())
			failed = append(failed, s.GetSource())
			continue
		}
		x := sealedJSON{Source: s.GetSource(), Incarnation: s.GetIncarnation(), End: s.GetEnd(), Whole: s.GetWhole(),
			Silent: append([]string{}, s.GetSilent()...), Pipes: map[string]int64{}}
		if s.GetFirst() >= 0 {
			x.First = &s.First
		}
		if list = append(list, x); x.Whole < x.End {
			warn("%s: some shards were not given all records from offset %d on: what they lack is given up", x.Source, x.Whole)
		}
		if len(x.Silent) > 0 {
			warn("%s: what %s alone had taken beyond offset %d is given up", x.Source, strings.Join(x.Silent, ", "), x.End)
		}
		for _, p := range s.GetPipes() {
			x.Pipes[p.GetPipe()] = p.GetOffset()
			missed := "any records that the log had from there on"
			if p.GetOffset() < x.End {
				missed = fmt.Sprintf("the records from there up to offset %d, which others have read, and any later ones", x.End)
			}
			warn("%s: pipe %s stopped at offset %d, and reads no copies: it misses %s", x.Source, p.GetPipe(), p.GetOffset(), missed)
		}
	}
	for _, region := range answer.GetMissing() {
		warn("region %s has yet to hear of it", region)
	}
	cli.WarnUnreplicated(cmd, "seal", answer.GetMissing())
	if err := printSealed(cmd.OutOrStdout(), f, list); err != nil || len(failed) == 0 {
		return err
	}
	return fmt.Errorf("not sealed: %s", strings.Join(failed, ", "))
}

func printSealed(w io.Writer, f output.Format, list []sealedJSON) error {
	if f != output.Table {
		return output.Objects(w, f, list)
	}
	for _, x := range list {
		next := "when its region is back"
		if x.First != nil {
			next = fmt.Sprintf("from offset %d", *x.First)
		}
		if _, err := fmt.Fprintf(w, "%s is sealed at offset %d, and goes on as incarnation %d %s\n", x.Source, x.End, x.Incarnation, next); err != nil {
			return err
		}
	}
	return nil
}
