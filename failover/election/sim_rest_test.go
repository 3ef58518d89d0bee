package election

import (
	"reflect"
	"slices"
	"time"
)

// checkRest checks what State.Rests promises, for a step that a node is about to take.
func (w *world) checkRest(s State, e Event, now time.Duration) {
	if !s.Rests() {
		return
	}
	switch e := e.(type) {
	case Tick:
		if s.phase == Owning {
			w.checkRestingTick(s, now)
			w.checkRestingTick(s, now+time.Hour)
		}
	case Receive:
		if m := e.Message; m.OK && m.Kind == Grant && s.phase == Owning || m.Kind == Ask {
			w.checkRenewal(s, m, now)
		}
	}
}

func (w *world) checkRestingTick(s State, now time.Duration) {
	w.stats["resting tick"]++
	next, out := s.Step(Tick{}, now)
	onlyAsks := !slices.ContainsFunc(out.Messages, func(m Message) bool { return m.Kind != Ask })
	if !onlyAsks || len(out.Commands)+len(out.Notes)+len(out.Proved) > 0 || !sameState(s, next) {
		w.broken("a tick of a resting owner has the effects %+v, and changes %+v to %+v", out, s, next)
	}
}

// checkRenewal checks that a repetition of a message makes the repetitions before it needless.
func (w *world) checkRenewal(s State, m Message, now time.Duration) {
	s, out := s.Step(Receive{m}, now)
	if len(out.Messages)+len(out.Notes) > 0 || !s.Rests() {
		return
	}
	w.stats["resting renewal"]++
	second, third := m, m
	second.Stamp, third.Stamp = m.Stamp+w.tick, m.Stamp+2*w.tick
	both, _ := s.Step(Receive{second}, now+w.tick)
	both, _ = both.Step(Receive{third}, now+2*w.tick)
	last, _ := s.Step(Receive{third}, now+2*w.tick)
	if !third.Repeats(&second) || !sameState(both, last) {
		w.broken("two renewals lead to %+v, and the last one alone to %+v", both, last)
	}
	if len(out.Proved) == 1 {
		if next, out := s.Step(Tick{}, now+s.set.ClaimAfter-1); len(out.Messages)+len(out.Commands)+len(out.Notes) > 0 || !sameState(s, next) {
			w.broken("a tick of a resting follower has the effects %+v", out)
		}
	}
}

func sameState(a, b State) bool {
	samePeers := slices.Equal(a.peers, b.peers)
	a.peers, b.peers = nil, nil
	return samePeers && reflect.DeepEqual(a, b)
}
