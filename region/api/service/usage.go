package service

import (
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/raft/router"
)

var (
	readsDesc     = prometheus.NewDesc("watershed_job_reads_total", "Gets, scans and watches of a job.", []string{"job_name"}, nil)
	readBytesDesc = prometheus.NewDesc("watershed_job_read_bytes_total", "Bytes of the answers to them.", []string{"job_name"}, nil)
)

// usage counts the reads that clients make at this node, by job. It is safe for concurrent use.
type usage struct {
	router *router.Router
	jobs   sync.Map // of *jobUse, by name
}

type jobUse struct{ reads, bytes atomic.Int64 }

// ofRead counts a request for a job's rows. For any other it returns nil.
func (u *usage) ofRead(in any) *jobUse {
	selects, ok := in.(interface{ GetSelection() *watershedv1.Selection })
	if !ok {
		return nil
	}
	l, _, known := u.router.State(0).Catalog().Resolve(selects.GetSelection().GetJob())
	if !known {
		return nil
	}
	found, _ := u.jobs.LoadOrStore(l.Job, new(jobUse))
	use := found.(*jobUse)
	use.reads.Add(1)
	return use
}

func (u *jobUse) sent(message any) {
	if u != nil {
		u.bytes.Add(int64(read.SizeOf(message)))
	}
}

// Describe implements prometheus.Collector.
func (u *usage) Describe(out chan<- *prometheus.Desc) {
	out <- readsDesc
	out <- readBytesDesc
}

// Collect implements prometheus.Collector. It forgets deleted jobs.
func (u *usage) Collect(out chan<- prometheus.Metric) {
	for key, value := range u.jobs.Range {
		name := key.(string)
		if _, live := u.router.State(0).Catalog().Lineage(name); !live {
			u.jobs.Delete(name)
			continue
		}
		use := value.(*jobUse)
		out <- prometheus.MustNewConstMetric(readsDesc, prometheus.CounterValue, float64(use.reads.Load()), name)
		out <- prometheus.MustNewConstMetric(readBytesDesc, prometheus.CounterValue, float64(use.bytes.Load()), name)
	}
}
