// Package tables is what the workloads of tables share: clients in every region, what they were told of each write, and the losses
// that the manual allows.
package tables

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Table is a table that all regions know.
type Table struct {
	Name   string
	id     [16]byte
	shards int
}

// Create applies a table. fields are the lines of its file, without the name.
func Create(ctx context.Context, s *stage.Stage, name, fields string) (Table, error) {
	t := Table{Name: name, shards: s.Cluster.Shards}
	show := func(c *client.Client, ctx context.Context, name string) (*watershedv1.Table, error) {
		shown, err := c.ShowTable(ctx, name)
		copy(t.id[:], shown.GetId())
		return shown, err
	}
	if err := stage.Apply(ctx, s, name, "name: "+name+"\n"+fields, (*client.Client).ApplyTable, show); err != nil {
		return t, fmt.Errorf("create table %s: %w", name, err)
	}
	return t, nil
}

// ShardOf returns the shard of a key.
func (t Table) ShardOf(key string) uint32 {
	return table.ShardOf(t.id, crdt.Text(key).AppendKey(nil), t.shards)
}

// Scan returns the values of a table by their keys.
func Scan(ctx context.Context, t *client.Table) (map[string]*watershedv1.TableValue, error) {
	values := map[string]*watershedv1.TableValue{}
	return values, t.Scan(ctx, "", 0, func(v *watershedv1.TableValue) error {
		values[v.GetKey().GetText()] = v
		return nil
	})
}

// Caller is a client that stays in one region, or roams through all.
type Caller struct {
	*client.Client
	Place string // the region, or roaming
}

// Stays reports whether the caller uses only one region.
func (c Caller) Stays() bool { return c.Place != roaming }

// roaming is the place of the caller that uses all regions. It loses some answers on purpose, and retries in the next region.
const roaming = "any region"

// Callers returns a caller for each region that holds data, and last the roaming one. They retry and reconnect quickly, so that they
// reach a node in the first moments after its start.
func Callers(s *stage.Stage, purpose string) (callers []Caller, err error) {
	add := func(place string, nodes cluster.Nodes, loses func() bool) {
		c, e := s.Client(nodes, client.WithPauses(50*time.Millisecond, 200*time.Millisecond), client.WithDialOptions(
			grpc.WithChainUnaryInterceptor(watchWrites(s.Journal, loses)),
			grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 2 * time.Second,
				Backoff: backoff.Config{BaseDelay: 150 * time.Millisecond, Multiplier: 1, MaxDelay: 150 * time.Millisecond}})))
		callers, err = append(callers, Caller{c, place}), errors.Join(err, e)
	}
	regions := s.Cluster.DataRegions()
	for _, r := range regions {
		add(r.Name, r.Nodes, func() bool { return false })
	}
	var inTurn cluster.Nodes // each one's successor is in another region
	for i := range regions[0].Nodes {
		for _, r := range regions {
			inTurn = append(inTurn, r.Nodes[i%len(r.Nodes)])
		}
	}
	var mu sync.Mutex
	random := s.Random(purpose + " loses answers")
	add(roaming, inTurn, func() bool {
		mu.Lock()
		defer mu.Unlock()
		return random.IntN(3) == 0
	})
	return callers, err
}

// The times after which a call gives up. One is less than a takeover lasts, so that outcomes stay unknown.
var patiences = []time.Duration{time.Second, 10 * time.Second}

// Work runs workers until ctx ends, and lets their last calls finish. Together they make at most the schedule's rate of calls. They
// begin their calls at the same instants, so that few calls meet often.
func Work(ctx context.Context, s *stage.Stage, purpose string, workers int, call func(ctx context.Context, worker int, random *rand.Rand)) {
	beat := time.Duration(workers) * time.Second / time.Duration(max(s.Schedule.Size.Rate, workers))
	var all sync.WaitGroup
	for i := range workers {
		all.Go(func() {
			random := s.Random(fmt.Sprint(purpose, " worker ", i))
			for clock.Sleep(ctx, beat-s.Journal.Now()%beat) {
				within, cancel := context.WithTimeout(context.WithoutCancel(ctx), patiences[random.IntN(len(patiences))])
				call(within, i, random)
				cancel()
			}
		})
	}
	all.Wait()
}

// Outcome returns what a client's error means in the journal.
func Outcome(err error) journal.Outcome {
	switch workload.AckOf(err) {
	case drill.Unknown:
		return journal.Unknown
	case drill.Refused:
		return journal.Failed
	}
	return journal.OK
}
