package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/log"
)

// Config says what a Mirror copies, and where. Zero fields get the defaults named here.
type Config struct {
	// Name is part of the transactional ids, by which two mirrors of one copy fence each other. All mirrors of a deployment
	// use the same name.
	Name string
	// From is the region to copy from. Others may hold copies of its topics: while From does not answer, the mirror reads the
	// copy that goes furthest.
	From   *Cluster
	Others []*Cluster
	To     crdt.RegionID
	// Topics returns the names of the topics to copy. The mirror calls it again every Refresh. Together with an error, the
	// names may be incomplete: the mirror copies them, and continues with the topics that it copies already.
	Topics func(context.Context) ([]string, error)
	// Renewed names topics that were deleted and created again, with the new ids that their copies may continue with.
	Renewed map[string]log.TopicID
	// Replicas is the replication factor of new copies; 0 is the cluster's default.
	Replicas int16
	// Interval is how long records gather for one transaction (default 100 ms).
	Interval time.Duration
	// Heartbeat is how often the origin's end is written to a copy while no records come (default 3 s).
	Heartbeat time.Duration
	// Refresh is how often the mirror looks for topics (default 10 s).
	Refresh time.Duration
	Logger  hclog.Logger
}

func (c Config) withDefaults() Config {
	c.Interval = cmp.Or(max(c.Interval, 0), 100*time.Millisecond)
	c.Heartbeat = cmp.Or(max(c.Heartbeat, 0), 3*time.Second)
	c.Refresh = cmp.Or(max(c.Refresh, 0), 10*time.Second)
	return c
}

// Mirror copies topics of one region to another region's cluster, each record exactly once, for as long as it runs.
type Mirror struct {
	config Config
	to     Store // set by Run
	mu     struct {
		sync.Mutex
		status map[log.Partition]*Status
		runs   bool
	}
}

// New returns a Mirror that does not copy yet, and says so in its metrics and on its health page.
func New(config Config) *Mirror {
	m := &Mirror{config: config.withDefaults()}
	m.mu.status = make(map[log.Partition]*Status)
	return m
}

// Run copies to a cluster until ctx ends, and returns when all open transactions are committed or aborted. Problems with a
// topic show in Status and in the log. They are retried if that can help, and don't hold up other topics.
//
// It is called once.
func (m *Mirror) Run(ctx context.Context, to Store) {
	m.to = to
	m.mu.Lock()
	m.mu.runs = true
	m.mu.Unlock()
	var running sync.WaitGroup
	defer running.Wait()
	stop := make(map[string]context.CancelFunc)
	defer func() {
		for _, cancel := range stop {
			cancel()
		}
	}()
	for {
		names, err := m.config.Topics(ctx)
		if err != nil {
			if ctx.Err() == nil {
				m.config.Logger.Warn("not all topics to mirror can be listed; continuing with the known ones", "error", err)
			}
		} else {
			for name, cancel := range stop {
				if !slices.Contains(names, name) {
					cancel()
					delete(stop, name)
				}
			}
		}
		for _, name := range names {
			if stop[name] != nil {
				continue
			}
			topicCtx, cancel := context.WithCancel(ctx)
			stop[name] = cancel
			running.Go(func() {
				newCopier(m, name).run(topicCtx)
				if topicCtx.Err() != nil { // the topic is not to be copied any more
					m.forget(name)
				}
			})
		}
		if !clock.Sleep(ctx, m.config.Refresh) {
			return
		}
	}
}

// waits says why nothing could be read from the origin yet. It returns nil if something could.
func (m *Mirror) waits() error {
	m.mu.Lock()
	runs := m.mu.runs
	m.mu.Unlock()
	if !runs {
		return fmt.Errorf("region %s: %w", m.config.To, errUnconnected)
	}
	_, err := m.config.From.Client()
	return err
}

// Status is the state of one partition's copy.
type Status struct {
	Region    crdt.RegionID // of the origin
	Partition log.Partition
	// State is copying, relaying (from the copy in region Via, since the origin does not answer), standby (another mirror
	// writes this copy), retrying or stopped. Err says why it is stopped. A partition stays stopped until the mirror is
	// restarted, or, if the copy in another region was the reason, until the origin answers.
	State State
	Via   crdt.RegionID
	Err   error
	// Copied counts records since the start. Next is the offset of the origin below which everything is copied. End is the
	// origin's last known committed end.
	Copied, Next, End int64
	// CaughtUp is when the copy was last up to date with the origin, or when this mirror began to copy, if that is later.
	CaughtUp time.Time
}

// State is what a mirror is doing with a partition.
type State string

// The states.
const (
	Copying  State = "copying"
	Relaying State = "relaying"
	Standby  State = "standby"
	Retrying State = "retrying"
	Stopped  State = "stopped"
)

// Lag returns how many offsets of the origin the copy lacks, and for how long it has been incomplete.
func (s Status) Lag(now time.Time) (records int64, behind time.Duration) {
	if s.Next >= s.End && s.State == Copying {
		return 0, 0
	}
	return offsets.Between(s.Next, s.End), now.Sub(s.CaughtUp)
}

// Status returns the state of every partition, ordered by name.
func (m *Mirror) Status() []Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]Status, 0, len(m.mu.status))
	for _, s := range m.mu.status {
		out = append(out, *s)
	}
	slices.SortFunc(out, func(a, b Status) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Index, b.Partition.Index))
	})
	return out
}

// forget removes the status of a topic.
func (m *Mirror) forget(topic string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.mu.status, func(p log.Partition, _ *Status) bool { return p.Topic == topic })
}

// updateStatus updates the status of a partition.
func (m *Mirror) updateStatus(p log.Partition, change func(*Status)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.mu.status[p]
	if s == nil {
		s = &Status{Region: m.config.From.Region, Partition: p, CaughtUp: time.Now()}
		m.mu.status[p] = s
	}
	change(s)
}

// errTopic ends a topic's copying until the mirror is restarted.
var errTopic = errors.New("the topic can't be mirrored")

func (m *Mirror) id(topic string) string {
	return fmt.Sprintf("watershed-mirror-%s-%s-%s-%s", m.config.Name, m.config.From.Region, m.config.To, topic)
}
