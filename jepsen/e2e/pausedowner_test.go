package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The partition tests check that owned tables are linearizable. This test has what they don't demand: no call fails during flips, and
// an owner that was paused past its lease neither takes nor answers what was sent to it meanwhile.
func TestNoCallFailsDuringFlipsAndAPausedOwnerServesNothing(t *testing.T) {
	regions := []string{east, west, "sa-south"}
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), "--nodes", "1", "--shards", "2", "--regions", strings.Join(regions, ","))
	d.mustTable(east, "apply", writeTable(t, "seats", "type: owned\ndurability: region\n"))
	before := d.takeovers()
	failed := d.callsDuringFlips(regions, "seats")
	if n := d.takeovers() - before; n > 0 {
		t.Logf("nothing is promised of these flips: the machine was so slow that there were %v takeovers", n)
	} else if len(failed) > 0 {
		t.Errorf("calls failed, though the shards were only handed over: %v", failed)
	}
	d.ownerOf(1, "")
	d.wakesAsNobody(d.ownerOf(0, ""), "seats")
}

// callsDuringFlips hands all shards from region to region while clients of each one write and read a table, and returns their errors.
func (d *deployment) callsDuringFlips(regions []string, table string) (failed []error) {
	d.t.Helper()
	var mu sync.Mutex
	var calls atomic.Int64
	var calling sync.WaitGroup
	defer calling.Wait()
	ctx, cancel := context.WithCancel(d.t.Context())
	defer cancel()
	for _, region := range regions {
		c, err := client.New(d.Regions[region].GRPC, client.WithPatience(settleWithin))
		if err != nil {
			d.t.Fatal(err)
		}
		calling.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				key := fmt.Sprint(calls.Add(1))
				_, err := c.Table(table).Put(d.t.Context(), key, []byte(key))
				if err == nil {
					_, err = c.Table(table).Get(d.t.Context(), key)
				}
				if err != nil {
					mu.Lock()
					failed = append(failed, err)
					mu.Unlock()
					return
				}
			}
		})
	}
	for i := range 3 * len(regions) {
		from := calls.Load()
		await(d.t, settleWithin, "calls between flips", func() (bool, string) {
			mu.Lock()
			defer mu.Unlock()
			return calls.Load() > from+20 || len(failed) > 0, fmt.Sprint(calls.Load() - from)
		})
		d.flipAll(regions[(i+1)%len(regions)])
	}
	cancel()
	calling.Wait()
	return failed
}

// ownerOf waits until a region other than some one serves a shard, and returns its name. Where any may, it waits as well until no
// region lacks so much that the next loss could stop the shard.
func (d *deployment) ownerOf(shard uint32, not string) (owner string) {
	d.t.Helper()
	var endpoints []string
	for _, region := range d.regions() {
		if region != not {
			endpoints = append(endpoints, d.Regions[region].GRPC...)
		}
	}
	c, err := client.New(endpoints)
	if err != nil {
		d.t.Fatal(err)
	}
	defer c.Close()
	await(d.t, settleWithin, "another region than "+not+" to own the shard", func() (bool, string) {
		out, err := c.Ownership(context.Background(), shard)
		for _, v := range out.GetRegions() {
			if v.GetServes() && v.GetRegion() != not && (not != "" || len(v.GetLacking()) == 0) {
				owner = v.GetRegion()
			}
		}
		return owner != "", fmt.Sprint(out, err)
	})
	return owner
}

// flipAll hands all shards to a region. It may own some.
func (d *deployment) flipAll(to string) {
	d.t.Helper()
	await(d.t, settleWithin, "a flip to "+to, func() (bool, string) {
		r := watershed(d.t, nil, append([]string{"owner", "flip", "--to", to, "--all"}, d.endpoint(to)...)...)
		return r.status == 0 || strings.Contains(string(r.stderr), "owns the shard") || strings.Contains(string(r.stderr), "owns it already"),
			string(r.stderr)
	})
}

// takeovers returns how often regions have come to own a shard without a planned flip, since their nodes were started.
func (d *deployment) takeovers() (n float64) {
	d.t.Helper()
	for _, region := range d.regions() {
		for _, node := range d.Regions[region].HTTP {
			for shard := range 2 {
				n += metric(d.t, node, fmt.Sprintf(`watershed_owner_events_total{event="began",shard="%d"}`, shard)) -
					metric(d.t, node, fmt.Sprintf(`watershed_owner_events_total{event="flip-done",shard="%d"}`, shard))
			}
		}
	}
	return n
}

// wakesAsNobody stops the process of a region that owns a shard until another one owns it, and sees that when it goes on it neither
// takes what was sent to it meanwhile nor answers by what it held, in a table of region durability.
func (d *dev) wakesAsNobody(owner, table string) {
	d.t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+d.Regions[owner].GRPC[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		d.t.Fatal(err)
	}
	defer conn.Close()
	state := watershedv1.NewStateServiceClient(conn)
	d.mustTable(owner, "put", table, "sleeper", "old")
	var writes []*watershedv1.WriteRequest
	for i := range 20 {
		session, err := state.OpenSession(d.t.Context(), &watershedv1.OpenSessionRequest{Table: table})
		if err != nil {
			d.t.Fatal(err)
		}
		writes = append(writes, &watershedv1.WriteRequest{Table: table, TableId: session.GetTableId(), Session: session.GetSession(), Sequence: 1,
			Key: textKey(fmt.Sprint("sleeper-", i)), Operation: &watershedv1.WriteRequest_Put{Put: []byte("late")}, Refuse: true})
	}
	for node, pid := range d.Regions[owner].PIDs {
		d.order("pause", nodeName(owner, node))
		await(d.t, settleWithin, "a paused process to stand still", func() (bool, string) { return standsStill(pid) })
	}
	ctx, cancel := context.WithTimeout(context.Background(), settleWithin)
	defer cancel()
	var asking sync.WaitGroup
	for _, in := range writes {
		asking.Go(func() {
			if out, err := state.Write(ctx, in); err == nil && out.GetRegion() == owner {
				d.t.Errorf("%s was paused past its lease, and has taken a write: %v", owner, out)
			}
		})
		asking.Go(func() {
			out, err := state.GetValue(ctx, &watershedv1.GetValueRequest{Table: table, Key: textKey("sleeper")})
			if err == nil && string(out.GetValue().GetBytes()) != "new" {
				d.t.Errorf("%s was paused past its lease, and has answered a read: %v", owner, out)
			}
		})
	}
	other := d.ownerOf(0, owner)
	d.ownerOf(1, owner)
	d.mustTable(other, "put", table, "sleeper", "new")
	for node := range d.Regions[owner].PIDs {
		d.order("resume", nodeName(owner, node))
	}
	asking.Wait()
}

// standsStill reports whether every thread of a process has stopped: it runs on after SIGSTOP until one of them takes the
// signal, which on a busy machine is long enough to answer a read.
func standsStill(pid int) (bool, string) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil {
		return false, err.Error()
	}
	for _, name := range threads {
		text, err := os.ReadFile(name)
		if err != nil {
			return false, err.Error()
		}
		if after := text[strings.LastIndexByte(string(text), ')')+1:]; !strings.HasPrefix(strings.TrimSpace(string(after)), "T") {
			return false, string(text)
		}
	}
	return true, ""
}
