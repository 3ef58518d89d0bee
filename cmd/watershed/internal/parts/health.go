package parts

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region"
)

const (
	// askEvery is how often the cluster is asked whether it answers.
	askEvery = 5 * time.Second
	// answerWithin bounds the wait for its answer.
	answerWithin = 5 * time.Second
)

// watchKafka updates a metric that says whether the region's Kafka answers this node, until ctx ends.
func (n *Node) watchKafka(ctx context.Context, env *region.Env) error {
	n.kafka.watch(ctx, env.Registerer, askEvery)
	return nil
}

func (k *cluster) watch(ctx context.Context, r prometheus.Registerer, every time.Duration) {
	connected := prometheus.NewGauge(prometheus.GaugeOpts{Name: "watershed_kafka_connected",
		Help: "1 if a broker of the region's Kafka answered this node's last request, 0 if none did."})
	r.MustRegister(connected)
	tick := time.NewTicker(every)
	defer tick.Stop()
	for first := k.up; ; {
		answers := 1.0
		if k.ping(ctx) != nil {
			answers = 0
		}
		connected.Set(answers)
		select {
		case <-ctx.Done():
			return
		case <-first:
			first = nil
		case <-tick.C:
		}
	}
}

// ping returns nil if a broker answers this node, and otherwise the reason.
func (k *cluster) ping(ctx context.Context) error {
	client, err := k.now()
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	if err = client.Ping(within); ctx.Err() == nil {
		k.mu.Lock()
		k.lastErr = err
		k.mu.Unlock()
	}
	return err
}
