package folds

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// The checkers of this package answer as stream.Settle asks.

// checkEpochs judges what any fold has sent to a sink. A row may come again only under another epoch (docs/reference/sinks.md), which
// a slow machine is enough to cause. Within an epoch, a topic has each key's rows in their order.
func checkEpochs(sink outlet.Contents) error {
	if len(sink.Flaws) > 0 {
		return stream.Violates(verdict.Output, sink.Flaws[0], sink.Flaws[1:]...)
	}
	type name struct {
		versions.ID
		epoch uint64
	}
	type sequence struct {
		region, key string
		epoch       uint64
	}
	seen, last := map[name]outlet.Version{}, map[sequence]outlet.Version{}
	for _, v := range sink.Versions {
		n, s := name{v.ID, v.Rank.Epoch}, sequence{v.Region, v.ID.Key, v.Rank.Epoch}
		if first, twice := seen[n]; twice {
			return stream.Violates(verdict.Output, "a row is there twice in one epoch", first.String(), v.String())
		}
		if before, ok := last[s]; ok && v.Ordered && v.ID.Compare(before.ID) < 0 {
			return stream.Violates(verdict.Output, "a key's rows are out of order", before.String(), v.String())
		}
		seen[n], last[s] = v, v
	}
	return nil
}

// checkRows judges chain's rows in a sink. The fold answers the same each time, so no fault excuses another row.
func (m *model) checkRows(sink outlet.Contents) (int, error) {
	if err := checkEpochs(sink); err != nil {
		return 0, err
	}
	missing, newest := maps.Clone(m.rows), map[string]versions.ID{}
	// In the order of time, since the first wrong row explains the others.
	for _, v := range slices.SortedFunc(slices.Values(sink.Versions), func(a, b outlet.Version) int { return a.ID.Compare(b.ID) }) {
		v.ID.Generation = ""
		var got link
		err := json.Unmarshal([]byte(v.Text), &got)
		switch want, ok := m.rows[v.ID]; {
		case !ok:
			return 0, stream.Violates(verdict.Functions, "the model has no such row", v.String())
		case err != nil || got != want:
			return 0, stream.Violates(verdict.Functions, "a row is not the model's", "got  "+v.String(), "want "+m.describe(v.ID))
		}
		delete(missing, v.ID)
		newest[v.ID.Key] = v.ID
	}
	ids := slices.SortedFunc(maps.Keys(missing), versions.ID.Compare)
	switch {
	case slices.ContainsFunc(ids, func(id versions.ID) bool { return id.Compare(newest[id.Key]) > 0 }):
		return 0, fmt.Errorf("%d of %d rows are missing, first %s", len(ids), len(m.rows), m.describe(ids[0]))
	case len(ids) > 0:
		return 0, &stage.Mismatch{Summary: fmt.Sprintf("each key's last row is there, and %d earlier ones are not", len(ids)),
			Records: lists.Map(ids, m.describe)}
	case len(sink.Unfinished) > 0:
		return 0, &stage.Mismatch{Summary: sink.Unfinished[0], Records: sink.Unfinished[1:]}
	}
	return len(sink.Versions), nil
}

func (m *model) describe(id versions.ID) string {
	return fmt.Sprintf("%s at %s number %d: %+v", id.Key, time.UnixMilli(id.End).UTC().Format(time.RFC3339Nano), id.Number, m.rows[id])
}

// checkInvalid judges chain's side output, which has copies of invalid records and a line for each refusal. Those lines are sent
// as rows are, so they may come again under another epoch.
func (m *model) checkInvalid(got []stream.Record, invalid map[string][]byte) (int, error) {
	var copies []stream.Record
	seen, missing := map[[2]string]stream.Record{}, maps.Clone(m.refused)
	for _, r := range got {
		epoch, isRefusal := r.Headers["epoch"]
		if !isRefusal {
			copies = append(copies, r)
			continue
		}
		var line struct {
			Source string
			Offset int64
		}
		err := json.Unmarshal(r.Value, &line)
		origin := fmt.Sprint(line.Source, "@", line.Offset)
		if err != nil || !m.refused[origin] {
			return 0, stream.Violates(verdict.Functions, "the model does not refuse this event", r.String())
		}
		if first, twice := seen[[2]string{origin, epoch}]; twice {
			return 0, stream.Violates(verdict.Output, "a refusal is there twice in one epoch", first.String(), r.String())
		}
		seen[[2]string{origin, epoch}] = r
		delete(missing, origin)
	}
	n, err := stream.CheckCopies(copies, invalid)
	if err == nil && len(missing) > 0 {
		err = fmt.Errorf("%d of %d refusals are missing, such as %s", len(missing), len(m.refused), lists.SortedKeys(missing)[0])
	}
	return n + len(m.refused), err
}
