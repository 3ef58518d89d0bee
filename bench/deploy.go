package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/proto/client"
)

const (
	region      = "bench"
	peerRegion  = "peer" // the second one, where there are two
	nodes       = 3
	usualShards = 8
	partitions  = 4
	// clockTick is the unit of /proc/PID/stat, in all Linux kernels that Go runs on.
	clockTick = 10 * time.Millisecond
	// startWithin bounds what has to start or stop.
	startWithin = 2 * time.Minute
)

// deployment is a `watershed dev` of one region, a process of its own with its children.
type deployment struct {
	watershed, dir string
	cmd            *exec.Cmd
	ended          chan error
	kafka          []string
	grpc, http     []string
	sql            []string
	client         *client.Client
	shards, nodes  int
	more           []string // flags
	region         string   // whose endpoints it has, if not the usual one's
}

// deploy starts the region with three nodes and so many shards in a new temporary folder, with more flags, and waits until every
// node is ready.
func deploy(ctx context.Context, watershed string, shards int, more ...string) (*deployment, error) {
	return deployOn(ctx, watershed, nodes, shards, more...)
}

// deployOn is deploy on so many nodes.
func deployOn(ctx context.Context, watershed string, nodes, shards int, more ...string) (_ *deployment, err error) {
	if watershed == "" {
		return nil, errors.New("--watershed is needed")
	}
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, err
	}
	d := &deployment{watershed: watershed, dir: dir, shards: shards, nodes: nodes, more: more}
	if err := d.start(ctx); err != nil {
		d.stop()
		return nil, err
	}
	return d, nil
}

// start starts the region on what its folder holds, and waits until every node is ready.
func (d *deployment) start(ctx context.Context) (err error) {
	d.cmd = exec.Command(d.watershed, append([]string{"dev", "--regions", region, "--nodes", strconv.Itoa(d.nodes), "--shards",
		strconv.Itoa(d.shards), "--data", d.dir}, d.more...)...)
	var said bytes.Buffer
	d.cmd.Stderr, d.ended = &said, make(chan error, 1)
	if err := d.cmd.Start(); err != nil {
		d.cmd = nil
		return err
	}
	go func() { d.ended <- d.cmd.Wait() }()
	err = await(ctx, startWithin, func() (bool, error) {
		select {
		case err := <-d.ended:
			d.ended <- err
			return false, fmt.Errorf("watershed dev ended: %w: %s", err, said.Bytes())
		default:
		}
		_, err := d.endpoints() // the file is written when all regions are ready
		return err == nil, notYet(err)
	})
	if err != nil {
		return err
	}
	d.client, err = client.New(d.grpc, client.WithAccess(d.access()), client.WithPatience(time.Minute)) // a machine may be busy
	return err
}

// peer returns the second region of a deployment. The caller closes its client.
func (d *deployment) peer() (*deployment, error) {
	peer := &deployment{dir: d.dir, region: peerRegion}
	_, err := peer.endpoints()
	if err == nil {
		peer.client, err = client.New(peer.grpc, client.WithPatience(time.Minute))
	}
	return peer, err
}

// notYet drops the error of a file that is not there yet.
func notYet(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// await asks until it is so.
func await(ctx context.Context, within time.Duration, so func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for range clock.Rounds(ctx, 20*time.Millisecond) {
		if ok, err := so(); ok || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// endpoints reads endpoints.json and returns the nodes' process ids.
func (d *deployment) endpoints() ([]int, error) {
	text, err := os.ReadFile(filepath.Join(d.dir, "endpoints.json"))
	if err != nil {
		return nil, err
	}
	var e struct {
		Regions map[string]struct {
			Kafka, GRPC, HTTP, SQL []string
			PIDs                   []int
		}
	}
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, fmt.Errorf("endpoints: %w", err)
	}
	r := e.Regions[cmp.Or(d.region, region)]
	d.kafka, d.grpc, d.http, d.sql = r.Kafka, r.GRPC, r.HTTP, r.SQL
	return r.PIDs, nil
}

// signal sends a signal to a node, and returns its process id.
func (d *deployment) signal(node int, sig syscall.Signal) (pid int, err error) {
	pids, err := d.endpoints()
	if err != nil {
		return 0, err
	}
	if err := syscall.Kill(pids[node], sig); err != nil {
		return 0, fmt.Errorf("signal node %d: %w", node+1, err)
	}
	return pids[node], nil
}

// restart starts a node again whose process ends, and returns how long that took until it was ready with all its shards.
func (d *deployment) restart(ctx context.Context, node, pid int) (time.Duration, error) {
	for syscall.Kill(pid, 0) == nil && clock.Sleep(ctx, 10*time.Millisecond) { // a node that is stopped takes its time
	}
	u, err := measure(ctx, true, d.watershed, "dev", "restart", fmt.Sprintf("%s-%d", region, node+1), "--data", d.dir)
	return u.wall, err
}

// stop ends the deployment and removes its folder.
func (d *deployment) stop() {
	d.halt()
	_ = os.RemoveAll(d.dir) // temporary
}

// halt ends all processes, and leaves the folder as it is.
func (d *deployment) halt() {
	if d.client != nil {
		_ = d.client.Close() // nothing is in progress
	}
	if d.cmd == nil {
		return
	}
	_ = d.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
	select {
	case <-d.ended:
	case <-time.After(startWithin):
		_ = d.cmd.Process.Kill() // its children end with it
		<-d.ended
	}
	d.cmd = nil
	_ = os.Remove(filepath.Join(d.dir, "endpoints.json")) // which says that the region is there
}

// during runs do, and returns how long that took and the nodes' processor time meanwhile.
func (d *deployment) during(do func() error) (usage, error) {
	before, err := d.cpu()
	if err != nil {
		return usage{}, err
	}
	start := time.Now()
	if err := do(); err != nil {
		return usage{}, err
	}
	wall := time.Since(start)
	after, err := d.cpu()
	return usage{wall: wall, cpu: after - before}, err
}

// cpu returns the processor time that the nodes have taken so far, without Kafka's.
func (d *deployment) cpu() (time.Duration, error) {
	pids, err := d.endpoints()
	if err != nil {
		return 0, err
	}
	var sum time.Duration
	for _, pid := range pids {
		t, err := processTime(pid)
		if err != nil {
			return 0, err
		}
		sum += t
	}
	return sum, nil
}

// processTime returns user and system time of a process, from /proc.
func processTime(pid int) (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// The second field is the name, in parentheses; user and system time are the 14th and 15th.
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) < 13 {
		return 0, fmt.Errorf("process %d: /proc has %d fields", pid, len(fields))
	}
	var ticks int64
	for _, f := range fields[11:13] {
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("process %d: %w", pid, err)
		}
		ticks += n
	}
	return time.Duration(ticks) * clockTick, nil
}

// bytes returns what the nodes hold on disk.
func (d *deployment) bytes() (sum int64, err error) {
	for node := range d.nodes {
		n, e := d.bytesAt(node)
		sum, err = sum+n, errors.Join(err, e)
	}
	return sum, err
}

// bytesAt returns what a node holds on disk.
func (d *deployment) bytesAt(node int) (int64, error) { return bytesIn(d.data(node)) }

func (d *deployment) data(node int) string {
	return filepath.Join(d.dir, region, fmt.Sprintf("%s-%d", region, node+1), "data")
}

// bytesIn returns the size of the files below a folder; one that has several names counts once.
func bytesIn(dir string) (sum int64, err error) {
	seen := map[uint64]bool{}
	err = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return notYet(err)
		}
		info, err := e.Info()
		if err != nil {
			return notYet(err)
		}
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			if seen[s.Ino] {
				return nil
			}
			seen[s.Ino] = true
		}
		sum += info.Size()
		return nil
	})
	return sum, err
}

// makeTopics makes topics.
func (d *deployment) makeTopics(ctx context.Context, topics ...string) error {
	return d.makeTopicsOf(ctx, partitions, topics...)
}

func (d *deployment) makeTopicsOf(ctx context.Context, partitions int32, topics ...string) error {
	k, err := kgo.NewClient(kgo.SeedBrokers(d.kafka...))
	if err != nil {
		return err
	}
	defer k.Close()
	made, err := kadm.NewClient(k).CreateTopics(ctx, partitions, 1, nil, topics...)
	if err == nil {
		err = made.Error()
	}
	if err != nil {
		return fmt.Errorf("make topics: %w", err)
	}
	return nil
}

// apply starts a job.
func (d *deployment) apply(ctx context.Context, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	_, err = d.client.ApplyJob(ctx, file, text)
	return err
}

// counter returns the sum of a metric over the nodes.
func (d *deployment) counter(ctx context.Context, name string) (sum float64, err error) {
	for _, address := range d.http {
		text, err := d.metrics(ctx, address)
		if err != nil {
			return 0, err
		}
		v, _ := metric(text, name) // a counter may be missing until it has counted
		sum += v
	}
	return sum, nil
}

// metric returns the sum of a metric's series. The name may be followed by the beginning of its labels.
func metric(text []byte, name string) (sum float64, found bool) {
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok && strings.ContainsAny(rest[:1], " {,}") {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
			sum, found = sum+v, err == nil
		}
	}
	return sum, found
}

// keepProfiles writes a CPU profile of every node, of so long a time, to files of that folder.
func (d *deployment) keepProfiles(ctx context.Context, folder string, take time.Duration) error {
	return workload.Each(len(d.http), func(i int) error {
		text, err := fetch(ctx, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", d.http[i], int(take.Seconds())))
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(folder, fmt.Sprintf("node-%d.pprof", i+1)), text, 0o644)
	})
}

// startProfiles runs keepProfiles in the background, unless folder is "". It creates the folder.
func (d *deployment) startProfiles(ctx context.Context, folder string, take time.Duration) (await func() error) {
	if folder == "" {
		return noProfiles
	}
	done := make(chan error, 1)
	go func() {
		err := os.MkdirAll(folder, 0o755)
		if err == nil {
			err = d.keepProfiles(ctx, folder, max(take, time.Second)) // pprof counts in seconds
		}
		done <- err
	}()
	return func() error { return <-done }
}

func noProfiles() error { return nil }

// subfolder returns a folder in another one, or "" if that is "".
func subfolder(folder, name string) string {
	if folder == "" {
		return ""
	}
	return filepath.Join(folder, name)
}

func fetch(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	return answerTo(http.DefaultClient, req)
}

func answerTo(c *http.Client, req *http.Request) ([]byte, error) {
	res, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(io.LimitReader(res.Body, 64<<20))
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("get %s: %s", req.URL, res.Status)
	}
	return text, err
}

// table makes a table, and returns it with a key of each shard.
func (d *deployment) table(ctx context.Context, name, kind, durability string) (*client.Table, []string, error) {
	file := "name: " + name + "\ntype: " + kind + "\n"
	if kind == "owned" {
		file += "durability: " + durability + "\n"
	}
	made, err := d.client.ApplyTable(ctx, name+".yaml", []byte(file))
	if err != nil {
		return nil, nil, err
	}
	id := table.ID(made.GetTable().GetId())
	return d.client.Table(name), keysBy(d.shards, "k", func(key []byte, shards int) keyspace.ShardID { return table.ShardOf(id, key, shards) }), nil
}

// keys returns a job's key of each shard that begins with prefix.
func (d *deployment) keys(prefix string) []string {
	return keysBy(d.shards, prefix+"-", keyspace.ShardOf)
}

func keysBy(shards int, prefix string, shardOf func(key []byte, shards int) keyspace.ShardID) []string {
	keys := make([]string, shards)
	for n := 0; slices.Contains(keys, ""); n++ {
		key := prefix + strconv.Itoa(n)
		s := shardOf(crdt.Text(key).AppendKey(nil), shards)
		keys[s] = cmp.Or(keys[s], key)
	}
	return keys
}

// dial returns a connection in plain text.
func dial(address string) (*grpc.ClientConn, error) {
	return grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
}
