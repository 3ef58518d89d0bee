package demo

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
	"github.com/watershed-db/watershed/processor/job"
)

var testRegions = []string{"us-east", "eu-west"}

// played is traffic that has ended.
type played struct {
	*traffic
	logs     []oracle.Partition
	mostOpen int // windows whose events were kept at a time
}

// play generates 30 seconds of events for all sources and closes the windows. It sends the n-th event as often as times says.
func play(t *testing.T, times func(n int) int) played {
	t.Helper()
	const start, end = 1_700_000_000_000, 1_700_000_030_000
	tr, err := newTraffic(testRegions, 2, 1000, 7)
	if err != nil {
		t.Fatal(err)
	}
	p, n := played{traffic: tr}, 0
	for _, s := range tr.sources {
		p.logs = append(p.logs, oracle.Partition{Region: s.region, Topic: s.topic, Number: int(s.partition)})
	}
	for now := int64(start); now <= end; now += 100 {
		for i, s := range tr.sources {
			e := s.script.next(now)
			if now == end {
				e = s.script.closing(now)
			}
			for range times(n) {
				p.logs[i].Records = append(p.logs[i].Records, oracle.Record{Offset: int64(len(p.logs[i].Records)), Value: e.body, LogTime: now})
				if err := tr.expected.add(s, s.judge(now, []event{e})); err != nil {
					t.Fatal(err)
				}
			}
			n++
		}
		p.mostOpen = max(p.mostOpen, len(tr.expected.events))
	}
	return p
}

func all(int) int { return 1 }

func reportOn(want, got played) *Report {
	v := &Report{}
	v.check(want.expected.rows, testRegions, map[string]rowSet{"us-east": want.expected.rows, "eu-west": got.expected.rows})
	return v
}

func TestEveryOutcomeIsPlayed(t *testing.T) {
	p := play(t, all)
	for outcome, n := range p.counts(testRegions...) {
		if n == 0 {
			t.Errorf("no event with outcome %d", outcome)
		}
	}
	if v := reportOn(p, p); len(v.Problems) > 0 || !v.Alike || v.Rows < 100 || v.Windows < 5 {
		t.Errorf("%+v", v)
	}
}

// The demo keeps the events of a few windows only, and still expects the rows that the oracle computes from the whole logs.
func TestWindowByWindowGivesTheRowsOfTheWholeLogs(t *testing.T) {
	p := play(t, all)
	whole, err := p.expected.oracle.Run(p.logs)
	if err != nil {
		t.Fatal(err)
	}
	want := rowSet{}
	for _, r := range whole.Rows {
		if err := want.add(fmt.Appendf(nil, `%s,"revision":%d,"complete":true}`, r.Line[:len(r.Line)-1], r.Records)); err != nil {
			t.Fatal(err)
		}
	}
	if d := compare(want, p.expected.rows); !d.none() {
		t.Error(d)
	}
	if left := len(p.expected.events); left > 0 || p.mostOpen > 3 {
		t.Errorf("the events of %d windows were kept at a time, and of %d at the end", p.mostOpen, left)
	}
}

// A single event that is dropped or counted twice shows in the report.
func TestOneDroppedOrDoubledEventShowsInTheReport(t *testing.T) {
	const target = 40 // a request that is counted
	want := play(t, all)
	for name, times := range map[string]int{"dropped": 0, "doubled": 2} {
		got := play(t, func(n int) int {
			if n == target {
				return times
			}
			return 1
		})
		v := reportOn(want, got)
		if v.Alike || len(v.Problems) == 0 || v.Regions[0].Equal != v.Rows || v.Regions[1].Equal != v.Rows-1 {
			t.Errorf("%s: %+v", name, v)
		}
		if got.counts(testRegions...) == want.counts(testRegions...) {
			t.Errorf("%s: the counts do not show it", name)
		}
	}
}

func TestAMissingExtraOrChangedRowIsOneDifference(t *testing.T) {
	want := play(t, all).expected.rows
	ids := sortedIDs(want)
	for name, change := range map[string]func(rowSet){
		"missing":   func(rows rowSet) { delete(rows, ids[3]) },
		"too many":  func(rows rowSet) { rows[versions.ID{End: ids[0].End, Key: "zzzzzz"}] = "{}" },
		"different": func(rows rowSet) { rows[ids[5]] = strings.Replace(rows[ids[5]], "true", "false", 1) },
	} {
		got := maps.Clone(want)
		change(got)
		if d := compare(want, got); d.none() || d.missing+d.extra+d.other != 1 || len(d.first) != 1 {
			t.Errorf("%s: %v", name, d)
		}
	}
	if d := compare(want, maps.Clone(want)); !d.none() {
		t.Error(d)
	}
}

// The generator uses the same constants as the job file.
func TestTheJobFileAgreesWithTheGeneratorsConstants(t *testing.T) {
	j, err := job.LoadJob("surge.yaml", surgeJob)
	if err != nil {
		t.Fatal(err)
	}
	if j.Name != jobName || j.Last().Lateness != lateness || len(j.Last().Inputs) != 2 || j.Emit.Topics()[0] != sinkTopic {
		t.Errorf("%+v", j)
	}
	for i, in := range j.Last().Inputs {
		if in.Topic != topics[i] || in.Bound != bound || in.MaxFuture != maxFuture {
			t.Errorf("%+v", in)
		}
	}
}

// Until a partition has a watermark, an event from 1970 would count, in a window that retention removes at once.
func TestEveryPartitionBeginsWithAnEventThatSetsItsWatermark(t *testing.T) {
	const now = 1_700_000_000_000
	x, err := newExpected()
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(1000) {
		s := &source{topic: topics[seed%2], script: newScript(seed, seed%2 == 0, 0)}
		x.follow(s)
		first := s.script.next(now)
		if s.judge(now, []event{first}); s.reader.Final() < now-hour {
			t.Fatalf("seed %d begins with %s", seed, first.body)
		}
	}
}
