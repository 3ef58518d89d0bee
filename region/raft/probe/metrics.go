package probe

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type counts struct {
	sent, unsent, heard, broken, versions, strangers, misdirected, unsigned, campaigns, late atomic.Uint64
}

var (
	sentDesc = prometheus.NewDesc("watershed_probes_sent_total", "Probes sent to other nodes of the region.", nil, nil)
	lostDesc = prometheus.NewDesc("watershed_probes_unsent_total",
		"Probes that could not be sent: no address, or the system refused.", nil, nil)
	heardDesc   = prometheus.NewDesc("watershed_probes_heard_total", "Probes heard from other nodes of the region.", nil, nil)
	refusedDesc = prometheus.NewDesc("watershed_probes_refused_total",
		"Datagrams that were no probes of this region's nodes, by reason.", []string{"reason"}, nil)
	campaignsDesc = prometheus.NewDesc("watershed_probe_campaigns_total",
		"Elections asked for because a leader was not heard of any more.", nil, nil)
	lateDesc = prometheus.NewDesc("watershed_probe_late_total",
		"Times at which this node's own probe came so late that it took nobody for dead.", nil, nil)
	slackDesc = prometheus.NewDesc("watershed_probe_slack_seconds",
		"Time that this node adds to its failover timeouts because it is overloaded; 0 if it is not.", nil, nil)
	downDesc = prometheus.NewDesc("watershed_node_down",
		"1 for another node of the region that is not heard of any more, else 0; nothing before it was heard.", []string{"peer_node"}, nil)
	freeDesc = prometheus.NewDesc("watershed_node_free_bytes",
		"Free space of the disk of another node of the region, as it told last.", []string{"peer_node"}, nil)
	fullDesc = prometheus.NewDesc("watershed_node_full",
		"1 for another node of the region whose free space is below its reserve, else 0.", []string{"peer_node"}, nil)
)

var _ prometheus.Collector = (*Prober)(nil)

// Describe lists the metrics.
func (p *Prober) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{sentDesc, lostDesc, heardDesc, refusedDesc, campaignsDesc, lateDesc, slackDesc, downDesc, freeDesc, fullDesc} {
		ch <- d
	}
}

// Collect reads them.
func (p *Prober) Collect(ch chan<- prometheus.Metric) {
	count := func(d *prometheus.Desc, n *atomic.Uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n.Load()), labels...)
	}
	count(sentDesc, &p.counts.sent)
	count(lostDesc, &p.counts.unsent)
	count(heardDesc, &p.counts.heard)
	count(refusedDesc, &p.counts.broken, "broken")
	count(refusedDesc, &p.counts.versions, "version")
	count(refusedDesc, &p.counts.strangers, "stranger")
	count(refusedDesc, &p.counts.misdirected, "misdirected")
	count(refusedDesc, &p.counts.unsigned, "unsigned")
	count(campaignsDesc, &p.counts.campaigns)
	count(lateDesc, &p.counts.late)
	ch <- prometheus.MustNewConstMetric(slackDesc, prometheus.GaugeValue, p.slack().Seconds())
	for node, r := range p.disks.list() {
		ch <- prometheus.MustNewConstMetric(freeDesc, prometheus.GaugeValue, float64(r.Free), node)
		ch <- prometheus.MustNewConstMetric(fullDesc, prometheus.GaugeValue, float64(asByte(r.Short)), node)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for node := range p.o.Peers() {
		if p.mu.detector.Known(node) {
			ch <- prometheus.MustNewConstMetric(downDesc, prometheus.GaugeValue, float64(asByte(p.mu.detector.Dead(time.Now(), node))), node)
		}
	}
}
