package worker

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// omitted returns what the last reports say of records that were left out. The caller holds the region's lock.
func (b *bench) omitted() (list []string) {
	for _, r := range b.region.reports {
		for _, o := range r.Omitted {
			list = append(list, fmt.Sprintf("%s %s %d: %s", o.Outcome, o.Source, o.Offset, o.Reason))
		}
	}
	slices.Sort(list)
	return list
}

func TestAJobReportsItsLatestLateAndInvalidRecords(t *testing.T) {
	b := newBench(t, 2)
	b.start()
	defer b.stop()
	values := []string{`{"ts":9000,"k":"a"}`, `{"k":"a"}`, `{"ts":5,"k":"a"}`, `{"ts":"noon"}`, `{"ts":7,"k":"a"}`, `{"ts":9000,"k":"a"}`}
	b.produce(len(values), func(i int) string { return values[i] })
	var got []string
	b.await("all is read", func() bool {
		got = b.omitted()
		return len(b.region.reports) == 2 && b.region.reports[0].Offset == 3 && b.region.reports[1].Offset == 3
	})
	if len(got) != 2 || !strings.HasPrefix(got[0], `invalid here/events/1 1: `) || !strings.Contains(got[0], "noon") ||
		got[1] != "late here/events/0 2: all its windows are closed (its time is 1970-01-01T00:00:00.007Z)" {
		t.Errorf("the reports have %q", got)
	}
}

func TestAPipeReportsItsLatestInvalidRecord(t *testing.T) {
	b, _ := newPipeBench(t, 2)
	b.start()
	defer b.stop()
	values := []string{"broken", event(1), "broken", event(3), event(4)}
	b.produce(len(values), func(i int) string { return values[i] })
	b.await("the reports have it", func() bool {
		got := b.omitted()
		return len(got) == 1 && strings.HasPrefix(got[0], "invalid here/events/0 1: ") && strings.Contains(got[0], "not an object")
	})
}

func loadJobFile(t *testing.T) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("job", []byte(jobFile))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func TestTheLogNamesTheColumnOfAnInvalidRecordAndQuotesNoValue(t *testing.T) {
	for file, want := range map[string]string{
		strings.Replace(jobFile, "count()", "'sum(int(card))'", 1):                                      "columns=card",
		strings.Replace(jobFile, "count()", "'sum(card)'", 1):                                           "columns=card",
		strings.Replace(jobFile, "field: ts", "field: card", 1):                                         `kind="is no time" columns=card`,
		"{name: p, from: {topic: events, format: json}, select: {n: 'int(card)'}, to: {topic: marked}}": "columns=card",
	} {
		var logged bytes.Buffer
		b, _ := newPipeBench(t, 2)
		b.file = file
		b.configure = func(c *Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: &logged}) }
		b.start()
		b.produce(2, func(int) string { return `{"ts":1,"k":"a","card":"4111-1111"}` })
		b.await("the reports quote it", func() bool { return b.everywhereAt(1) && len(b.omitted()) > 0 })
		b.stop()
		if text := logged.String(); strings.Contains(text, "4111-") || !strings.Contains(text, "offset=0") || !strings.Contains(text, want) {
			t.Errorf("%s\nlogs %s", file, text)
		}
	}
}

func TestManyRecordsThatAreLeftOutTakeOneShortReportAndOneLine(t *testing.T) {
	var logged bytes.Buffer
	f := &feeder{job: loadJobFile(t), logger: hclog.New(&hclog.LoggerOptions{Output: &logged})}
	f.mu.omitted = map[omissionKind]Omission{}
	s := crdt.Source{Region: "here", Topic: "events"}
	for _, offset := range []int64{1, 2, 3, 2} { // the last one is read again
		f.omit(s, offset, crdt.Invalid, "\x1b[2J "+strings.Repeat("é", 1000), nil)
	}
	got := f.omittedLocked(s)
	if len(got) != 1 || got[0].Offset != 3 || len(got[0].Reason) > maxOmissionReason || !utf8.ValidString(got[0].Reason) {
		t.Errorf("the report has %+v", got)
	}
	if text := logged.String(); strings.Count(text, "\n") != 1 || strings.Contains(text, "\x1b") {
		t.Errorf("the log has %q", text)
	}
}

func TestOneDoubtHidesNoOther(t *testing.T) {
	f := &feeder{job: loadJobFile(t), logger: hclog.NewNullLogger()}
	f.mu.omitted = map[omissionKind]Omission{}
	for offset, doubt := range []string{"once", "often", "often"} {
		f.omit(crdt.Source{}, int64(offset), crdt.Counted, doubt, nil)
	}
	if got := f.omittedLocked(crdt.Source{}); len(got) != 2 || got[0].Reason != "once" || got[1].Offset != 2 {
		t.Errorf("the report has %+v", got)
	}
}

func TestAJobReportsWhatLooksWrongUntilARecordDisprovesIt(t *testing.T) {
	b := newBench(t, 1)
	b.start()
	defer b.stop()
	reported := func(text string) bool { return strings.Contains(fmt.Sprint(b.region.reports), text) }
	b.produce(2, func(int) string { return `{"ts":1772355600,"row":{"k":"a"}}` })
	b.await("the field and the unit are suspected", func() bool { return reported(`did you mean "row.k"`) && reported("is ts in seconds") })
	b.produce(2, func(int) string { return `{"ts":9000,"k":"a"}` })
	b.await("neither is", func() bool { return !reported("has the field k") && !reported("is ts in seconds") })
}
