package limit

import "github.com/prometheus/client_golang/prometheus"

// SlowSubscribers returns a new counter of the subscribers that one part of a node has cut off.
func SlowSubscribers(by string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{
		Name: "watershed_slow_subscribers_total", Help: "Subscriptions and watches with a snapshot that were ended because their clients read too slowly.",
		ConstLabels: prometheus.Labels{"by": by},
	})
}
