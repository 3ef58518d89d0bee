package emit

import (
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
)

// Rejects counts and logs the rows that a target can't take, and that outlets have put aside. It is safe for concurrent use.
type Rejects struct {
	*prometheus.CounterVec
	logger hclog.Logger

	logged clock.LogLimiter
}

// NewRejects returns the count of a node.
func NewRejects(logger hclog.Logger) *Rejects {
	return &Rejects{logger: logger, CounterVec: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "watershed_job_rejected_rows_total", Help: "Rows that a sink's target could not take, and that were put aside.",
	}, []string{"job_name", "kind"})}
}

// Warn logs, at most once a minute, why an outlet can't tell which rows its target can't take.
func (r *Rejects) Warn(spec Spec, why string) {
	if r.logged.Due(why) {
		r.logger.Warn("a sink may lose rows", "job", spec.Stage.Plan.Name, "reason", why)
	}
}

// Add counts rows that lie aside now, and logs where and why at most once a minute.
func (r *Rejects) Add(spec Spec, rows int, where, why string) {
	if rows == 0 {
		return
	}
	r.WithLabelValues(spec.Stage.Plan.Name, spec.Sinks[0].Kind()).Add(float64(rows))
	if spec.Rejected != nil {
		spec.Rejected(rows, where, why)
	}
	if r.logged.Due("") {
		r.logger.Warn("a sink can't take some rows; they are put aside", "job", spec.Stage.Plan.Name, "rows", rows, "in", where, "reason", phrases.ForLog(r.logger, why))
	}
}
