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

	oldDeadDesc = prometheus.NewDesc("watershed_node_dead",
		"1 for a node of the region that is not heard of any more, -1 for one that never was, else 0.", []string{"node"}, nil)
	oldFreeDesc = prometheus.NewDesc("watershed_node_disk_free_bytes",
		"Free space of the disk of another node of the region, as it told last.", []string{"node"}, nil)
	oldShortDesc = prometheus.NewDesc("watershed_node_disk_short",
		"1 for another node of the region whose free space is below its reserve, else 0.", []string{"node"}, nil)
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
	p.eachState(func(node string, known, dead bool) {
		if known {
			ch <- prometheus.MustNewConstMetric(downDesc, prometheus.GaugeValue, float64(asByte(dead)), node)
		}
	})
}

// eachState tells of every other node of the region whether it was ever heard, and whether it is not heard of any more.
func (p *Prober) eachState(tell func(node string, known, dead bool)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for node := range p.o.Peers() {
		tell(node, p.mu.detector.Known(node), p.mu.detector.Dead(time.Now(), node))
	}
}

// Old returns a collector of the first release's metrics about other nodes.
func (p *Prober) Old() prometheus.Collector { return deprecatedMetrics{p} }

type deprecatedMetrics struct{ *Prober }

// Describe lists the metrics.
func (deprecatedMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{oldDeadDesc, oldFreeDesc, oldShortDesc} {
		ch <- d
	}
}

// Collect reads them.
func (p deprecatedMetrics) Collect(ch chan<- prometheus.Metric) {
	for node, r := range p.disks.list() {
		ch <- prometheus.MustNewConstMetric(oldFreeDesc, prometheus.GaugeValue, float64(r.Free), node)
		ch <- prometheus.MustNewConstMetric(oldShortDesc, prometheus.GaugeValue, float64(asByte(r.Short)), node)
	}
	p.eachState(func(node string, known, dead bool) {
		state := float64(asByte(dead))
		if !known {
			state = -1
		}
		ch <- prometheus.MustNewConstMetric(oldDeadDesc, prometheus.GaugeValue, state, node)
	})
}
