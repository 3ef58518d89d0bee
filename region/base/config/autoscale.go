package config

import (
	"cmp"
	"time"
)

// Autoscale says when a job whose parallelism is auto widens. It should be the same on all nodes.
type Autoscale struct {
	BusyPercent int      `yaml:"busy_percent,omitempty"` // of a core, from which a shard counts as saturated
	ShardBytes  Size     `yaml:"shard_bytes,omitempty"`  // of one job's state, from which a shard counts as too large
	After       Duration `yaml:"after,omitempty"`        // how long either must last
}

// WithDefaults fills in what is not set.
func (a Autoscale) WithDefaults() Autoscale {
	return Autoscale{BusyPercent: cmp.Or(a.BusyPercent, 50), ShardBytes: cmp.Or(a.ShardBytes, 2<<30), After: cmp.Or(a.After, Duration(time.Minute))}
}

func (k *checker) autoscale(a Autoscale) {
	k.refuse(a.BusyPercent < 0 || a.BusyPercent > 100, "autoscale.busy_percent", "1 to 100", "is %d", a.BusyPercent)
	k.refuse(a.After != 0 && a.After.D() < time.Second, "autoscale.after", "at least 1s", "is %v", a.After)
}
