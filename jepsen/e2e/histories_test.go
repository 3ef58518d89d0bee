package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/jepsen/internal/history"
	"github.com/watershed-db/watershed/jepsen/internal/linear"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// roundsEnv is how often every fault is made, instead of once; seedEnv repeats the choices of another run.
	roundsEnv = "WATERSHED_HISTORY_ROUNDS"
	seedEnv   = "WATERSHED_HISTORY_SEED"
	// nodesEnv is how many nodes a region has, instead of one; of several, single ones are killed too.
	nodesEnv = "WATERSHED_HISTORY_NODES"
	// witnessEnv, if set, makes the third region a witness.
	witnessEnv = "WATERSHED_HISTORY_WITNESS"
	// delayEnv, if set, is the round trip between regions, such as 50ms.
	delayEnv = "WATERSHED_HISTORY_DELAY"
	// foundEnv is the folder for histories that no single copy could have given.
	foundEnv = "WATERSHED_HISTORY_DIR"
	// decideWithin is for the history of one key.
	decideWithin = 2 * time.Minute
)

// numberFrom reads a number from the environment.
func numberFrom(t testing.TB, name string, otherwise uint64) uint64 {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// farApart returns flags of dev for the round trip between regions that delayEnv names.
func farApart() []string {
	if delay := os.Getenv(delayEnv); delay != "" {
		return []string{"--delay", delay}
	}
	return nil
}

// recording is a table that clients of all regions read and write, and what they saw.
type recording struct {
	d     *deployment
	table string
	seed  uint64
	*history.Recorder
	cancel context.CancelFunc
	done   chan error
	once   sync.Once
}

// record has clients of some regions use a table until stop. Each of their calls may take as long as patience.
func record(d *deployment, regions []string, table string, seed uint64, patience time.Duration) *recording {
	d.t.Helper()
	var endpoints []string
	for _, region := range regions {
		endpoints = append(endpoints, d.Regions[region].GRPC...)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &recording{d: d, table: table, seed: seed, Recorder: history.NewRecorder(), cancel: cancel, done: make(chan error, 1)}
	work := history.Workload{Table: table, Endpoints: endpoints, Clients: 2 * len(endpoints), Seed: seed, Keys: 3, Rounds: 150,
		Patience: patience, Pause: 10 * time.Millisecond}
	go func() { r.done <- work.Run(ctx, r.Recorder) }()
	d.t.Cleanup(r.stop)
	return r
}

func (r *recording) stop() {
	r.once.Do(func() {
		r.cancel()
		if err := <-r.done; err != nil {
			r.d.t.Error(err)
		}
	})
}

// more waits until so many writes more have been done.
func (r *recording) more(n int) {
	r.d.t.Helper()
	count := func() (done int) {
		for _, o := range r.Operations() {
			if o.Ack == history.Done && o.Kind != history.Get {
				done++
			}
		}
		return done
	}
	from := count()
	await(r.d.t, settleWithin, "writes to "+r.table, func() (bool, string) {
		done := count() - from
		return done >= n, fmt.Sprintf("%d of %d are done", done, n)
	})
}

// check stops the clients and decides whether the table was linearizable. It returns how many calls failed.
func (r *recording) check() (failed int) {
	r.d.t.Helper()
	r.stop()
	ops, count := r.Operations(), map[history.Ack]int{}
	for _, o := range ops {
		count[o.Ack]++
	}
	began := time.Now()
	found, err := linear.Check(ops, decideWithin)
	if err != nil {
		r.d.t.Errorf("%s: %v", r.table, err)
	}
	r.d.t.Logf("%s, seed %d: %d operations, %v, decided in %v", r.table, r.seed, len(ops), count, time.Since(began).Round(time.Millisecond))
	failed = count[history.Refused] + count[history.Unknown]
	if len(found) == 0 {
		return failed
	}
	dir := os.Getenv(foundEnv)
	if dir == "" {
		if dir, err = os.MkdirTemp("", "watershed-histories-"); err != nil {
			r.d.t.Fatal(err)
		}
	}
	for _, v := range found[:min(len(found), 5)] {
		files, err := v.Save(dir, fmt.Sprintf("%d-%s", r.seed, r.table))
		r.d.t.Errorf("%s is not linearizable: key %s: %s: %s (%v)", r.table, v.Key, v.What, strings.Join(files, ", "), err)
	}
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

// flips hands all shards from region to region some times while clients of all of them use a table of region durability, and sees that
// it was linearizable and no call failed. Where the machine stood still for so long that a region took over by itself, nothing of the
// kind is promised: then it is done again, with another table.
func (d *deployment) flips(holders []string, seed uint64, times int) {
	d.t.Helper()
	random := rand.New(rand.NewPCG(seed, 1))
	for try := range 5 {
		table, before := fmt.Sprint("seats-", try), d.takeovers()
		d.mustTable(holders[0], "apply", writeTable(d.t, table, "type: owned\ndurability: region\n"))
		seats := record(d, holders, table, seed, settleWithin)
		seats.more(50)
		for range times {
			for _, i := range random.Perm(len(holders)) {
				d.flipAll(holders[i])
			}
			seats.more(20)
		}
		seats.stop()
		if n := d.takeovers() - before; n > 0 {
			d.t.Logf("%s: %v takeovers that nobody asked for", table, n)
			continue
		}
		if failed := seats.check(); failed > 0 {
			d.t.Errorf("%d calls failed, though the shards were only handed over", failed)
		}
		return
	}
	d.t.Log("not decided: this machine is too slow for leases of a second")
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

// TestOwnedTablesAreLinearizable: clients in three regions use a table of either durability while its shards are handed from region
// to region; then one of quorum durability alone, while the region that owns it is killed, paused past its lease, and cut off.
func TestOwnedTablesAreLinearizable(t *testing.T) {
	const south = "sa-south"
	regions, holders := []string{east, west, south}, []string{east, west, south}
	seed := numberFrom(t, seedEnv, uint64(time.Now().UnixNano()))
	random := rand.New(rand.NewPCG(seed, 0))
	rounds, nodes := int(numberFrom(t, roundsEnv, 1)), int(numberFrom(t, nodesEnv, 1))
	t.Logf("%s=%d", seedEnv, seed)
	flags := append(farApart(), "--nodes", fmt.Sprint(nodes), "--shards", "2")
	if os.Getenv(witnessEnv) != "" {
		holders, flags = regions[:2], append(flags, "--witness", south)
	}
	d := startDev(t, filepath.Join(t.TempDir(), "deployment"), append(flags, "--regions", strings.Join(holders, ","))...)
	d.mustTable(east, "apply", writeTable(t, "drivers", "type: owned\ndurability: quorum\n"))

	drivers := record(d, holders, "drivers", seed, time.Second) // less than a takeover: some outcomes stay unknown
	d.flips(holders, seed, 4*rounds)

	faults := map[string]func(owner string){
		"kill": func(owner string) {
			d.killAll(owner)
			d.ownerOf(0, owner)
			drivers.more(50)
			d.restartAll(owner)
		},
		"kill a node of": func(owner string) {
			node := random.IntN(nodes)
			d.kill(owner, node)
			drivers.more(50)
			d.restart(owner, node)
		},
		"pause": func(owner string) { d.wakesAsNobody(owner, "seats-0") },
		"cut": func(owner string) {
			for _, other := range regions {
				if other != owner {
					d.order("cut", owner, other)
				}
			}
			d.ownerOf(0, owner)
			drivers.more(50)
			for _, other := range regions {
				if other != owner {
					d.order("heal", owner, other)
				}
			}
		},
	}
	names := []string{"kill", "pause", "cut"}
	if nodes > 1 {
		names = append(names, "kill a node of", "kill a node of", "kill a node of")
	}
	for range rounds {
		for _, i := range random.Perm(len(names)) {
			d.ownerOf(1, "")
			owner := d.ownerOf(0, "")
			t.Logf("%s %s", names[i], owner)
			faults[names[i]](owner)
			drivers.more(50)
		}
	}
	drivers.check()
}

// wakesAsNobody stops the process of a region that owns a shard until another one owns it, and sees that when it goes on it neither
// takes what was sent to it meanwhile nor answers by what it held, in a table of region durability.
func (d *deployment) wakesAsNobody(owner, table string) {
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

// standsStill reports whether every thread of a process has stopped: where the machine is busy some go on for a moment.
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
