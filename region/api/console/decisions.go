package console

import (
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	decisionsPath = Prefix + "decisions"
	maxLostWrites = 50  // on the page
	maxQuoted     = 200 // characters of a key or value
)

// decisionKinds describes the kinds of findings that wait for a decision, in the order of the page.
var decisionKinds = []decisionGroup{
	{Kind: "outage", Title: "Outages", Means: "Regions or logs that are down"},
	{Kind: "conflict", Title: "Lost writes", Means: "Writes that were lost in a failover"},
	{Kind: "source", Title: "Stopped sources", Means: "Partitions that were truncated, recreated or changed after they were read, or whose next record a job can't apply"},
	{Kind: "replica", Title: "Damaged replicas", Means: "Out of service until they are rebuilt"},
	{Kind: "held", Title: "Held rows", Means: "Rows that are ready, but not delivered to a sink"},
	{Kind: "resync", Title: "Regions that stay behind", Means: "Nothing proves that they have read the same records"},
}

type decisionsPage struct {
	Groups  []decisionGroup
	Unknown []string
}

type decisionGroup struct {
	Kind, Title, Means string
	Findings           []*watershedv1.Finding
	Writes             []lostWrite
	More               bool // than are listed
}

type lostWrite struct {
	*watershedv1.Conflict
	KeyText string
}

func loadDecisions(v *visit) (view, error) {
	o, err := v.overview()
	if err != nil {
		return view{}, err
	}
	var p decisionsPage
	answer := answerTo(o, "decisions")
	for _, f := range answer.GetFindings() {
		if f.Kind == unknown {
			p.Unknown = append(p.Unknown, f.Text)
		}
	}
	for _, g := range decisionKinds {
		g.Findings = lists.Filter(answer.GetFindings(), func(f *watershedv1.Finding) bool { return f.Kind == g.Kind })
		if len(g.Findings) == 0 {
			continue
		}
		g.More = int(answer.Counts[g.Kind]) > len(g.Findings)
		if g.Kind == "conflict" {
			p.Unknown = append(p.Unknown, g.listWrites(v)...)
		}
		p.Groups = append(p.Groups, g)
	}
	return view{Title: "Decisions", Lead: "Problems that need an operator, each with the command that resolves it.", Data: p}, nil
}

// listWrites adds the entries of the ledgers. It returns a sentence for each part that is missing.
func (g *decisionGroup) listWrites(v *visit) []string {
	ledger, err := v.cluster().Conflicts(v.ctx, &watershedv1.ConflictsRequest{})
	if err != nil {
		return []string{"The lost writes can't be listed: " + status.Convert(err).Message()}
	}
	g.More = ledger.More || len(ledger.Conflicts) > maxLostWrites
	for _, c := range ledger.Conflicts[:min(len(ledger.Conflicts), maxLostWrites)] {
		g.Writes = append(g.Writes, lostWrite{c, keyText(c)})
	}
	return lists.Map(ledger.Missing, func(region string) string {
		return "The conflict ledger of " + region + " is not listed, since it has not answered."
	})
}

func keyText(c *watershedv1.Conflict) string {
	key, err := output.Value(c.Key)
	if err != nil {
		return "?"
	}
	return shortened(string(key), maxQuoted)
}

// unheard returns a sentence about the regions that have missed a decision, or "".
func unheard(regions []string) string {
	if len(regions) == 0 {
		return ""
	}
	return " No answer came from " + strings.Join(regions, ", ") + "."
}

var replayWrite = action{watershedv1.ClusterService_ReplayConflict_FullMethodName, func(v *visit) (proposal, error) {
	const refuse, overwrite = "Don't replay", "Replay anyway"
	id, anyway := v.FormValue("id"), v.FormValue("changed") == overwrite
	ledger, err := v.cluster().Conflicts(v.ctx, &watershedv1.ConflictsRequest{Id: id})
	if err != nil {
		return proposal{}, err
	}
	c, ok := lists.Find(ledger.Conflicts, func(c *watershedv1.Conflict) bool { return c.Id == id })
	if !ok {
		return proposal{}, status.Errorf(codes.NotFound, "The write %.50q is not in any region's conflict ledger (the list of writes lost in a failover).%s", id, unheard(ledger.Missing))
	}
	what := fmt.Sprintf("It is a %s of the key %s in table %s", c.Operation, keyText(c), c.Table)
	if c.Operation == "put" {
		what += fmt.Sprintf(", with the value %q", shortened(string(c.Value), maxQuoted))
	}
	p := proposal{
		Title:   "Replay the lost write " + id,
		Effect:  []string{"Repeats the write at the shard's owner. It counts once, even if its client retries it too.", what + "."},
		Fields:  []field{{Name: "changed", Label: "If it had a condition, and the row has changed since", Value: refuse, Options: []string{refuse, overwrite}}},
		Command: []string{"conflicts", "replay", id},
		Button:  "Replay",
		run: func() (string, error) {
			out, err := v.cluster().ReplayConflict(v.ctx, &watershedv1.ReplayConflictRequest{Id: id, Anyway: anyway})
			if err == nil && !out.Applied {
				err = status.Errorf(codes.FailedPrecondition, "The lost write %s was not replayed. Region %s, which owns its shard, rejected the write: %s", id, out.Owner, out.Verdict)
			}
			return fmt.Sprintf("Region %s has applied the write.", out.GetOwner()), err
		},
	}
	if anyway {
		p.Command, p.Fields[0].Value = append(p.Command, "--anyway"), overwrite
	}
	return p, nil
}}

var discardWrite = action{watershedv1.ClusterService_DiscardConflict_FullMethodName, func(v *visit) (proposal, error) {
	id, reason := v.FormValue("id"), v.FormValue("reason")
	return proposal{
		Title:   "Discard the lost write " + id,
		Effect:  []string{"Discards the write in every region whose ledger holds it. The table stays as it is, and the ledger keeps your reason."},
		Fields:  []field{{Name: "reason", Label: "Reason", Value: reason, Required: true}},
		Command: []string{"conflicts", "discard", id, "--reason", reason},
		Button:  "Discard", Danger: true,
		run: func() (string, error) {
			out, err := v.cluster().DiscardConflict(v.ctx, &watershedv1.DiscardConflictRequest{Id: id, Reason: reason})
			return "The write is discarded." + unheard(out.GetMissing()), err
		},
	}, nil
}}

var sealSource = action{watershedv1.ClusterService_SealSource_FullMethodName, func(v *visit) (proposal, error) {
	source := v.FormValue("source")
	return proposal{
		Title: "Seal " + source,
		Effect: []string{
			"First reads the records that only copies of the log still hold. Then every region takes over what the most advanced one has, " +
				"and accepts no more records of this incarnation.",
			"The source continues from the log's current start. If the log still holds records that were processed, they count again: " +
				"then use the command, with --from. A seal can't be undone.",
		},
		Command: []string{"source", "seal", source},
		Button:  "Seal", Danger: true,
		run: func() (string, error) {
			out, err := v.cluster().SealSource(v.ctx, &watershedv1.SealSourceRequest{Source: source})
			var said []string
			for _, s := range out.GetSources() {
				if s.Problem != "" {
					return "", status.Errorf(codes.FailedPrecondition, "Partition %s could not be sealed (marked as ended): %s", s.Source, s.Problem)
				}
				said = append(said, sealed(s))
			}
			return strings.Join(said, " ") + unheard(out.GetMissing()), err
		},
	}, nil
}}

func sealed(s *watershedv1.SealedSource) string {
	said := fmt.Sprintf("%s is sealed at offset %d.", s.Source, s.End)
	if s.Whole < s.End {
		said += fmt.Sprintf(" From offset %d on, some shards may lack records.", s.Whole)
	}
	if len(s.Silent) > 0 {
		said += " Later records that only " + strings.Join(s.Silent, ", ") + " had are discarded."
	}
	for _, p := range s.Pipes {
		said += fmt.Sprintf(" Pipe %s stopped at offset %d.", p.Pipe, p.Offset)
	}
	return said
}

var resyncRegion = action{watershedv1.ClusterService_ResyncRegion_FullMethodName, func(v *visit) (proposal, error) {
	region := v.FormValue("region")
	return proposal{
		Title: "Resync " + region,
		Effect: []string{"Lets " + region + " take the other regions' states, without proof that all have read the same records.",
			"If they have not, the records that only " + region + " has counted are lost."},
		Command: []string{"region", "resync", region},
		Button:  "Resync", Danger: true,
		run: func() (string, error) {
			out, err := v.cluster().ResyncRegion(v.ctx, &watershedv1.ResyncRegionRequest{Region: region})
			return fmt.Sprintf("%s now takes the state of %s.", region, plural(len(out.GetShards()), "shard")), err
		},
	}, nil
}}

var declareAway = action{watershedv1.ClusterService_RegionAway_FullMethodName, func(v *visit) (proposal, error) {
	region := v.FormValue("region")
	return proposal{
		Title: "Declare " + region + " away",
		Effect: []string{
			"Jobs that wait for " + region + " send windows without its newer records, with complete: false, and send them again " +
				"when they are complete. Folds keep waiting.",
			"This removes nothing, and ends by itself once the region's sources have caught up or are idle.",
		},
		Command: []string{"region", "away", region},
		Button:  "Declare away",
		run: func() (string, error) {
			out, err := v.cluster().RegionAway(v.ctx, &watershedv1.RegionAwayRequest{Region: region})
			said := region + " is away."
			if n := len(out.GetShards()); n > 0 {
				said += fmt.Sprintf(" It still owns %s, whose rows need: watershed owner force --to %s --all", plural(n, "shard"), out.GetFrom())
			}
			return said, err
		},
	}, nil
}}
