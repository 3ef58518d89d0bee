package emission

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	cuts "github.com/watershed-db/watershed/region/shard/cut"
)

// A consistent job's cursor sums up the cut of its rows. A region that has gone back to an older state writes nothing until it has passed
// that cut, even with `partial`: the sink would go back too.

// cutSign stands before a cursor's Cut. Format 19 ignores what follows the fields of a cursor that Tells.
const cutSign = " & "

// partFormat is that of a cut.Part in a cursor.
const partFormat = "%s %d %d %d"

// inputsOf names the topics of a job. Cuts of other topics can't be compared.
func inputsOf(p *plan.Plan) string {
	topics := lists.Map(p.Sources(), func(in plan.Input) string { return in.Topic })
	slices.Sort(topics)
	return fmt.Sprintf("%x", xxh3.HashString(strings.Join(slices.Compact(topics), " ")))
}

// describeCut returns a cursor's Cut: the job's inputs and the parts, separated by commas.
func describeCut(g *shard.Generation) string {
	if !g.Plan.Consistent {
		return ""
	}
	texts := []string{inputsOf(g.Plan)}
	for _, p := range g.CutParts() {
		texts = append(texts, fmt.Sprintf(partFormat, p.Origin, p.Offsets, p.Time, p.Newest))
	}
	return strings.Join(texts, ",")
}

// checkCut fails with errReplaying while a generation lacks records of a cursor's Cut. Only an operator can give those of a region up.
func (r *runner) checkCut(st *shard.State, g *shard.Generation, described string) error {
	texts := strings.Split(described, ",")
	if !g.Plan.Consistent || texts[0] != inputsOf(g.Plan) || (st.Paused(g) && !st.Serves(g)) {
		return nil
	}
	awaited := g.Among(st.Members(r.e.c.Replica.Config()))
	for _, text := range texts[1:] {
		var p cuts.Part
		if _, err := fmt.Sscanf(text, partFormat, &p.Origin, &p.Offsets, &p.Time, &p.Newest); err != nil {
			return fmt.Errorf("the last committed position stored in the sink is corrupt: %q is no part of a cut: %w", text, err)
		}
		givenUp := r.e.c.Away != nil && slices.Contains(r.e.c.Away(), p.Origin)
		if slices.Contains(awaited, p.Origin) && !givenUp && !g.CutPasses(p) {
			return fmt.Errorf("%w with the records of %s. If that region is lost, `watershed region away %[2]s` lets the sink go back", errReplaying, p.Origin)
		}
	}
	return nil
}
