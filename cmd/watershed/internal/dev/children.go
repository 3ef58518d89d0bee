package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/kafka"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/node/migrate"
)

const (
	readyEvery  = 20 * time.Millisecond // between two checks whether a node is ready
	askWithin   = time.Second           // for one check
	kafkaSuffix = "-kafka"
)

// errStopping says that the deployment is being stopped.
var errStopping = errors.New("the deployment is being stopped")

func kafkaName(region string) string { return region + kafkaSuffix }

func isKafka(name string) bool { return strings.HasSuffix(name, kafkaSuffix) }

// startKafka starts the region's embedded Kafka, if it has one, and creates the topics that jobs need.
func (d *Deployment) startKafka(ctx context.Context, r *regionLayout) error {
	if r.Witness {
		return nil
	}
	if d.embeds(r) {
		if err := d.runKafka(ctx, r); err != nil {
			return err
		}
	}
	return d.makeTopics(ctx, r, d.jobs)
}

func (d *Deployment) runKafka(ctx context.Context, r *regionLayout) error {
	dir := filepath.Join(d.options.Data, r.Name, "kafka")
	args := []string{"embedded-kafka", "--port", fmt.Sprint(r.Kafka), "--data", filepath.Join(dir, "data")}
	if d.options.Temporary {
		args = append(args, "--no-sync")
	}
	p, err := d.launch(kafkaName(r.Name), filepath.Join(dir, "kafka.log"), nil, args...)
	if err != nil {
		return err
	}
	return d.await(ctx, p, func(ctx context.Context) error {
		client, err := kafka.Dial(ctx, kafka.Config{Brokers: d.brokers(r)}, d.options.Logger.Named("kafka"))
		if err != nil {
			return err
		}
		client.Close()
		return nil
	})
}

// startNodes starts all nodes of a region.
func (d *Deployment) startNodes(ctx context.Context, r *regionLayout) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range r.Nodes {
		g.Go(func() error { return d.runNode(ctx, r, n) })
	}
	return g.Wait()
}

// runNode starts a node and waits until it is ready.
func (d *Deployment) runNode(ctx context.Context, r *regionLayout, n nodeLayout) error {
	file, err := d.writeConfig(r, n)
	if err != nil {
		return err
	}
	// The port for SQL is not in the file: an older build would refuse it, and a node that starts from a copy would find it taken.
	env := []string{config.SQLVariable + "=" + local(n.SQL)}
	p, err := d.launch(n.ID, filepath.Join(d.nodeDir(r.Name, n.ID), "node.log"), env, "node", "--config", file)
	if err != nil {
		return err
	}
	return d.await(ctx, p, func(ctx context.Context) error { return ready(ctx, local(n.HTTP)) })
}

// awaitFormat waits until a region has the newest format, without which no job can be changed. It raises that of an existing folder.
func (d *Deployment) awaitFormat(ctx context.Context, r *regionLayout) error {
	conn, err := d.dial(local(r.Nodes[0].GRPC))
	if err != nil {
		return err
	}
	defer conn.Close()
	late, cancel := context.WithTimeout(ctx, d.options.ReadyWithin)
	defer cancel()
	for cluster := watershedv1.NewClusterServiceClient(conn); ; {
		top, _ := cluster.Topology(late, &watershedv1.TopologyRequest{}) // without an answer it is asked again
		own, _ := lists.Find(top.GetRegions(), func(is *watershedv1.Region) bool { return is.GetName() == r.Name })
		if hasNewestFormat(own) {
			return nil
		}
		if own.GetBegins() == format.Previous {
			_, _ = cluster.Raise(late, &watershedv1.RaiseRequest{Format: format.Newest}) // it is refused until all nodes are up
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-late.Done():
			d.event("region %s has not raised its format within %s; until it has, no job can be changed (see watershed upgrade)", r.Name, d.options.ReadyWithin)
			return nil
		case <-time.After(readyEvery):
		}
	}
}

func hasNewestFormat(r *watershedv1.Region) bool {
	return r.GetBegins() >= format.Newest && lists.All(r.GetShards(), func(s *watershedv1.Shard) bool { return s.GetFormat() >= format.Newest })
}

// ready returns nil if a node is ready, and otherwise what it is waiting for.
func ready(ctx context.Context, address string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusOK {
		return nil
	}
	why, err := io.ReadAll(io.LimitReader(answer.Body, 4096))
	if err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(string(why)))
}

// launch starts a child process with a name that no living one has.
func (d *Deployment) launch(name, logFile string, env []string, args ...string) (*process, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.stopping {
		return nil, errStopping
	}
	p, err := launch(d.spawner, name, logFile, append(slices.Clone(d.options.Command), args...), env, d.ended)
	if err != nil {
		return nil, err
	}
	d.mu.processes[name] = p
	return p, nil
}

// ended reports a process that ended by itself.
func (d *Deployment) ended(p *process) {
	d.mu.Lock()
	stopping, complete := d.mu.stopping, d.mu.complete
	d.mu.Unlock()
	if stopping || !complete || p.stopped.Load() {
		return // the one who waits for it reports it
	}
	d.event("%s (pid %d) has died: %s; watershed dev restart %s --data %s brings it back", p.name, p.pid(), p.exitReason(),
		p.name, d.options.Data)
}

// await waits until a process is ready, and fails if it ends first or takes too long. ready says what it lacks. The time begins
// anew whenever any node gets further in converting its data, since the others wait for that one.
func (d *Deployment) await(ctx context.Context, p *process, ready func(context.Context) error) error {
	late := time.NewTimer(d.options.ReadyWithin)
	defer late.Stop()
	tick := time.NewTicker(readyEvery)
	defer tick.Stop()
	conversion, steps := "", d.conversionSteps.Load()
	for {
		try, cancel := context.WithTimeout(ctx, askWithin)
		lacks := ready(try)
		cancel()
		if lacks == nil && p.alive() {
			return nil
		}
		if status := fmt.Sprint(lacks); strings.HasPrefix(status, migrate.Converting) && status != conversion {
			if conversion == "" {
				d.event("%s is converting the data of an earlier release", p.name)
			}
			conversion = status
			d.conversionSteps.Add(1)
		}
		if now := d.conversionSteps.Load(); now != steps {
			steps = now
			late.Reset(d.options.ReadyWithin)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.done:
			return fmt.Errorf("process %s has ended: %s: %s (see %s)", p.name, p.exitReason(), p.lastLogLine(), p.log)
		case <-late.C:
			return fmt.Errorf("process %s is not ready within %s: %w; its log %s ends with: %s", p.name, d.options.ReadyWithin, lacks, p.log, p.lastLogLine())
		case <-tick.C:
		}
	}
}

// Restart restarts a node and returns when it is ready. The name may also be that of a region's embedded Kafka, REGION-kafka,
// or of a mirror, REGION-to-REGION or REGION-archive. Several nodes can be restarted at the same time: a node is not ready until most nodes of
// its region are up.
func (d *Deployment) Restart(ctx context.Context, name string) error {
	d.restarts.RLock()
	defer d.restarts.RUnlock()
	run, err := d.runner(name)
	if err != nil {
		return err
	}
	if !d.claim(name) {
		return fmt.Errorf("%s is being restarted already", name)
	}
	defer d.release(name)
	if p := d.process(name); p != nil {
		p.stop(d.options.StopWithin)
	}
	if err := run(ctx); err != nil {
		return err
	}
	return d.writeEndpoints()
}

// claim reserves a process for a restart. It returns false if another restart has it.
func (d *Deployment) claim(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.restarting[name] {
		return false
	}
	d.mu.restarting[name] = true
	return true
}

func (d *Deployment) release(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.mu.restarting, name)
}

// runner returns the function that starts the process with a name.
func (d *Deployment) runner(name string) (func(context.Context) error, error) {
	var known []string
	for i := range d.layout.Regions {
		r := &d.layout.Regions[i]
		for _, n := range r.Nodes {
			if n.ID == name {
				return func(ctx context.Context) error { return d.runNode(ctx, r, n) }, nil
			}
			known = append(known, n.ID)
		}
		if d.embeds(r) {
			if kafkaName(r.Name) == name {
				return func(ctx context.Context) error { return d.runKafka(ctx, r) }, nil
			}
			known = append(known, kafkaName(r.Name))
		}
	}
	for _, pair := range d.mirrors() {
		if mirrorName(pair) == name {
			return func(context.Context) error { return d.runMirror(pair) }, nil
		}
		known = append(known, mirrorName(pair))
	}
	return nil, fmt.Errorf("no node %q in this deployment; the processes are %s", name, strings.Join(known, ", "))
}

func (d *Deployment) process(name string) *process {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.processes[name]
}

// Alive reports whether a process is running.
func (d *Deployment) Alive(name string) bool {
	p := d.process(name)
	return p != nil && p.alive()
}
