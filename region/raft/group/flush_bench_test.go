package group

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"
)

// idleMachine does nothing with commands.
type idleMachine struct{}

func (idleMachine) Apply(uint64, []byte) any          { return nil }
func (idleMachine) AppliedIndex() uint64              { return 0 }
func (idleMachine) Checkpoint(string) (uint64, error) { return 0, errors.New("nothing to copy") }
func (idleMachine) Restore(string) error              { return nil }

// BenchmarkFlush counts the processor time that a command takes in three replicas, where 8 groups get one each at the same moment, over and
// over.
func BenchmarkFlush(b *testing.B) {
	const shards, size = 8, 3
	configs, listeners := testConfigs(b, size, func(c *Config) {
		c.HeartbeatTimeout, c.LeaderLeaseTimeout, c.CommitTimeout = 3*time.Second, 2*time.Second, time.Second
	})
	groups := make([][]*Group, shards)
	for i, cfg := range configs {
		cfg.Listener = listeners[i]
		host, err := Open(cfg)
		if err != nil {
			b.Fatal(err)
		}
		defer host.close(false)
		for s := range shards {
			g, err := host.Start(uint32(s), idleMachine{})
			if err != nil {
				b.Fatal(err)
			}
			groups[s] = append(groups[s], g)
		}
	}
	leaders := make([]*Group, shards)
	for s := range groups {
		awaitCondition(b, "a leader", func() bool {
			for _, g := range groups[s] {
				if g.IsLeader() {
					leaders[s] = g
				}
			}
			return leaders[s] != nil
		})
	}
	for _, bytesOf := range []int{500, 8000} {
		b.Run(fmt.Sprint(bytesOf), func(b *testing.B) {
			command := bytes.Repeat([]byte("x"), bytesOf)
			before := processorTime()
			for b.Loop() {
				var all sync.WaitGroup
				for _, g := range leaders {
					all.Go(func() {
						if _, _, err := g.Propose(context.Background(), command); err != nil {
							b.Error(err)
						}
					})
				}
				all.Wait()
			}
			b.ReportMetric(float64((processorTime()-before).Microseconds())/float64(b.N)/shards, "cpu-us/command")
		})
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
