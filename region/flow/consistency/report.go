package consistency

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// usualIdle is how long a quiet partition may hold a cut back without a stall. With a longer idle_after, the view is blocked meanwhile.
const usualIdle = 30 * time.Second

// Due lists the generations whose records wait for a cut.
func (s *Steppers) Due() (list []stall.Observation) {
	for _, id := range s.wanted() {
		x, ok := s.steppers.Runner(id)
		g := s.c.Replica.State().Generation(id)
		if !ok || g == nil || s.c.Replica.State().Paused(g) {
			continue
		}
		r := x.report.Load()
		if r == nil || (r.err == nil && r.survey.Shown() && r.survey.Oldest() == crdt.MaxTime) {
			continue
		}
		o := stall.Observation{Part: stall.Part{Work: stall.Work{Generation: id, Kind: stall.Cut, Subject: x.job}},
			Done: x.steps.Load(), Due: stall.Endless, What: "records wait for the next cut"}
		for _, in := range g.Plan.Sources() {
			o.Pace = max(o.Pace, time.Duration(in.Bound)*time.Millisecond+min(time.Duration(in.IdleAfter)*time.Millisecond, usualIdle))
		}
		o.Steps = r.reached
		o.Cause, o.Fails = r.cause()
		list = append(list, o)
	}
	return list
}

// cause says why no step has followed.
func (r *report) cause() (cause string, fails bool) {
	if r.err != nil {
		return r.err.Error(), true
	}
	if len(r.lacking) > 0 {
		return fmt.Sprintf("it waits for the records of the partition %s up to offset %d", r.lacking[0].Log, r.lacking[0].Offset), false
	}
	if open := OpenTransactions(r.survey); open != "" {
		return "it waits for " + open + ". " + Remedy(r.survey), false
	}
	if _, agreed := r.survey.Agreed(); agreed && !r.survey.Shown() {
		return "the job's stages are still computing the last cut", false
	}
	switch holder := r.survey.Holder().Holder; {
	case holder.Region == "":
		return "", false
	case holder.Topic == "":
		return fmt.Sprintf("it waits for region %s, which has not reported its partitions", holder.Region), false
	default:
		return fmt.Sprintf("it waits for the partition %s", holder), false
	}
}

// OpenTransactions names what the last step lacks of a database's transactions, or returns "".
func OpenTransactions(v cut.Survey) string {
	open, _ := v.Held()
	id, single := open.Transaction()
	switch {
	case open == plan.Balance{}:
		return ""
	case open.Captured && open.InSnapshot:
		return "the snapshot of a captured table"
	case open.Captured:
		return "the end of a captured transaction"
	case open == plan.Balance{InSnapshot: true}:
		return "the end of the database's snapshot"
	case single && open.Changes > 0:
		return fmt.Sprintf("transaction %d, of whose changes %d more must arrive", id, open.Changes)
	case single:
		return fmt.Sprintf("transaction %d, of whose changes %d are not announced", id, -open.Changes)
	case open.Changes < 0:
		return fmt.Sprintf("several transactions, of whose changes %d are not announced", -open.Changes)
	}
	return fmt.Sprintf("several transactions, of whose changes %d more must arrive", open.Changes)
}

// Remedy says what to do about OpenTransactions.
func Remedy(v cut.Survey) string {
	open, _ := v.Held()
	if open.Captured {
		return "`watershed pipe show KIND:TARGET` says how the capture stands"
	}
	if open == (plan.Balance{InSnapshot: true}) {
		return "Check that the connector runs. If its snapshot has ended, write to any table that it captures"
	}
	lost := "those records are lost or deleted"
	if open.Changes < 0 {
		lost += ", or a Debezium before 3.6.1 was restarted within a transaction"
	}
	after := time.UnixMilli(v[0].Step.Times.Latest()).Truncate(time.Second).Add(time.Second).UTC().Format(time.RFC3339)
	return "Check that the connector runs. If " + lost + ", replace the job with transactions_from = '" + after + "'"
}

// Metrics show how far the cuts are that a node steps.
type Metrics struct {
	wait, open, steps *prometheus.Desc

	mu       sync.Mutex
	steppers map[*stepper]struct{}
}

// NewMetrics returns metrics, registered with r unless that is nil.
func NewMetrics(r prometheus.Registerer) *Metrics {
	m := &Metrics{steppers: map[*stepper]struct{}{},
		wait: prometheus.NewDesc("watershed_cut_wait_seconds",
			"How far a consistent job's cut is behind its newest record, by the partition that holds it back. Without a topic, the region does.",
			[]string{"job_name", "origin", "topic", "partition"}, nil),
		open: prometheus.NewDesc("watershed_cut_open_changes",
			"How many changes a consistent job's cut lacks of its transactions; negative if their ends are missing. With one transaction, it has its id.",
			[]string{"job_name", "transaction"}, nil),
		steps: prometheus.NewDesc("watershed_cut_steps_total", "Steps that the shards of a consistent job have taken.", []string{"job_name"}, nil),
	}
	if r != nil {
		r.MustRegister(m)
	}
	return m
}

// follow shows a stepper until stop is called.
func (m *Metrics) follow(s *stepper) (stop func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.steppers[s] = struct{}{}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.steppers, s)
	}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(out chan<- *prometheus.Desc) {
	out <- m.wait
	out <- m.open
	out <- m.steps
}

// Collect implements prometheus.Collector. Only the generation that serves a job stands for it.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.mu.Lock()
	defer m.mu.Unlock()
	shown := map[string]bool{}
	for s := range m.steppers {
		st, r := s.Replica.State(), s.report.Load()
		if g := st.Generation(s.generation); g == nil || !st.Serves(g) || shown[s.job] || r == nil || r.survey == nil {
			continue
		}
		shown[s.job] = true
		holder, partition := r.survey.Holder().Holder, ""
		if holder.Topic != "" {
			partition = strconv.Itoa(int(holder.Partition))
		}
		out <- prometheus.MustNewConstMetric(m.wait, prometheus.GaugeValue, float64(r.survey.Wait())/1000, s.job, string(holder.Region), holder.Topic, partition)
		if open, _ := r.survey.Held(); open != (plan.Balance{}) {
			transaction := ""
			if id, single := open.Transaction(); single {
				transaction = strconv.FormatInt(id, 10)
			}
			out <- prometheus.MustNewConstMetric(m.open, prometheus.GaugeValue, float64(open.Changes), s.job, transaction)
		}
		out <- prometheus.MustNewConstMetric(m.steps, prometheus.CounterValue, float64(s.steps.Load()), s.job)
	}
}
