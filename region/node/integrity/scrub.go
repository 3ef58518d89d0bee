package integrity

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// scrubRate is how much of the shards' tables is read through, in bytes a second: 5 GB in less than half an hour, at a
	// fiftieth of what a cheap disk reads.
	scrubRate = 4 << 20
	// scrubPause is the pause between two passes.
	scrubPause = time.Hour
)

// Scrubber slowly reads everything the node has on disk: its replicas' stores and snapshots, and the Raft log. That finds
// damage while other replicas are still healthy, not when the data is needed.
type Scrubber struct {
	host  *group.Host
	every time.Duration // from the end of a pass to the next one
	bytes prometheus.Counter
	last  prometheus.Gauge
}

// NewScrubber returns a Scrubber that pauses for every between passes, an hour for 0.
func NewScrubber(r prometheus.Registerer, host *group.Host, every time.Duration) *Scrubber {
	s := &Scrubber{
		host: host, every: cmp.Or(every, scrubPause),
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "watershed_scrub_bytes_total", Help: "Bytes of tables verified against their checksums.",
		}),
		last: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "watershed_scrub_last_pass_timestamp_seconds",
			Help: "When the last pass over all tables of the node ended, in seconds since 1970; 0 before the first one.",
		}),
	}
	r.MustRegister(s.bytes, s.last)
	return s
}

// Run makes one pass after the other until ctx ends. A replica that is damaged takes itself out; a damaged log ends the node.
func (s *Scrubber) Run(ctx context.Context, local *router.Local, logger hclog.Logger) {
	for ctx.Err() == nil {
		for i := range local.Shards() {
			r := local.Get(keyspace.ShardID(i))
			if r == nil {
				continue
			}
			err := r.Verify(ctx, s.pace)
			if err != nil && ctx.Err() == nil && !errors.Is(err, replica.ErrDamaged) && r.Damage() == nil {
				logger.Warn("a shard's tables could not be verified", "shard", i, "error", err)
			}
		}
		if err := s.readLog(ctx, s.host.Log()); err != nil && ctx.Err() == nil && !keyspace.IsDamage(err) {
			logger.Warn("the Raft log's tables could not be verified", "error", err)
		}
		if ctx.Err() == nil {
			s.last.SetToCurrentTime()
		}
		clock.Sleep(ctx, s.every)
	}
}

// readLog compares the tables and segments of the Raft log with their checksums. What is in its WAL is read when the node starts.
func (s *Scrubber) readLog(ctx context.Context, log *group.LogStore) error {
	dir, tables, err := log.Tables()
	if err != nil {
		return err
	}
	err = keyspace.VerifyTables(ctx, vfs.Default, dir, tables, s.pace)
	if keyspace.IsDamage(err) {
		log.Damaged(err)
	}
	if err != nil {
		return err
	}
	return log.VerifySegments(ctx, s.pace)
}

// pace throttles a reader after the given number of bytes.
func (s *Scrubber) pace(ctx context.Context, bytes int) error {
	s.bytes.Add(float64(bytes))
	clock.Sleep(ctx, time.Duration(bytes)*time.Second/scrubRate)
	return ctx.Err()
}
