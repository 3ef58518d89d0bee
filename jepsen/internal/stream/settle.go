package stream

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Violation is what no waiting mends.
type Violation struct {
	Promise verdict.Promise
	stage.Mismatch
}

// Violates returns a *Violation.
func Violates(p verdict.Promise, summary string, records ...string) error {
	return &Violation{p, stage.Mismatch{Summary: summary, Records: records}}
}

// Settle judges an output until it is right, and reports whether it has become so. judge returns how many things are right, or:
//   - a *Violation, which is recorded at once;
//   - a *stage.Mismatch if the output looks finished and is wrong, which breaks p if it stays;
//   - any other error if the output is behind, which breaks Drain if it stays.
func Settle(ctx context.Context, s *stage.Stage, p verdict.Promise, what string, judge func(context.Context) (int, error)) bool {
	var right int
	var err error
	try := func(ctx context.Context) error {
		if right, err = judge(ctx); errors.As(err, new(*Violation)) {
			return nil
		}
		return err
	}
	arrived := s.Eventually(ctx, verdict.Drain, what, func(ctx context.Context) error {
		if err := try(ctx); !errors.As(err, new(*stage.Mismatch)) {
			return err
		}
		return nil
	})
	if !arrived || errors.As(err, new(*stage.Mismatch)) && !s.Eventually(ctx, p, what, try) {
		return false
	}
	if v, ok := errors.AsType[*Violation](err); ok {
		s.Verdicts.Violated(v.Promise, what+": "+v.Summary, v.Records...)
		return false
	}
	s.Verdicts.Held(verdict.Drain, 1)
	s.Verdicts.Held(p, right)
	return true
}

// SettleRows waits until a job has read logs to their ends in every region, and compares its rows with the oracle's.
func SettleRows(ctx context.Context, s *stage.Stage, job string, logs []oracle.Partition, want []oracle.Row) bool {
	ends := Offsets{}
	for _, log := range logs {
		if n := len(log.Records); n > 0 {
			ends[oracle.Source{Region: log.Region, Topic: log.Topic, Partition: log.Number}] = log.Records[n-1].Offset + 1
		}
	}
	for _, r := range s.Cluster.DataRegions() {
		what := fmt.Sprintf("the rows of %s in %s", job, r.Name)
		c, err := s.Client(r.Nodes)
		if err != nil {
			s.Verdicts.Undecided(verdict.Answers, fmt.Sprintf("%s: %v", what, err))
			return false
		}
		if !Settle(ctx, s, verdict.Answers, what, func(ctx context.Context) (int, error) {
			a, err := Scan(ctx, c, &watershedv1.Selection{Job: job})
			if err != nil {
				return 0, err
			}
			return len(want), a.final(ends, want)
		}) {
			return false
		}
	}
	return true
}

// final judges an answer that must have certain rows once it has reached the ends of the logs.
func (a Answer) final(ends Offsets, want []oracle.Row) error {
	if err := a.Reached(ends); err != nil {
		return err
	}
	if m, wrong := errors.AsType[*stage.Mismatch](Compare(a.Rows, want)); wrong {
		return &Violation{verdict.Answers, *m}
	}
	return nil
}

// Origin names a record as the headers `source` and `offset` of its copies do.
func Origin(region, topic string, partition int, offset int64) string {
	return fmt.Sprintf("%s/%s/%d@%d", region, topic, partition, offset)
}

// Origin returns the record that a side output or a pipe has made this one from.
func (r Record) Origin() string { return r.Headers["source"] + "@" + r.Headers["offset"] }

// CheckCopies judges a side output as Settle asks. It must have each wanted record once, unchanged, and with a reason. want has
// the values by their Origin.
func CheckCopies(got []Record, want map[string][]byte) (int, error) {
	seen := map[string]Record{}
	for _, r := range got {
		value, wanted := want[r.Origin()]
		switch first, twice := seen[r.Origin()]; {
		case !wanted:
			return 0, Violates(verdict.Output, "it has a record that does not belong there", r.String())
		case twice:
			return 0, Violates(verdict.Output, "it has a record twice", first.String(), r.String(),
				fmt.Sprintf("written by %+v and %+v", first.Producer, r.Producer))
		case !bytes.Equal(r.Value, value) || r.Headers["reason"] == "":
			return 0, Violates(verdict.Output, "a record is changed, or has no reason", "got  "+r.String(), "want "+string(value))
		}
		seen[r.Origin()] = r
	}
	first := ""
	for origin := range want {
		if _, ok := seen[origin]; !ok && (first == "" || origin < first) {
			first = origin
		}
	}
	if first != "" {
		return 0, fmt.Errorf("%d of %d records are missing, such as %s", len(want)-len(seen), len(want), first)
	}
	return len(want), nil
}

// SettleCopies waits until a side output has all wanted records, and judges it by CheckCopies.
func (t *Topic) SettleCopies(ctx context.Context, want map[string][]byte) bool {
	return Settle(ctx, t.stage, verdict.Output, "the side output "+t.Name, func(ctx context.Context) (int, error) {
		if err := t.CatchUp(ctx); err != nil {
			return 0, err
		}
		return CheckCopies(withoutContinued(t.Records(), t.continued), want)
	})
}

// announcingFormat is the first shard format of the builds that log which sources they continue.
const announcingFormat = 17

// continued reports whether a region has continued another region's source.
func (t *Topic) continued(region, source string) bool {
	if t.stage.Formats[0] < announcingFormat {
		return t.stage.Schedule.Has(schedule.Mirror)
	}
	return t.stage.Cluster.Region(region).Nodes.Logged("is continued from its copy here: source=" + source + " ")
}

// withoutContinued leaves out the copy of a record in a second region, if one of the two has continued the record's source. It
// can't know what the other had written by then (docs/reference/sinks.md).
func withoutContinued(copies []Record, continued func(region, source string) bool) []Record {
	first := map[string]string{}
	excused := map[[3]string]bool{}
	return lists.Filter(copies, func(r Record) bool {
		other, source := cmp.Or(first[r.Origin()], r.Region), r.Headers["source"]
		if first[r.Origin()] = other; other == r.Region {
			return true
		}
		key := [3]string{other, r.Region, source}
		if !excused[key] {
			excused[key] = continued(other, source) || continued(r.Region, source)
		}
		return !excused[key]
	})
}
