package history

import (
	"bytes"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func (h *Events) texts(in *watershedv1.EventsRequest) []string {
	in.Limit = 2 * MaxEvents
	list, _, _ := h.List(in)
	return lists.Map(list, (*watershedv1.Event).GetText)
}

func (h *Events) call(now int64, c Call) {
	if change, ok := c.Change(); ok {
		h.Add(now, change)
	}
}

func TestANodeKeepsItsLast1000EventsAndTheLastCall(t *testing.T) {
	var h Events
	h.Add(1, Change{Kind: "call", Text: "call"})
	for i := range 1500 {
		h.Add(int64(i), Change{Kind: Kinds[i%2], Text: fmt.Sprint(i), About: &watershedv1.Subject{Job: fmt.Sprint("job", i%3)}})
	}
	list, more, call := h.List(&watershedv1.EventsRequest{Limit: 2000})
	if len(list) != MaxEvents || list[0].Text != "1499." || list[999].Text != "500." || more || call.GetText() != "call." {
		t.Errorf("%d events, %v, %v", len(list), more, call)
	}
	if got := h.texts(&watershedv1.EventsRequest{BeforeMs: 516, Kinds: Kinds[:1], Job: "job0"}); !slices.Equal(got, []string{"510.", "504."}) {
		t.Error(got)
	}
}

func TestAFlipOfAllShardsIsOneEvent(t *testing.T) {
	var h Events
	flip := func(now int64, shard uint32, failure string) {
		h.call(now, Call{Who: "ana", In: &watershedv1.FlipRequest{Shard: shard, To: "b"}, Error: failure})
	}
	for shard := range uint32(1000) {
		flip(int64(shard)*100, shard, "")
	}
	flip(100_000, 3, "") // again
	flip(100_001, 1, "")
	flip(100_002, 4, "no")
	flip(200_000, 5, "")
	want := []string{"shard 5.", "shard 4, which failed.", "shards 1 and 3.", "1000 shards."}
	got := lists.Map(h.texts(&watershedv1.EventsRequest{}), func(s string) string { return strings.TrimPrefix(s, "ana asked to make b the owner of ") })
	if !slices.Equal(got, want) {
		t.Errorf("%d events: %q", len(got), got[:min(len(got), 5)])
	}
}

func TestCallsAreToldInWordsWithoutTheirFiles(t *testing.T) {
	applied := &watershedv1.ApplyJobResponse{Job: &watershedv1.Job{Name: "surge"}}
	for want, call := range map[string]Call{
		"apply job surge.":                      {Method: "JobService/Apply", In: &watershedv1.ApplyJobRequest{File: []byte("secret")}, Out: applied},
		"apply a pipe file, which failed.":      {Method: "PipeService/Apply", In: &watershedv1.ApplyJobRequest{}, Error: "\xff"},
		"pause surge.":                          {In: &watershedv1.SetRateRequest{Name: "surge", Rate: new(int64(0))}},
		"run surge at full speed.":              {In: &watershedv1.SetRateRequest{Name: "surge"}},
		"limit surge to 5 records a second.":    {In: &watershedv1.SetRateRequest{Name: "surge", Rate: new(int64(5))}},
		"switch job surge to surge-v2.":         {In: &watershedv1.SwitchRequest{Name: "surge", To: "surge-v2"}},
		"switch job surge back.":                {In: &watershedv1.SwitchRequest{Name: "surge", Undo: true}},
		"make a checkpoint.":                    {In: &watershedv1.CheckpointRequest{}},
		"rebuild replicas of node n1.":          {In: &watershedv1.RebuildRequest{Node: "n1"}},
		"force b in as the owner of shard 0.":   {In: &watershedv1.ForceRequest{To: "b"}},
		"call LaterService/Do.":                 {Method: "LaterService/Do"},
		"drop table %s<" + maxNameOf("é") + ".": {In: &watershedv1.DropTableRequest{Name: "%s<" + strings.Repeat("é", 1<<20)}},
	} {
		var h Events
		h.call(1, call)
		list, _, _ := h.List(&watershedv1.EventsRequest{})
		if b, err := proto.Marshal(list[0]); list[0].Text != "Somebody asked to "+want || err != nil || strings.Contains(string(b), "secret") {
			t.Errorf("%v, %v\nwant %s", list[0], err, want)
		}
	}
	for _, dry := range []any{&watershedv1.ForceRequest{Dry: true}, &watershedv1.ReplayRequest{DryRun: true}} {
		if _, ok := (Call{In: dry}).Change(); ok {
			t.Errorf("%T is an event", dry)
		}
	}
}

func TestTheErrorOfARefusedFileIsNotShown(t *testing.T) {
	file := []byte("url: https://me:secret@example.org")
	for _, in := range []any{&watershedv1.ApplyJobRequest{File: file}, &watershedv1.ApplyTableRequest{File: file}, &watershedv1.ReplayRequest{File: file}} {
		var h Events
		h.call(1, Call{In: in, Error: fmt.Sprintf("1:6: %q has a password", file)})
		if _, _, e := h.List(&watershedv1.EventsRequest{}); e.GetError() == "" || strings.Contains(e.String(), "secret") {
			t.Errorf("%T: %v", in, e)
		}
	}
}

func TestAnEventKeepsNothingOfALongNameOrError(t *testing.T) {
	var h Events
	long := bytes.Repeat([]byte("x"), 1<<20)
	memory, text := weak.Make(&long[0]), unsafe.String(&long[0], len(long))
	h.call(1, Call{In: &watershedv1.DropTableRequest{Name: text}, Error: text})
	runtime.GC()
	if memory.Value() != nil {
		t.Error("the request's memory is kept")
	}
	runtime.KeepAlive(&h)
}

// maxNameOf returns what is left of many two-byte letters after three bytes.
func maxNameOf(letter string) string { return strings.Repeat(letter, (maxName-3)/2) + "?" }

func TestTwoObservationsGiveTheChangesBetweenThem(t *testing.T) {
	observation := func() Observation {
		return Observation{
			Shards: map[uint32]Shard{0: {Leads: true, Term: 1, Owner: "b"}, 1: {Owner: "b"}, 2: {Owner: "b"}},
			Catalog: &Catalog{
				Jobs:   map[string]Job{"j": {State: "running", Generation: "j-v1", Position: 1}, "j-v2": {State: "replaying", Generation: "j-v2", Position: 2}},
				Tables: map[string]string{"t": "1"}, Nodes: map[string]string{"n0": "active", "n1": "active"}, Dead: map[string]bool{}, Apart: map[string]bool{},
			},
		}
	}
	for want, change := range map[string]func(s Observation, r *Catalog){
		"": func(Observation, *Catalog) {},
		"Node n0 of a has become the leader of shards 0 and 1.": func(s Observation, _ *Catalog) {
			s.Shards[0], s.Shards[1] = Shard{true, 3, "b"}, Shard{true, 1, "b"}
		},
		"Region a has replaced b as the owner of shard 0.": func(s Observation, _ *Catalog) { s.Shards[0], s.Shards[2] = Shard{true, 1, "a"}, Shard{Owner: "a"} },
		"Pipe p has started.":                              func(_ Observation, r *Catalog) { r.Jobs["p"] = Job{Pipe: true, State: "running"} },
		"Job j is paused.":                                 func(_ Observation, r *Catalog) { r.Jobs["j"] = Job{false, "paused", "j-v1", 1} },
		"Job j has a new file.":                            func(_ Observation, r *Catalog) { r.Jobs["j"] = Job{false, "running", "j-v1", 3} },
		"Job j-v2 was deleted.":                            func(_ Observation, r *Catalog) { delete(r.Jobs, "j-v2") },
		"Job j has switched to j-v2. Job j-v1 is replaced. Job j-v2 serves as j.": func(_ Observation, r *Catalog) {
			r.Jobs = map[string]Job{"j": {false, "running", "j-v2", 2}, "j-v1": {false, "replaced", "j-v1", 1}}
		},
		"Table t was dropped. Table u was created.": func(_ Observation, r *Catalog) { r.Tables = map[string]string{"u": "2"} },
		"Node n1 of a is draining.":                 func(_ Observation, r *Catalog) { r.Nodes["n1"] = "draining" },
		"Node n1 of a is removed.":                  func(_ Observation, r *Catalog) { delete(r.Nodes, "n1"); r.Dead["n1"] = true },
		"Node n1 of a has fallen silent.":           func(_ Observation, r *Catalog) { r.Dead["n1"] = true },
		"Region a has lost its link to b.":          func(_ Observation, r *Catalog) { r.Apart["b"] = true },
	} {
		is := observation()
		change(is, is.Catalog)
		var h Events
		for _, c := range slices.Backward(Changes("a", "n0", observation(), is)) {
			h.Add(1, c)
		}
		if got := strings.Join(h.texts(&watershedv1.EventsRequest{}), " "); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
	starting := Observation{Shards: maps.Clone(observation().Shards)}
	starting.Shards[0] = Shard{true, 1, "c"}
	if got := Changes("b", "n0", starting, observation()); len(got) > 0 {
		t.Errorf("what a node reads from its log at the start: %v", got)
	}
}

func TestFiguresReachBack15MinutesAndHaveGapsWhereNothingWasSampled(t *testing.T) {
	var h Figures
	for step := range int64(400) {
		if step != 398 {
			h.Add(step*Step+3-step%2*6, map[string]float64{"f": float64(step)}, nil) // a little late or early
		}
	}
	values := h.List([]string{"f"}, 399*Step)[0].Values
	if len(values) != 180 || values[0] != 220 || !slices.Equal(values[177:], []float32{397, -1, 399}) {
		t.Error(values)
	}
	if values := h.List([]string{"f"}, -1<<63)[0].Values; slices.Max(values) != -1 {
		t.Error(values)
	}
}

func TestRatesAreOfTheLastTwoReadings(t *testing.T) {
	a, b, c := Counter{"f", "a"}, Counter{"f", "b"}, Counter{"f", "c"}
	var r *Rates
	r = r.Next(1000, map[Counter]float64{a: 10, b: 100})
	if r.Total("f") != -1 || r.Of("f", "a") != 0 {
		t.Error("one reading gives a rate")
	}
	r = r.Next(3000, map[Counter]float64{a: 30, b: 4, c: 6, {"g", ""}: 1000})
	if got := fmt.Sprint(r.Of("f", "a"), r.Of("f", "b"), r.Of("f", "c"), r.Total("f")); got != "10 2 3 15" {
		t.Error(got)
	}
}

func TestARegionThatCatchesUpDoesNotSayThatJobsHaveStarted(t *testing.T) {
	for copied, want := range map[bool]int{true: 0, false: 1} {
		now := Observation{Catalog: &Catalog{Copied: copied, Jobs: map[string]Job{"fares": {State: "running"}}}}
		if got := Changes("a", "a-1", Observation{Catalog: &Catalog{Blank: true}}, now); len(got) != want {
			t.Errorf("another region owns the catalog: %t; changes: %v", copied, got)
		}
	}
}
