package outlet

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

const (
	// quietFor outlasts the 25 s after which a node reports work that is due and does not move.
	quietFor = 35 * time.Second
	// quietLooks is how often all nodes must have answered meanwhile, so that none has only stood still.
	quietLooks = 8
)

// Settle is SettleJob for what a job's sink ends with.
func (o Outlet) Settle(ctx context.Context, s *stage.Stage, p verdict.Promise, job, what string, judge func(context.Context) (int, error)) bool {
	if o.Relayed { // the nodes don't know how far it is
		return stream.Settle(ctx, s, p, what, judge)
	}
	return SettleJob(ctx, s, p, job, what, judge)
}

// SettleJob is stream.Settle for the rows of a job whose logs have ended. A mismatch is a violation on any machine once the nodes have
// nothing left to send, to stages or to sinks.
func SettleJob(ctx context.Context, s *stage.Stage, p verdict.Promise, job, what string, judge func(context.Context) (int, error)) bool {
	var q quiet
	return stream.Settle(ctx, s, p, what, func(ctx context.Context) (int, error) {
		right, err := judge(ctx)
		m, wrong := errors.AsType[*stage.Mismatch](err)
		if !wrong {
			return right, err
		}
		progress, idle := sending(ctx, s, job)
		if q.look(s.Journal.Now(), progress+err.Error(), idle) {
			return 0, stream.Violates(p, "the nodes have sent everything, and "+err.Error(), m.Records...)
		}
		return right, err
	})
}

// quiet is a time in which the nodes have had nothing to do for a job.
type quiet struct {
	progress string
	since    time.Duration
	looks    int
}

// look takes in what the nodes say now, and reports whether they have sent everything.
func (q *quiet) look(now time.Duration, progress string, idle bool) bool {
	if !idle || progress != q.progress || q.looks == 0 {
		*q = quiet{progress: progress, since: now}
	}
	if idle {
		q.looks++
	}
	return q.looks >= quietLooks && now-q.since >= quietFor
}

// sending returns a text that changes whenever a node works on a job's rows, and whether all nodes say that nothing waits.
func sending(ctx context.Context, s *stage.Stage, job string) (progress string, idle bool) {
	var pages strings.Builder
	for _, r := range s.Cluster.DataRegions() {
		for _, n := range r.Nodes {
			page, err := n.Metrics(ctx)
			if err != nil {
				return "", false
			}
			pages.WriteString(page)
		}
	}
	if !strings.Contains(pages.String(), "watershed_stalled_seconds") { // the first builds don't report stalls
		return "", false
	}
	return readMetrics(pages.String(), job)
}

var (
	// moving are the series that change with each batch, and when a new leader or owner begins to look for stalls.
	moving = regexp.MustCompile(`^watershed_(job_sent_rows_total|job_send_failures_total|job_waiting_rows|job_records_total|` +
		`stage_fed_rows_total|shard_term|owner_epoch)\{`)
	// waiting are the series that are above 0 while rows wait.
	waiting = regexp.MustCompile(`^watershed_(stalled_seconds|job_held_shards|peer_unreachable_shards|shard_leaderless)\{|` +
		`^watershed_sink_repairs_owed\{.*state="(running|waiting)"`)
)

func readMetrics(pages, job string) (progress string, idle bool) {
	idle = true
	for line := range strings.Lines(pages) {
		switch {
		case strings.Contains(line, `job_name="`) && !strings.Contains(line, `job_name="`+job+`"`) &&
			!strings.Contains(line, `job_name="`+job+"-v"): // neither the job nor one of its generations
		case moving.MatchString(line):
			progress += line
		case waiting.MatchString(line):
			idle = idle && strings.HasSuffix(line, " 0\n")
		}
	}
	return progress, idle
}
