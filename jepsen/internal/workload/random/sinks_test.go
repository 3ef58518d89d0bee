package random

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// sent is a record of the row with the key k. A negative total stands for a tombstone.
type sent struct {
	k               string
	total, revision int
	partial         bool
}

func (s sent) value() []byte {
	if s.total < 0 {
		return nil
	}
	return fmt.Appendf(nil, `{"k":%q,"total":%d}`, s.k, s.total)
}

func TestEachWrongStreamOfFlatRowsIsFound(t *testing.T) {
	restored := []journal.Fault{{Forgot: &journal.Amnesia{Region: "east"}}}
	for name, c := range map[string]struct {
		form      form
		waits     bool
		faults    []journal.Fault
		corrected sent
		topic     []sent
		want      string // in the error
	}{
		"appended once":            {form: appends, topic: []sent{{"a", 5, 1, false}}},
		"appended twice":           {form: appends, topic: []sent{{"a", 5, 1, false}, {"a", 5, 2, false}}, want: "appended twice"},
		"twice after a restore":    {form: appends, faults: restored, topic: []sent{{"a", 5, 1, false}, {"a", 5, 1, false}}, want: "appended twice"},
		"never appended":           {form: appends, want: "missing"},
		"a correction went aside":  {form: appends, corrected: sent{k: "a", total: 5}, topic: []sent{{"a", 3, 1, false}}},
		"a correction is silent":   {form: appends, corrected: sent{k: "b", total: 5}, topic: []sent{{"a", 3, 1, false}}, want: "not expected"},
		"partial though it waits":  {form: appends, waits: true, topic: []sent{{"a", 5, 1, true}}, want: "waits for all regions"},
		"updated and completed":    {form: upserts, topic: []sent{{"a", 3, 1, true}, {"a", 5, 2, true}, {"a", 5, 2, false}}},
		"deleted":                  {form: upserts, topic: []sent{{"a", 5, 1, false}, {"b", 1, 1, false}, {"b", -1, 2, false}}},
		"not deleted":              {form: upserts, topic: []sent{{"a", 5, 1, false}, {"b", 1, 1, false}}, want: "not expected"},
		"unchanged":                {form: upserts, topic: []sent{{"a", 5, 1, false}, {"a", 5, 2, false}}, want: "have not changed"},
		"the same version":         {form: upserts, topic: []sent{{"a", 5, 1, false}, {"a", 5, 1, false}}, want: "there twice"},
		"an older version follows": {form: upserts, topic: []sent{{"a", 3, 2, false}, {"a", 5, 1, false}}, want: "after a higher one"},
	} {
		job := &spec{form: c.form, columns: []column{keyColumn, totalColumn}, key: []string{"k"}, windowed: true}
		s := sinks{spec: job, waits: c.waits, faults: c.faults, topics: map[string][]record{}}
		correction, _ := job.parseRow(c.corrected.value())
		s.corrections = map[string][]record{"east": {{version: versions.Version{ID: versions.ID{Key: c.corrected.k}}, row: correction}}}
		for _, r := range c.topic {
			parsed, err := job.parseRecord(stream.Record{Region: "east", Key: []byte(r.k), Value: r.value(), Arrived: time.Second,
				Headers: map[string]string{"epoch": "1", "revision": strconv.Itoa(r.revision), "complete": strconv.FormatBool(!r.partial), "row": r.k}})
			if err != nil {
				t.Fatal(err)
			}
			s.topics["east"] = append(s.topics["east"], parsed)
		}
		want, err := job.parseRows(sent{k: "a", total: 5}.value())
		err = errors.Join(err, s.judge([]string{"east"}, want))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestOnlyATruncateThatAFaultHasHeldUpLowersACount(t *testing.T) {
	job := &spec{form: upserts, columns: []column{keyColumn, countColumn}, key: []string{"k"}}
	counted := func(n int, revision uint64, at time.Duration) record {
		parsed, err := job.parseRow(fmt.Appendf(nil, `{"k":"a","n":%d}`, n))
		if err != nil {
			t.Fatal(err)
		}
		return record{stream.Record{Arrived: at}, versions.Version{Rank: versions.Rank{Revision: revision}}, parsed}
	}
	for name, c := range map[string]struct {
		truncated, fallen time.Duration
		waits, excused    bool
	}{
		"within the outage":   {truncated: 55, fallen: 61, excused: true},
		"the job has waited":  {truncated: 55, fallen: 61, waits: true},
		"before the outage":   {truncated: 40, fallen: 61},
		"after the fall":      {truncated: 62, fallen: 61},
		"long after recovery": {truncated: 55, fallen: 90},
	} {
		s := sinks{spec: job, waits: c.waits, unchangedUntil: time.Hour, faults: []journal.Fault{{Begin: 50 * time.Second, End: time.Minute}},
			truncates: []stream.Record{{Arrived: c.truncated * time.Second}}}
		if breach := s.breach(counted(2, 1, 0), counted(1, 2, c.fallen*time.Second)); (breach == "") != c.excused {
			t.Errorf("%s: %q", name, breach)
		}
	}
}
