package worker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
)

// Metrics are a worker's counters.
type Metrics struct {
	records     [crdt.Outcomes]prometheus.Counter
	doubtful    prometheus.Counter
	flushes     prometheus.Counter
	refused     prometheus.Counter
	throttled   prometheus.Counter
	resumed     prometheus.Counter
	parked      prometheus.Gauge
	stopped     prometheus.Gauge
	sideRecords prometheus.Counter
	memory      prometheus.Gauge
	tasks       prometheus.Gauge

	schemaWaits   *prometheus.GaugeVec // by topic
	schemaChanges *prometheus.GaugeVec // by job and topic

	// By function.
	answered, polls, refusals, asking, unanswered *prometheus.CounterVec
	calls, waiting                                *prometheus.GaugeVec

	// By pipe.
	piped        *prometheus.CounterVec
	retried      *prometheus.CounterVec
	pipeRejected *prometheus.CounterVec
	pipeWaits    *prometheus.GaugeVec
}

// NewMetrics returns a worker's metrics, registered with r unless it is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	m := &Metrics{
		doubtful: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_doubtful_records_total",
			Help: "Counted and filtered records that may not count as their job means them to, such as Debezium's updates without before."}),
		flushes: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_flushes_total",
			Help: "Advances that shards have accepted."}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_refused_total",
			Help: "Advances that shards have refused."}),
		throttled: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_throttled_total",
			Help: "Advances that a shard deferred for lack of room."}),
		resumed: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_resumed_total",
			Help: "How often a task began at the shards' points."}),
		parked: prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_worker_parked_shards",
			Help: "Shards, over all jobs, that take no writes and are left behind."}),
		stopped: prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_worker_stopped_sources",
			Help: "Partitions that no longer match what was read, whose next record can't be applied, or whose batches shards will not take."}),
		sideRecords: prometheus.NewCounter(prometheus.CounterOpts{Name: "watershed_worker_side_records_total",
			Help: "Late, implausible and invalid records written to side outputs."}),
		memory: prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_worker_memory_bytes",
			Help: "Bytes of batches and of flushes under way."}),
		tasks: prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_worker_tasks",
			Help: "Tasks that read sources, over all jobs. Each can use one core."}),
		schemaWaits: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_schema_waits",
			Help: "Readers of a topic that wait for a schema that the schema registry does not return."}, []string{"topic"}),
		schemaChanges: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_schema_changes",
			Help: "Fields that a job reads and that have disappeared from a topic or no longer fit, once for each partition."}, []string{"job_name", "topic"}),
		answered: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_function_records_total",
			Help: "Records that a user's function has answered."}, []string{"function"}),
		polls: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_function_batches_total",
			Help: "Polls of records that a user's function has answered."}, []string{"function"}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_function_refused_total",
			Help: "Records for which a user's function raised an error, or returned an invalid value."}, []string{"function"}),
		calls: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_function_calls",
			Help: "Calls of a user's function that are under way."}, []string{"function"}),
		asking: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_function_seconds_total",
			Help: "Time for which the worker waited for a user's function."}, []string{"function"}),
		unanswered: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_function_unanswered_total",
			Help: "Polls for which a user's function had no answer, and that wait until it has."}, []string{"function"}),
		waiting: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_function_waits",
			Help: "1 while sources wait for a user's function that does not answer."}, []string{"function"}),
		piped: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_pipe_rows_total",
			Help: "Rows and invalid records that a pipe has committed to its topics."}, []string{"pipe"}),
		retried: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_pipe_retried_records_total",
			Help: "Records that a pipe's function was asked about again, because of an error that may not be the record's fault."}, []string{"pipe"}),
		pipeRejected: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_pipe_rejected_rows_total",
			Help: "Rows that were too large for a pipe's topic, and went to the dead-letter topic."}, []string{"pipe"}),
		pipeWaits: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_pipe_waiting_sources",
			Help: "Sources of a pipe that wait for their function, their topics or their cursor."}, []string{"pipe"}),
	}
	records := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_worker_records_total",
		Help: "Records judged, by outcome; those read again after a resumption are counted again."}, []string{"outcome"})
	for o := range m.records {
		m.records[o] = records.WithLabelValues(crdt.Outcome(o).String())
	}
	if r != nil {
		r.MustRegister(records, m.doubtful, m.flushes, m.refused, m.throttled, m.resumed, m.parked, m.stopped, m.sideRecords, m.memory, m.tasks, m.schemaWaits, m.schemaChanges,
			m.answered, m.polls, m.refusals, m.calls, m.asking, m.unanswered, m.waiting, m.piped, m.retried, m.pipeRejected, m.pipeWaits)
	}
	return m
}

// count adds judged records. The counters are shared between goroutines, which is too slow for each record.
func (m *Metrics) count(c *crdt.Counts) {
	for outcome, n := range c {
		if n > 0 {
			m.records[outcome].Add(float64(n))
		}
	}
}
