package access

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"
)

// Reasons for a refusal, as the metric labels them.
const (
	badConnection = "connection"
	unknownCaller = "unauthenticated"
	notAllowed    = "denied"
)

type counts struct{ refused, plain *prometheus.CounterVec }

func newCounts() counts {
	c := counts{
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_access_refused_total", Help: "Connections and calls that were refused for their certificate, token or role.",
		}, []string{"port", "reason"}),
		plain: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "watershed_plain_connections_total", Help: "Connections in plain text that were served, and that tls.mode require would refuse.",
		}, []string{"port"}),
	}
	for _, port := range [...]string{raftPort, grpcPort, httpPort, sqlPort} {
		c.plain.WithLabelValues(port)
		for _, reason := range [...]string{badConnection, unknownCaller, notAllowed} {
			c.refused.WithLabelValues(port, reason)
		}
	}
	return c
}

var (
	modeDesc = prometheus.NewDesc("watershed_tls_mode", "1 for the mode that tls.mode names, or for unset.", []string{"mode"}, nil)
	endDesc  = prometheus.NewDesc("watershed_certificate_expiry_timestamp_seconds",
		"When the own certificate ends (cert), and when its authority does (ca).", []string{"file"}, nil)
	brokenDesc = prometheus.NewDesc("watershed_access_file_broken",
		"1 while the TLS files or the file of tokens can't be used, and their older contents are in force.", []string{"file"}, nil)
	tokenDesc       = prometheus.NewDesc("watershed_token_expiry_timestamp_seconds", "When the last token of a name ends.", []string{"name"}, nil)
	unconfirmedDesc = prometheus.NewDesc("watershed_access_unconfirmed_nodes", "Nodes that are not known to have every revocation.", nil, nil)
	providerDesc    = prometheus.NewDesc("watershed_oidc_provider_down", "1 while the OIDC provider does not give its keys.", nil, nil)
)

var _ prometheus.Collector = (*Guard)(nil)

// Describe lists the metrics.
func (g *Guard) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range [...]*prometheus.Desc{modeDesc, endDesc, brokenDesc, tokenDesc, unconfirmedDesc, providerDesc} {
		ch <- d
	}
	g.counts.refused.Describe(ch)
	g.counts.plain.Describe(ch)
}

// Collect reads them. Without TLS there is only the mode.
func (g *Guard) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	gauge(modeDesc, 1, cmp.Or(string(g.Mode()), "unset"))
	if g.id == nil {
		return
	}
	cert, ca := g.id.Ends()
	gauge(endDesc, float64(cert.Unix()), "cert")
	gauge(endDesc, float64(ca.Unix()), "ca")
	number := map[bool]float64{true: 1}
	gauge(brokenDesc, number[g.id.Broken()], "tls")
	gauge(brokenDesc, number[g.tokens != nil && g.tokens.Broken()], "tokens")
	gauge(providerDesc, number[g.ProviderTrouble() != nil])
	unconfirmed, _ := g.Differences()
	gauge(unconfirmedDesc, float64(len(unconfirmed)))
	ends := map[string]int64{}
	for sum, t := range g.inForce().bySum {
		if !g.refuses(sum) {
			ends[t.Name] = max(ends[t.Name], t.Until.Unix())
		}
	}
	for name, end := range ends {
		gauge(tokenDesc, float64(end), name)
	}
	g.counts.refused.Collect(ch)
	g.counts.plain.Collect(ch)
}
