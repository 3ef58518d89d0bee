package freshness

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/wan/logwatch"
)

const observeEvery = time.Second

// Monitor keeps a node's verdict up to date. The zero value says that the node is starting. It is safe for concurrent use.
type Monitor struct {
	mu       sync.Mutex
	tracker  tracker
	progress logwatch.Progress
}

// Run observes the node until ctx ends.
func (m *Monitor) Run(ctx context.Context, observe func(context.Context) Observation, logger hclog.Logger) {
	for logged := ""; ctx.Err() == nil; clock.Sleep(ctx, clock.Next(observeEvery)) {
		m.take(observe(ctx))
		warning := m.Warning()
		switch warning {
		case logged:
		case "":
			logger.Info("this node is no longer stale")
		default:
			logger.Warn(warning)
		}
		logged = warning
	}
}

func (m *Monitor) take(o Observation) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tracker.observe(time.Now(), o)
	m.progress = logwatch.Progress{}
	if o.Ready {
		m.progress = o.Progress
	}
}

// Verdict returns why the node is stale now, if it is.
func (m *Monitor) Verdict() Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tracker.verdict(time.Now())
}

// Warning returns what to tell the readers of a node that is known to be stale, or "".
func (m *Monitor) Warning() string {
	if v := m.Verdict(); v.Reason != Starting {
		return v.String()
	}
	return ""
}

// Progress returns what the node reports to other regions. That is zero while it is not ready, since their clients could not come here.
func (m *Monitor) Progress() logwatch.Progress {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.progress
}

// Register exports the verdict.
func (m *Monitor) Register(metrics prometheus.Registerer) {
	for _, reason := range []Reason{Isolated, Lagging} {
		metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "watershed_stale", Help: "1 while the node's answers are stale, so that it fails /freshz.", ConstLabels: prometheus.Labels{"reason": string(reason)},
		}, func() float64 {
			if m.Verdict().Reason == reason {
				return 1
			}
			return 0
		}))
	}
}
