package emission

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
)

// simScript is a simulated world in which region a has sent all rows of the first generation, and the second has read nothing.
type simScript struct {
	*simWorld
	a, b   *simRegion
	v1, v2 *simVersion
}

// read has both regions take all records of a generation.
func (s simScript) read(v *simVersion) {
	for s.a.take(v, s.a) || s.b.take(v, s.b) {
	}
	s.level(s.a, v)
}

// work lets a region's runners take more steps than they need, unless they wait.
func (s simScript) work(r *simRegion) {
	for range 20 {
		for _, v := range s.versions {
			r.send(v)
		}
	}
}

// correct gives all windows to a generation in a region's catalog, and tells its shard.
func (s simScript) correct(r *simRegion, v *simVersion) {
	l := r.lineage
	l.Timeline = l.Timeline.Switched(crdt.MinTime, v.id)
	s.enter(r, l)
	r.tell()
}

// simScripts are orders of events that random runs seldom find.
var simScripts = map[string]func(s simScript){
	"the successor hears of the switch first": func(s simScript) {
		s.read(s.v2)
		s.flip()
		s.correct(s.b, s.v2)
		s.work(s.b)
	},
	"the switch comes between two handovers": func(s simScript) {
		s.read(s.v2)
		s.flip()
		s.b.send(s.v2)
		s.correct(s.b, s.v2)
	},
	"all windows are final": func(s simScript) {
		s.read(s.v2)
		s.a.lead()
		s.work(s.a)
		s.correct(s.a, s.v2)
	},
	"an undo cancels a batch": func(s simScript) {
		s.read(s.v2)
		s.correct(s.a, s.v2)
		for steps := 0; s.a.flying[s.v2.id] == nil; steps++ {
			if steps == 200 {
				s.t.Fatalf("no batch is under way:\n%s", s.a.outboxes())
			}
			s.a.sinkDiff()
			for _, v := range s.versions {
				s.a.send(v)
			}
		}
		s.correct(s.a, s.v1)
		for range 20 {
			s.a.send(s.v1)
		}
		s.work(s.a)
		if o := s.a.State().Generation(s.v2.id).For(sinks.KafkaKind).Outbox; o.Full != crdt.MinTime || o.Shown == crdt.MinTime {
			s.t.Errorf("the cancelled batch has left %+v", o)
		}
	},
	"a lost owner switches, with keys that only it has": func(s simScript) {
		for s.b.take(s.v2, s.b) {
		}
		s.level(s.a, s.v2)
		s.day = takeovers
		s.takeOver()
		for s.a.take(s.v2, s.a) {
		}
		s.correct(s.a, s.v2)
		s.work(s.a)
		s.work(s.b)
		s.setCut(false)
		s.work(s.b)
	},
}

func TestSinksFollowTheTimelineThroughScriptedSwitches(t *testing.T) {
	for name, script := range simScripts {
		t.Run(name, func(t *testing.T) {
			w := newSimWorld(t, simJobs["tumbling"], rewrites, topics, 1)
			s := simScript{w, w.regions[0], w.regions[1], w.versions[0], w.versions[1]}
			s.read(s.v1)
			s.work(s.a)
			script(s)
			w.settle()
			w.check()
		})
	}
}
