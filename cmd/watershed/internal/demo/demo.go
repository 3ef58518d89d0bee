package demo

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/cmd/watershed/internal/player"
	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
)

//go:embed surge.yaml
var surgeJob []byte

const (
	shards     = 4
	partitions = 2
	witness    = "witness"
	// pricesTopic has the job's rows as upserts, for the consumer group.
	pricesTopic = "surge-prices"
	// atMost is how much longer than asked a demo may take before it is given up. No result depends on its speed.
	atMost = 4 * time.Minute
	// leastTraffic is the shortest time that traffic flows, however long the start took.
	leastTraffic = 8 * time.Second
	// keepFor bounds how long a demo stays up, since its traffic fills the temporary folder.
	keepFor = time.Hour
)

// MinDuration is the shortest demo that has time for every step of the drill.
const MinDuration = 15 * time.Second

// Options configures a demo.
type Options struct {
	Duration time.Duration // from the start of the deployment to the end of the traffic
	Rate     int           // events per second, over all regions. Default: 1000
	Command  []string      // as in dev.Options
	Progress io.Writer     // for progress messages
	Terminal bool          // Progress is a terminal
	Logger   hclog.Logger  // default: none
	// Keep, if set, gets a report without problems while the deployment still runs. That then stays up for visitors of its console,
	// and Run returns no report. A Duration of 0 leaves out the drill, and its report.
	Keep func(*Report) error
}

func (o Options) drills() bool { return o.Keep == nil || o.Duration > 0 }

// introduction tells users what the demo will show.
var introduction = []string{
	"Two regions count the rides of one city, each from its own Kafka.",
	"A node is killed, the regions are cut apart, a whole region is lost.",
	"A consumer group moves from the lost region to the other one.",
	"In the end, both must have exactly the rows expected from the input.",
}

// run is a running demo.
type run struct {
	regions     []string
	deployment  *dev.Deployment
	clients     map[string]*client.Client // by region
	brokers     map[string][]string
	traffic     *traffic
	target      *player.Target
	faults      faultState
	outage      outage
	planned     int            // number of steps
	player      *player.Player // nil before the drill
	unmended    error          // what the drill could not repair
	probes      []*probe       // by region
	screen      *screen
	panel       *panel
	console     string // its address
	stopConsole func()
}

// Run runs the demo and returns what it found. An error says why there is no report; a report of problems is not an error. The
// temporary folder is kept if something is wrong.
func Run(ctx context.Context, o Options) (v *Report, err error) {
	started, asked := time.Now(), ctx
	o.Rate = cmp.Or(o.Rate, 1000)
	o.Logger = cmp.Or(o.Logger, hclog.NewNullLogger())
	ctx, cancel := context.WithDeadlineCause(ctx, started.Add(o.Duration+atMost),
		fmt.Errorf("the demo did not finish within its time limit of %v; check that the machine is not overloaded, and run it again", o.Duration+atMost))
	defer cancel()
	dir, err := os.MkdirTemp("", "watershed-demo-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	kept := false
	defer func() {
		switch {
		case kept && (err == nil || asked.Err() != nil): // Ctrl-C is how it ends
			v, err = nil, os.RemoveAll(dir)
		case asked.Err() != nil: // interrupted: errors after that mean nothing
			v, err = nil, errors.Join(asked.Err(), os.RemoveAll(dir))
		case err != nil:
			err = fmt.Errorf("%w (see the logs in %s)", err, dir)
		case v.OK:
			err = os.RemoveAll(dir)
		}
	}()
	r := &run{screen: newScreen(o.Progress, o.Terminal, o.Duration)}
	defer r.screen.close()
	defer r.close()
	drills := o.drills()
	for _, line := range introduction {
		if drills {
			r.screen.event(line)
		}
	}
	if err := r.start(ctx, o, dir); err != nil {
		return nil, err
	}
	if drills {
		r.screen.event("watch it in the console: " + r.console)
		v, err = r.drill(ctx, o, started)
		if v != nil {
			v.Seconds, v.Data = time.Since(started).Seconds(), dir
		}
		if err != nil || o.Keep == nil || !v.OK {
			return v, err
		}
		if err := o.Keep(v); err != nil {
			return nil, err
		}
	}
	kept = true
	return nil, r.stay(asked, o.Logger)
}

// drill runs the drill under traffic, and checks the result.
func (r *run) drill(ctx context.Context, o Options, started time.Time) (*Report, error) {
	flows := max(o.Duration-time.Since(started), leastTraffic)
	r.screen.event(fmt.Sprintf("%d regions of 3 nodes are up after %.1f s; %d events/s for %.0f s", len(r.regions),
		time.Since(started).Seconds(), o.Rate, flows.Seconds()))
	r.screen.event("lag and behind: records not counted yet, of the region's own Kafka and of the other's; + is a node that runs, x one that is down")
	closed, err := r.flow(ctx, flows, o.Logger)
	defer r.player.Close()
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	return r.verify(ctx, closed)
}

// stay lets traffic flow and visitors press the buttons, until ctx ends or the time is over.
func (r *run) stay(ctx context.Context, logger hclog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, keepFor)
	defer cancel()
	r.panel.open.Store(true)
	r.screen.event("cut the link, flip and heal in the console: " + r.console)
	r.screen.event("it stays up until Ctrl-C, for an hour at most")
	return r.traffic.runUnchecked(ctx, r.brokers, logger)
}

// start starts the deployment and everything else that the demo needs.
func (r *run) start(ctx context.Context, o Options, dir string) (err error) {
	r.screen.event("starting the regions")
	file := filepath.Join(dir, "surge.yaml")
	if err := os.WriteFile(file, surgeJob, 0o644); err != nil {
		return fmt.Errorf("write the demo's job file: %w", err)
	}
	r.deployment, err = dev.Start(ctx, dev.Options{
		Data: filepath.Join(dir, "data"), Regions: []string{"us-east", "eu-west"}, Witness: witness, Shards: shards, Partitions: partitions,
		Jobs: []string{file}, Command: o.Command, StopWithin: 2 * time.Second, Temporary: true, Logger: o.Logger,
		Offsets: o.drills(), Groups: []string{pricesTopic}, // a drill names its group after the topic that it reads
	})
	if err != nil {
		return err
	}
	r.target, err = player.Of(ctx, r.deployment)
	if err != nil {
		return err
	}
	r.regions = r.target.Place.Data()
	r.clients, r.brokers = map[string]*client.Client{}, map[string][]string{}
	r.traffic, err = newTraffic(r.regions, partitions, o.Rate, uint64(time.Now().UnixNano()))
	if err != nil {
		return err
	}
	endpoints := r.deployment.Endpoints()
	for _, name := range r.regions {
		e := endpoints.Regions[name]
		r.clients[name], err = client.New(e.GRPC)
		if err != nil {
			return err
		}
		r.brokers[name] = e.Kafka
	}
	for i, region := range r.regions {
		p := newProbe(markerPlace(i).cell(), r.regions, r.faults.healthy)
		r.probes = append(r.probes, p)
		r.traffic.markers(region).probe = p
	}
	r.panel = &panel{run: r}
	r.console, r.stopConsole, err = serveConsole(endpoints.Regions[r.regions[0]].HTTP[0], r.panel) // the drill kills no node there
	return err
}

func (r *run) close() {
	if r.stopConsole != nil {
		r.stopConsole()
	}
	for _, c := range r.clients {
		_ = c.Close() // no call is in progress
	}
	if r.target != nil {
		_ = r.target.Close() // no call is in progress
	}
	if r.deployment != nil {
		r.screen.event("stopping")
		r.deployment.Stop()
	}
}

// flow lets traffic flow for the time flows, and until the drill is over. It returns the time up to which all windows are
// closed.
func (r *run) flow(ctx context.Context, flows time.Duration, logger hclog.Logger) (closed int64, err error) {
	r.faults.mended = time.Now() // readers and connections are still starting
	watching, stopWatching := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stopWatching()
	for _, p := range r.probes {
		for _, region := range r.regions {
			watchers.Go(func() { p.ask(watching, region, r.clients[region].Get) })
		}
	}
	watchers.Go(func() {
		if err := r.outage.watch(watching, r.brokers[r.regions[0]]); err != nil {
			r.screen.event("the time to the first new row can't be measured: " + err.Error())
		}
	})
	watchers.Go(func() { r.screen.run(watching, r) })
	flowing, stop := context.WithCancel(ctx)
	defer stop()
	over := time.After(flows)
	watchers.Go(func() {
		defer stop()
		r.play(flowing, flows)
		_ = clock.Await(flowing, over) // either ends the traffic
	})
	return r.traffic.run(flowing, r.brokers, logger)
}

// play runs the drill.
func (r *run) play(ctx context.Context, flows time.Duration) {
	say := func(format string, args ...any) {
		r.screen.event(r.faults.explain(fmt.Sprintf(format, args...)))
	}
	d := plan(r.regions[0], r.regions[1], flows)
	r.planned = len(d.Steps)
	onStep := func(s drill.Played, done bool) {
		r.faults.step(s, done)
		r.outage.step(ctx, s, done)
	}
	r.player = player.New(r.target, d, player.Options{Say: say, OnStep: onStep, Forsaken: true, GroupTopic: pricesTopic})
	r.unmended = r.player.Play(ctx)
}

// regionState returns a region's state.
func (r *run) regionState(ctx context.Context, region string) (workload.View, error) {
	return workload.ReadView(ctx, r.clients[region], jobName)
}
