package emission

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/sinks"
)

// Metrics count what the emissions of a node have sent, and what is waiting.
type Metrics struct {
	rows     *prometheus.CounterVec
	failures *prometheus.CounterVec
	held     *prometheus.GaugeVec
	delay    *prometheus.HistogramVec
	lost     *prometheus.CounterVec
	bySink   bySink
	recent   recentLatencies

	transactions *prometheus.CounterVec

	mu      sync.Mutex
	running map[string]map[string]int // runners, by job and sink
}

// bySink tells the sinks of a job apart.
type bySink struct {
	rows     *prometheus.CounterVec
	held     *prometheus.GaugeVec
	refills  *prometheus.CounterVec
	repairs  *prometheus.CounterVec
	repaired *prometheus.CounterVec
	owed     *prometheus.GaugeVec
	latency  *prometheus.HistogramVec
}

// NewMetrics returns metrics that are registered with r, which may be nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	job, held := []string{"job_name"}, []string{"job_name", "reason"}
	m := &Metrics{running: map[string]map[string]int{},
		rows: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_job_sent_rows_total",
			Help: "Rows that the job's sinks have taken; all Kafka topics count as one sink."}, job),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_job_send_failures_total",
			Help: "Batches that a sink or the shard did not take, and that were tried again."}, job),
		held: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_job_held_shards",
			Help: "Shards that this node leads and whose rows wait, once for each sink, by reason: sink is retried, the others need an operator."}, held),
		delay: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "watershed_job_window_delay_seconds",
			Help:    "Time from a window's end, in event time, until a sink has its rows; of the latest window in each batch.",
			Buckets: []float64{1, 5, 15, 60, 300, 900, 3600, 6 * 3600}}, job),
		lost: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_job_lost_sessions_total",
			Help: "Sessions that were not sent, because they were longer than max_session and retention may have removed their first records."}, job),
		transactions: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_job_kafka_transactions_total",
			Help: "Transactions that the job's Kafka sinks have committed. limits.kafka_transactions bounds the rate of all jobs."}, job),
		bySink: bySink{
			rows: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_sink_sent_rows_total",
				Help: "Rows that a sink of the job has taken."}, []string{"job_name", "sink"}),
			held: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_sink_held_shards",
				Help: "Shards that this node leads and whose rows wait for a sink, by reason."}, []string{"job_name", "sink", "reason"}),
			refills: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_sink_refills_total",
				Help: "Times that a shard has found that a sink may have lost rows, and has begun to send them again."}, []string{"job_name", "sink"}),
			repairs: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_sink_repairs_total",
				Help: "Times that a shard has compared a sink with its rows, and has written the differences."}, []string{"job_name", "sink"}),
			repaired: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "watershed_sink_repaired_rows_total",
				Help: "Rows and retractions that repairs have written to a sink."}, []string{"job_name", "sink"}),
			owed: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "watershed_sink_repairs_owed",
				Help: "Shards that this node leads and that owe a sink a repair, by state: running, waiting, open or unreadable."},
				[]string{"job_name", "sink", "state"}),
			latency: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "watershed_sink_latency_seconds",
				Help:    "Time from the arrival of a record until a sink has committed the row that it made due; of the oldest record in each batch.",
				Buckets: LatencyBounds}, []string{"job_name", "sink"}),
		},
	}
	if r != nil {
		r.MustRegister(m.rows, m.failures, m.held, m.delay, m.lost, m.bySink.rows, m.bySink.held, m.bySink.refills)
		r.MustRegister(m.bySink.repairs, m.bySink.repaired, m.bySink.owed, m.bySink.latency, m.transactions)
	}
	return m
}

// SentRows returns the counter of rows that sinks have taken, by job.
func (m *Metrics) SentRows() *prometheus.CounterVec { return m.rows }

// begin creates a job's series before anything happens, because a rate needs a first value.
func (m *Metrics) begin(job, sink string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running[job] == nil {
		m.running[job] = map[string]int{}
	}
	m.running[job][sink]++
	m.bySink.rows.WithLabelValues(job, sink)
	m.bySink.latency.WithLabelValues(job, sink)
	if kind := sinks.KindOf(sink); kind.FailsOver || kind.Watched {
		m.bySink.refills.WithLabelValues(job, sink)
	}
	m.bySink.held.WithLabelValues(job, sink, "sink")
	m.bySink.repairs.WithLabelValues(job, sink)
	m.bySink.repaired.WithLabelValues(job, sink)
	m.bySink.owed.WithLabelValues(job, sink, Running)
	m.rows.WithLabelValues(job)
	m.failures.WithLabelValues(job)
	m.held.WithLabelValues(job, "sink")
	m.delay.WithLabelValues(job)
	m.lost.WithLabelValues(job)
	m.transactions.WithLabelValues(job)
}

// end is begin's counterpart. It drops the series with the last shard of a job or sink that is gone.
func (m *Metrics) end(job, sink string, jobGone, sinkGone bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running[job][sink]--
	if m.running[job][sink] > 0 {
		return
	}
	if sinkGone {
		of := prometheus.Labels{"job_name": job, "sink": sink}
		m.bySink.rows.Delete(of)
		m.bySink.latency.Delete(of)
		m.bySink.refills.Delete(of)
		m.bySink.repairs.Delete(of)
		m.bySink.repaired.Delete(of)
		m.bySink.owed.DeletePartialMatch(of)
		m.bySink.held.DeletePartialMatch(of)
	}
	if delete(m.running[job], sink); len(m.running[job]) > 0 {
		return
	}
	delete(m.running, job)
	if jobGone {
		of := prometheus.Labels{"job_name": job}
		m.rows.Delete(of)
		m.failures.Delete(of)
		m.held.DeletePartialMatch(of)
		m.delay.Delete(of)
		m.lost.Delete(of)
		m.transactions.Delete(of)
	}
}

// sent notes rows that a sink has; end is that of the latest window that they complete, 0 where they complete none.
func (m *Metrics) sent(job, sink string, rows int, end int64, now time.Time) {
	m.rows.WithLabelValues(job).Add(float64(rows))
	m.bySink.rows.WithLabelValues(job, sink).Add(float64(rows))
	if end != 0 {
		m.delay.WithLabelValues(job).Observe(max(now.Sub(time.UnixMilli(end)).Seconds(), 0))
	}
}

func (m *Metrics) failed(job string) {
	m.failures.WithLabelValues(job).Inc()
}

// setHeld replaces the reason that a shard's rows for a sink were held under, "" for none.
func (m *Metrics) setHeld(job, sink, was, is string) {
	if was == is {
		return
	}
	for reason, n := range map[string]float64{was: -1, is: 1} {
		if reason != "" {
			m.held.WithLabelValues(job, reason).Add(n)
			m.bySink.held.WithLabelValues(job, sink, reason).Add(n)
		}
	}
}

// setOwed replaces the state of a shard's repair of a sink, "" for none.
func (m *Metrics) setOwed(job, sink, was, is string) {
	if is != "" && is != was {
		m.bySink.owed.WithLabelValues(job, sink, is).Inc()
	}
	if was != "" && is != was {
		m.bySink.owed.WithLabelValues(job, sink, was).Dec()
	}
}
