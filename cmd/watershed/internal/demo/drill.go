package demo

import (
	"fmt"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
)

// settle is the time after a fault before the deployment counts as calm.
const settle = 2 * time.Second

// stepWithin bounds each step of the drill. It ends a demo that hangs; it does not judge speed.
const stepWithin = 2 * time.Minute

// cutFor is the share of the traffic's time during which the regions are apart.
const cutFor = 0.20

// plan lists the drill's steps. Each begins at its share of the traffic's time, or when the steps before it are done. At the
// end, the region named first owns all shards again, after it has taken them over.
func plan(first, second string, flows time.Duration) *drill.Drill {
	at := func(part float64, s drill.Step) drill.Step {
		s.At, s.Within, s.Shard = time.Duration(part*float64(flows)), stepWithin, drill.AllShards
		return s
	}
	return &drill.Drill{Name: "demo", Steps: []drill.Step{
		at(0, drill.Step{Verb: drill.Consume, Target: second}),
		at(0.08, drill.Step{Verb: drill.Flip, Target: second}),
		at(0.18, drill.Step{Verb: drill.Kill, Target: second, Leader: true}),
		at(0, drill.Step{Verb: drill.Wait, Until: drill.Led}),
		at(0.30, drill.Step{Verb: drill.Restart, Target: second}),
		at(0.38, drill.Step{Verb: drill.Cut, Target: first, Other: second}),
		at(0, drill.Step{Verb: drill.Wait, For: time.Duration(cutFor * float64(flows)).Round(time.Second / 10)}), // even if the cut came late
		at(0, drill.Step{Verb: drill.Heal, Target: first, Other: second}),
		at(0, drill.Step{Verb: drill.Wait, Until: drill.Agreed}),
		at(0, drill.Step{Verb: drill.Wait, Until: drill.Translated}),
		at(0.65, drill.Step{Verb: drill.Wait, Until: drill.Joined}), // it could not take over before
		at(0, drill.Step{Verb: drill.Kill, Target: second}),
		at(0, drill.Step{Verb: drill.Wait, Until: drill.Owned, By: first}),
		at(0, drill.Step{Verb: drill.Consume, Target: first}),
		at(0.80, drill.Step{Verb: drill.Restart, Target: second}),
		at(0, drill.Step{Verb: drill.Wait, Until: drill.Joined}),
	}}
}

// Drill says what the drill did, and how long each recovery took. Times are in milliseconds. Fields of steps that did not run
// are empty.
type Drill struct {
	Flipped      string  `json:"flipped_to"`          // region
	Flip         float64 `json:"flip_ms"`             // until it owned all shards
	Killed       string  `json:"killed"`              // node
	LeadersAfter float64 `json:"leaders_replaced_ms"` // from the kill until every shard had a leader again
	Restart      float64 `json:"restart_ms"`          // of the killed node, until it was ready again
	Cut          float64 `json:"cut_ms"`              // how long the regions were apart
	Heal         float64 `json:"time_to_heal_ms"`     // from the heal until each region had everything that the others had at the heal
	Lost         string  `json:"region_killed"`       // the region that owned all shards
	Takeover     float64 `json:"takeover_ms"`         // from its death until another region owned them
	Rejoined     float64 `json:"rejoined_ms"`         // from its restart until it was a full member again
}

// newDrill sums up the steps that ran, out of planned ones. failed lists those that failed or did not run.
func newDrill(steps []drill.Played, planned int) (d Drill, failed []string) {
	millis := func(from, to time.Duration) float64 { return workload.Millis(to - from) }
	var cut time.Duration
	for i, s := range steps {
		if s.Err != "" {
			failed = append(failed, fmt.Sprintf("drill: %s: %s", s, s.Err))
			continue
		}
		took, well := millis(s.Began, s.Ended), 0.0
		if i+1 < len(steps) && steps[i+1].Err == "" {
			well = millis(s.Began, steps[i+1].Ended) // the next step waits until all is well
		}
		switch {
		case s.Verb == drill.Flip:
			d.Flipped, d.Flip = s.Target, took
		case s.Verb == drill.Kill && s.Leader:
			d.Killed, d.LeadersAfter = s.Note, well
		case s.Verb == drill.Kill:
			d.Lost, d.Takeover = s.Target, well
		case s.Verb == drill.Restart && d.Lost == "":
			d.Restart = took
		case s.Verb == drill.Restart:
			d.Rejoined = well
		case s.Verb == drill.Cut:
			cut = s.Ended
		case s.Verb == drill.Heal:
			d.Cut, d.Heal = millis(cut, s.Ended), well
		}
	}
	if n := planned - len(steps); n > 0 {
		failed = append(failed, fmt.Sprintf("drill: the last %d of %d steps did not run", n, planned))
	}
	return d, failed
}

// title names a step. It spells out the conditions that a drill's file has as one word.
func title(s drill.Step) string {
	switch s.Until {
	case drill.Led:
		return "wait until every shard has a leader again"
	case drill.Agreed:
		return "wait until the regions have caught up with each other"
	case drill.Translated:
		return "wait until the group's offsets are mirrored to the other region"
	case drill.Joined:
		return "wait until either region could take over"
	case drill.Owned:
		return "wait until " + s.By + " has taken over all shards"
	}
	return s.String()
}

// meaning explains a step to someone who sees it for the first time.
func meaning(s drill.Step) string {
	switch {
	case s.Verb == drill.Flip:
		return "it becomes the owner of all shards, as before maintenance"
	case s.Verb == drill.Kill && s.Leader:
		return "other nodes of the region take over its shards"
	case s.Verb == drill.Kill:
		return "all nodes of the region that owns the shards; the other one keeps emitting rows, and takes over"
	case s.Verb == drill.Cut:
		return "neither reaches the other, and both go on counting"
	case s.Verb == drill.Heal:
		return "each gets what the other has counted meanwhile"
	case s.Verb == drill.Consume:
		return "an ordinary consumer group reads the results from this region's Kafka"
	}
	return ""
}

// faultState knows whether something is broken at the moment. It is safe for concurrent use.
type faultState struct {
	mu     sync.Mutex
	rough  bool
	mended time.Time
	doing  drill.Step
}

// step records that a step begins or is done. A fault is over when the step after it is done.
func (w *faultState) step(s drill.Played, done bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.doing = s.Step
	switch {
	case s.Verb != drill.Wait && s.Verb != drill.Consume && !done:
		w.rough = true
	case done && (s.Verb == drill.Wait && s.Until != "" || s.Verb == drill.Restart || s.Verb == drill.Flip):
		w.rough, w.mended = false, time.Now()
	}
}

// healthy reports whether nothing is broken, and nothing has been for a while.
func (w *faultState) healthy() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.rough && time.Since(w.mended) > settle
}

// explain returns a line of the drill's progress, with an explanation if it only names the current step.
func (w *faultState) explain(text string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if text != w.doing.String() {
		return text
	}
	if what := meaning(w.doing); what != "" {
		return text + ": " + what
	}
	return title(w.doing)
}

func (w *faultState) status() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.doing.Verb == "" {
		return ""
	}
	return title(w.doing)
}
