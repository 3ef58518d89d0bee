package matrix

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/coverage"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func newTable() *coverage.Table {
	subjects := slices.Compact(lists.Map(kinds, func(k kind) string { return k.subject }))
	return &coverage.Table{Subjects: append(subjects, lists.Strings(readers)...), Operations: operations}
}

// cover adds the pairs of a job whose rows were all right.
func (w *workload) cover(ctx context.Context, table *coverage.Table, j *job) {
	shown, err := j.show(ctx)
	if err != nil {
		return
	}
	seen, met := j.sightings(), slices.Clone(j.commands)
	for _, f := range w.stage.Journal.Faults() {
		if isFault(f) {
			met = append(met, command{operation: f.Name, begin: f.Begin, end: f.End})
		}
	}
	for _, c := range met {
		if c.refused {
			table.Refuse(string(j.file.second), c.operation, "such a job needs all shards")
			continue
		}
		if c.err == nil {
			c.err = w.checkEffect(j, shown, c)
		}
		if c.err == nil {
			c.err = j.file.checkSpan(seen, j.file.flat(), c)
		}
		if c.err != nil {
			table.Miss(j.file.subject, c.operation, fmt.Sprintf("seed %d: %v", w.stage.Schedule.Seed, c.err))
			continue
		}
		table.Cover(j.file.subject, c.operation)
		for _, by := range lists.Filter(readers, func(by reader) bool { return j.file.checkSpan(seen, by, c) == nil }) {
			table.Cover(string(by), c.operation)
		}
	}
}

// isFault reports whether a step is an operation that has hit all jobs alike. They keep their own record of commands.
func isFault(f journal.Fault) bool {
	return f.Seen && slices.Contains(operations, f.Name) && !slices.Contains([]string{replace, rescale, pause}, f.Name)
}

// checkEffect returns an error unless an operation has left its mark on a job, as that is shown in the end.
func (w *workload) checkEffect(j *job, shown *watershedv1.Job, c command) error {
	isCaptured := j.file.family == captured
	isNew := func(s *watershedv1.JobSource) bool {
		p := s.GetPoint()
		return (isCaptured && p.GetPartition() > 0) || (p.GetPartition() == firstPartitions && p.GetOffset() > 0)
	}
	switch {
	case c.operation == rescale && int(shown.GetShards().GetCount()) != c.shards:
		return fmt.Errorf("its parallelism has stayed %d", shown.GetShards().GetCount())
	case c.operation == addPartition && !slices.ContainsFunc(shown.GetSources(), isNew):
		return errors.New("it reads no new partition")
	case c.operation == trim && isCaptured && !w.capture.trimmed:
		return errors.New("its topics were not trimmed")
	}
	return nil
}

// checkSpan returns an error unless a reader has got rows that were judged, both before an operation and after it. After a replacement,
// they must be the new version's.
func (f file) checkSpan(seen []sighting, by reader, c command) error {
	var before, after bool
	for _, x := range seen {
		if x.by != by || len(x.rows) == 0 {
			continue
		}
		if r, err := f.parseRow(x.rows[0]); err == nil && !x.deletes && (r.version >= f.firstConsistent || c.operation == replace) {
			before, after = before || x.at < c.begin, after || (x.at > c.end && r.version >= c.version)
		}
	}
	switch {
	case !before:
		return fmt.Errorf("%s have no row before %.1f s", by, c.begin.Seconds())
	case !after:
		return fmt.Errorf("%s have no new row after %.1f s", by, c.end.Seconds())
	}
	return nil
}
