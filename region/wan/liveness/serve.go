package liveness

import (
	"context"
	"maps"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

// Serve tells a node of another region which regions this one does not hear: at once, with every change, and with beats at every
// heartbeat. It returns when ctx ends or the node stops.
func (w *Watch) Serve(ctx context.Context, beats bool, send func(*peerv1.PulseResponse) error) error {
	w.countServed(1)
	defer w.countServed(-1)
	var last *peerv1.PulseResponse
	for beat := true; !clock.Closed(w.stopped); {
		changed := w.News()
		m, until := w.report()
		if last == nil || beats && beat || !sameReport(m, last) {
			if err := send(m); err != nil {
				return err
			}
			last = m
		}
		var tick, due <-chan time.Time
		if beats || w.reports {
			tick = clock.At(beatEvery)
		}
		if pause := time.Until(until); !until.IsZero() && pause < beatEvery {
			due = time.After(pause)
		}
		beat = false
		select {
		case <-tick:
			beat = true
		case <-due:
		case <-changed:
		case <-w.stopped:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return send(&peerv1.PulseResponse{Stopping: true})
}

func (w *Watch) countServed(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.served += n
}

// report returns what this node says of the other regions, and when silence alone will change that. That time is zero for never.
func (w *Watch) report() (m *peerv1.PulseResponse, until time.Time) {
	m = new(peerv1.PulseResponse)
	if !w.reports {
		return m, until
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	m.Unheard = map[string]State{}
	now := time.Now()
	for region, l := range w.links {
		state, changes := l.state(now)
		if state != Heard {
			m.Unheard[string(region)] = state
		}
		if until.IsZero() || !changes.IsZero() && changes.Before(until) {
			until = changes
		}
	}
	return m, until
}

func sameReport(a, b *peerv1.PulseResponse) bool { return maps.Equal(a.GetUnheard(), b.GetUnheard()) }
