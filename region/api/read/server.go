package read

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/singleflight"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Options configures a Server.
type Options struct {
	Deployment  string
	Region      string
	OnlyRegion  bool // no other region of the deployment holds data
	Router      *router.Router
	Conns       *router.Conns
	Coordinator *coordinator.Coordinator
	Workflows   *workflow.Runner
	Readers     *limit.Readers
	Bounds      *limit.Set    // exports the bounds of watches
	Memory      budget.Memory // if set, it is charged for what watches hold, and its size bounds that
	ReadMemory  budget.Memory // if set, it bounds the rows that a read gathers before it answers
	Registerer  prometheus.Registerer
	// CheckStage returns why the caller of a read may not see the rows of a stage that is not its job's last, or nil.
	CheckStage func(context.Context, *plan.Stage) error
}

// Server answers the reads that come to one node.
type Server struct {
	o          Options
	broadcasts broadcasts
	wholes     chan struct{} // held by watchers that read all rows
	remembered *limit.Limit  // the sent rows of all watchers
	// queued counts the changed keys and rows of all watchers, and held their sent rows.
	queued, held share
	waited       *prometheus.CounterVec
	slow         prometheus.Counter

	firstQueries singleflight.Group // by generation
}

func (o Options) newShare() share {
	if o.Memory == nil {
		return share{}
	}
	return share{budget.Open(o.Memory), int(o.Memory.Most())}
}

// New returns a Server. It needs no stop, since all its work ends with the calls.
func New(o Options) *Server {
	s := &Server{
		o:          o,
		wholes:     make(chan struct{}, maxWholes),
		remembered: o.Bounds.Add(limit.New("watched_rows", "rows", maxRemembered, time.Second)),
		queued:     o.newShare(),
		held:       o.newShare(),
		waited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_read_flushes_total", Help: "Reads of a shard that waited for a worker's flush, by whether it came in time.",
		}, []string{"came"}),
		slow: limit.SlowSubscribers("watch"),
	}
	s.waited.WithLabelValues("true")
	s.waited.WithLabelValues("false")
	o.Registerer.MustRegister(s.waited, s.slow)
	o.Bounds.Show("whole_watches", func() int64 { return maxWholes }, func() int64 { return int64(len(s.wholes)) }, nil)
	return s
}
