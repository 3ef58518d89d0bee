package region

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
)

// balancer stands before some addresses as a load balancer does: each connection goes to the next one.
func balancer(t *testing.T, behind []string) string {
	t.Helper()
	front := listen(t, "127.0.0.1:0")
	var running sync.WaitGroup
	var mu sync.Mutex
	var open []net.Conn
	t.Cleanup(func() {
		front.Close()
		mu.Lock()
		for _, c := range open {
			c.Close()
		}
		mu.Unlock()
		running.Wait()
	})
	running.Go(func() {
		for i := 0; ; i++ {
			from, err := front.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", behind[i%len(behind)])
			if err != nil {
				from.Close()
				continue
			}
			mu.Lock()
			open = append(open, from, to)
			mu.Unlock()
			for _, way := range [][2]net.Conn{{from, to}, {to, from}} {
				running.Go(func() {
					_, _ = io.Copy(way[0], way[1]) // how it ends is for those at the ends
					way[0].Close()
					way[1].Close()
				})
			}
		}
	})
	return front.Addr().String()
}

// TestOneAddressIsEnoughForARegion: all shards of both regions come to the other one through a balancer that knows nothing of leaders.
func TestOneAddressIsEnoughForARegion(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	fronts := map[string]string{}
	clusters := newClustersWith(t, 3, 6, func(o *Options) {
		mu.Lock()
		defer mu.Unlock()
		o.Config.Regions = slices.Clone(o.Config.Regions)
		o.Config.Peers.Fixed = true // the nodes' own addresses lead nowhere from the other region
		for i, r := range o.Config.Regions {
			if fronts[r.Name] == "" {
				fronts[r.Name] = balancer(t, r.GRPC)
			}
			o.Config.Regions[i] = config.Region{Name: r.Name, Member: r.Member, GRPC: []string{fronts[r.Name]}}
		}
	}, "a", "b")
	clusters[0].table(0, "name: visits\ntype: counter\n")
	const keys = 24
	for i, c := range clusters {
		s := scribe{c, "visits"}
		for k := range keys {
			s.write(i, s.prepare(i, fmt.Sprint("k", k), increment(1)))
		}
	}
	for _, c := range clusters {
		until(t, "all that both have written in "+c.config.Region, func(ctx context.Context) error {
			for k := range keys {
				out, err := watershedv1.NewStateServiceClient(c.conn(0)).GetValue(ctx, &watershedv1.GetValueRequest{Table: "visits", Key: textOf(fmt.Sprint("k", k))})
				if err != nil {
					return err
				}
				if n := out.GetValue().GetCount().GetInt(); n != 2 {
					return fmt.Errorf("k%d is at %d", k, n)
				}
			}
			return nil
		})
	}
}
