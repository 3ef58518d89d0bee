package drill

import (
	"strings"
	"testing"
	"time"
)

const beat = 200 * time.Millisecond

// window returns a complete row with one event.
func window(writer, n int) Version {
	return Version{Name: Name{Writer: writer, End: int64(n)}, Total: Total{1, 1}, Epoch: 1, Revision: 1, Complete: true}
}

func followed(everyRegion bool) *History {
	h := &History{}
	h.Follow([]string{"a", "b"}, everyRegion)
	for writer, region := range []string{"a", "b", "b"} {
		h.Canary.AddWriter(writer, region)
	}
	return h
}

// outage has an event of each writer in every beat. Region a is away from beat 10 to 40, and a writer's rows go on at a given beat.
func outage(resume ...int) *History {
	h, sent := followed(false), make([]int, 3)
	steps := map[int]Verb{5: Flip, 10: Kill, 40: Restart}
	for n := 1; n < 50; n++ {
		now := time.Duration(n) * beat
		if verb, ok := steps[n]; ok {
			h.Begin(Step{Verb: verb, Target: "a"}, now)
		}
		for w := range sent {
			for ; sent[w] < n-1 && (n < 10 || n >= resume[w]); sent[w]++ {
				h.Canary.See("b", window(w, sent[w]+1), now)
			}
			h.Canary.Acknowledged(w, now)
		}
		if n == 15 {
			h.Canary.See("b", window(2, 1), now) // an old row ends no stall
		}
	}
	h.Canary.End(50 * beat)
	return h
}

func TestRTOAndRPOAreThoseOfTheSurvivorsRows(t *testing.T) {
	for name, c := range map[string]struct {
		history *History
		want    Results
	}{
		"one shard is slow": {outage(45, 12, 20), Results{RTO: 2000, RPO: 200, RPOEvents: 1, Repeats: 1}},
		"a mirror":          {outage(30, 12, 12), Results{RTO: 400, Repeats: 1}},
		"the job waits":     {outage(45, 45, 45), Results{RTO: 7000, RPO: 200, RPOEvents: 3, Repeats: 1}},
		"a shard is lost":   {outage(99, 12, 99), Results{RTO: 8000, RPO: 200, RPOEvents: 2, Repeats: 1}},
	} {
		r := (&Drill{Expect: Expect{RTO: new(second)}}).Judge(time.Now(), c.history, Findings{})
		if *r.Results != c.want || r.OK != (c.want.RTO < 1000) || (!r.OK && !strings.Contains(r.FirstFailure(), "(kill a)")) {
			t.Errorf("%s: %+v, %q; want %+v", name, *r.Results, r.FirstFailure(), c.want)
		}
	}
}

func TestConsumersKeepTheHighestVersion(t *testing.T) {
	h := followed(false)
	zombie, partial := window(0, 1), window(0, 1)
	zombie.Revision, zombie.Total = 9, Total{9, 9}
	partial.Epoch, partial.Complete = 2, false
	h.Canary.See("b", partial, second)
	h.Canary.See("a", zombie, second)
	if r := new(Drill).Judge(time.Now(), h, Findings{}); h.Canary.Totals(0)[0].All != 1 || r.OK {
		t.Errorf("a partial row above a former owner's: %v, %+v", h.Canary.Totals(0), r.Checks)
	}
	h.Canary.See("b", Version{Name: partial.Name, Epoch: 2, Revision: 1, Retracted: true}, second)
	if h.Canary.Totals(0)[0].All != 0 || h.Canary.Partial() != 0 {
		t.Errorf("after its retraction: %v", h.Canary.Totals(0))
	}
}

func TestEveryRegionThatSendsMustSendAll(t *testing.T) {
	for _, everyRegion := range []bool{false, true} {
		h := followed(everyRegion)
		h.Canary.See("a", window(0, 1), second)
		var f Findings
		f.Sink.Sum([]Ack{Acknowledged}, h.Canary.Totals(0))
		if r := new(Drill).Judge(time.Now(), h, f); r.OK == everyRegion {
			t.Errorf("every region sends: %t; %+v", everyRegion, r.Checks)
		}
	}
}
