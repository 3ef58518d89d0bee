package consistency

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/cut"
)

const (
	// openEvery is the time between the steps that close no window, in a job that ShowsOpenWindowsLate. Such a step may compute whole
	// windows anew, so the next one also waits openRest times as long as it took, for up to longestRest.
	openEvery, openRest, longestRest = plan.DefaultEvery * time.Millisecond, 4, 2 * time.Second
	// closingPause is the time between surveys while a window has closed on the first shard, and not yet on the others.
	closingPause = 5 * time.Millisecond
)

// awaitWindow puts off a step that would only bring open windows to queries. It reports whether it has waited.
func (s *stepper) awaitWindow(ctx context.Context, g *shard.Generation, v cut.Survey) bool {
	if !g.Plan.ShowsOpenWindowsLate() || !v.Shown() {
		return false
	}
	rest := min(openRest*min(s.shown.Sub(s.stepped), longestRest), longestRest)
	left := max(time.Until(s.began.Add(openEvery)), time.Until(s.shown.Add(rest)))
	switch {
	case left <= 0 || isPressing(g, v):
		return false
	case isPressing(g, v[:1]):
		clock.Sleep(ctx, closingPause)
	default:
		s.awaitChange(ctx, left, func(st *shard.State, now *shard.Generation) bool {
			return st.Stopped(now) || now.ShownCut() == 0 || isPressing(now, cut.Survey{st.Standing(s.Replica.Config(), now)})
		})
	}
	return true
}

// isPressing reports whether the next step of some shards would make rows final, or has a backlog to merge.
func isPressing(g *shard.Generation, v cut.Survey) bool {
	last := g.Plan.Last()
	closed := func(watermark int64) int64 { return last.Window.LastEnd(g.WatermarkOf(last.Number, watermark)) }
	next, shown := v.Offered().OrLeast(), v[0].Step.Events.OrLeast()
	closes := closed(next.Watermark) > closed(shown.Watermark) || closed(next.Partial) > closed(shown.Partial)
	return closes || cut.Beyond(v[0].Offsets, v[0].Step.Offsets) >= cut.Backlog
}
