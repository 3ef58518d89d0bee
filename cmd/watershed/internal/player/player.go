package player

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
)

// mendWithin bounds the time to repair everything that a drill has left broken.
const mendWithin = 2 * time.Minute

// Options configures a Player. All fields are optional.
type Options struct {
	// Say is called with one line for each thing that happens, possibly from several goroutines.
	Say func(format string, args ...any)
	// OnStep is called before and after each step, by the goroutine that runs the drill. It may keep s.
	OnStep func(s drill.Played, done bool)
	// Forsaken says that the deployment ends with the drill, so that nothing has to be repaired after an interruption.
	Forsaken bool
	// CheckReady says that the drill begins only if each region could take over.
	CheckReady bool
	// GroupTopic is the upsert topic that the step consume reads. Default: one of the canary job.
	GroupTopic string
}

// Player runs one drill once.
type Player struct {
	o      Options
	target *Target
	drill  *drill.Drill
	load   *load
	group  *group
	// unmended says what is still broken after Play.
	unmended error
	found    drill.Findings

	mu struct {
		sync.Mutex
		started time.Time
		history drill.History
		broken  drill.Faults
		stopped []string // the nodes that were ever killed, paused or blocked
	}
}

// New returns a player for a drill that Check accepts for the target's place. The caller closes the target.
func New(t *Target, d *drill.Drill, o Options) *Player {
	if o.Say == nil {
		o.Say = func(string, ...any) {}
	}
	if o.OnStep == nil {
		o.OnStep = func(drill.Played, bool) {}
	}
	return &Player{o: o, target: t, drill: d}
}

// now is the time since the drill began.
func (p *Player) now() time.Duration { return time.Since(p.mu.started) }

// record calls do with the history.
func (p *Player) record(do func(*drill.History)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do(&p.mu.history)
}

// Play runs the steps, and repairs what they have left broken. A failed step ends the drill, and Report says so. Play returns
// ctx's error, or an error that says what is still broken.
func (p *Player) Play(ctx context.Context) error {
	var unready error
	if p.o.CheckReady {
		unready = p.checkReady(ctx)
	}
	p.mu.started = time.Now()
	if unready != nil {
		p.found.Problems = append(p.found.Problems, unready.Error())
		return ctx.Err()
	}
	for _, s := range p.drill.Steps {
		if !p.step(ctx, s) {
			break
		}
	}
	if ctx.Err() != nil && p.o.Forsaken {
		return ctx.Err()
	}
	p.record(func(h *drill.History) { h.Repairing(drill.Restart, drill.Resume, drill.Heal, drill.Unblock) })
	p.unmended = p.repair(ctx)
	return errors.Join(ctx.Err(), p.unmended)
}

// step runs a step when its time has come. It returns false if the drill must not continue.
func (p *Player) step(ctx context.Context, s drill.Step) bool {
	if !clock.Sleep(ctx, s.At-p.now()) {
		return false
	}
	p.mu.Lock()
	i := p.mu.history.Begin(s, p.now())
	begun := p.mu.history.Steps[i]
	p.mu.Unlock()
	p.o.OnStep(begun, false)
	p.o.Say("%s", s)
	note, err := p.do(ctx, s)
	if ctx.Err() != nil {
		err = ctx.Err() // interrupted: errors after that mean nothing
	}
	p.mu.Lock()
	played := &p.mu.history.Steps[i]
	played.Ended, played.Note = p.now(), note
	if err != nil {
		played.Err = err.Error()
	}
	ended := *played
	p.mu.Unlock()
	p.o.OnStep(ended, true)
	switch {
	case err != nil && ctx.Err() == nil:
		p.o.Say("%s: %v", s, err)
	case note != "":
		p.o.Say("%s: %s", s, note)
	}
	return err == nil
}

// repair repairs everything that is still broken, even after ctx has ended.
func (p *Player) repair(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), mendWithin)
	defer cancel()
	p.mu.Lock()
	orders := p.mu.broken.Repairs()
	p.mu.Unlock()
	// Killed nodes wait for each other, so they are restarted together.
	return workload.Each(len(orders), func(i int) error {
		o := orders[i]
		p.o.Say("%s, which the drill left broken", o)
		if err := p.inject(ctx, o.Verb, o.Ends...); err != nil {
			return fmt.Errorf("%s: not repaired: %w", o, err)
		}
		return nil
	})
}

// inject acts on a node, a region or a link, and records what that breaks or repairs.
func (p *Player) inject(ctx context.Context, v drill.Verb, to ...string) error {
	if v == drill.Cut || v == drill.Block || v == drill.Kill || v == drill.Pause { // record it even if it fails halfway
		p.note(v, to...)
	}
	if err := p.target.injector(ctx, string(v), to...); err != nil {
		return err
	}
	p.note(v, to...)
	return nil
}

func (p *Player) note(v drill.Verb, to ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.broken.Note(v, to...)
	if (v == drill.Kill || v == drill.Pause) && !slices.Contains(p.mu.stopped, to[0]) {
		p.mu.stopped = append(p.mu.stopped, to[0])
	}
	if v == drill.Block {
		p.mu.stopped = append(p.mu.stopped, p.target.Place.Nodes(to[0])...)
	}
}

// withoutKafka lists the nodes whose region may take no events: those that are down, and those of blocked regions.
func (p *Player) withoutKafka() []string {
	nodes := p.down()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, region := range p.mu.broken.Blocked() {
		nodes = append(nodes, p.target.Place.Nodes(region)...)
	}
	return nodes
}

// down lists the killed or paused nodes. With mends, it lists only those that these verbs repair.
func (p *Player) down(mends ...drill.Verb) (nodes []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range p.mu.broken.Repairs() {
		if (o.Verb == drill.Restart || o.Verb == drill.Resume) && (len(mends) == 0 || slices.Contains(mends, o.Verb)) {
			nodes = append(nodes, o.Ends[0])
		}
	}
	return nodes
}

// client returns a client for the running nodes of a region.
func (p *Player) client(region string) (*client.Client, error) { return p.target.at(region, p.down()) }

// up lists the data regions that have a running node.
func (p *Player) up() (regions []string) {
	return lists.Filter(p.target.Place.Data(), func(region string) bool {
		_, err := p.client(region)
		return err == nil
	})
}

// any returns a client for a region that has a running node.
func (p *Player) any() (*client.Client, error) {
	for _, r := range p.target.Place.Data() {
		if c, err := p.client(r); err == nil {
			return c, nil
		}
	}
	return nil, errors.New("no node is up")
}

// Steps returns the steps that were run so far.
func (p *Player) Steps() []drill.Played {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.mu.history.Steps)
}

// Close ends the consumer group and the load, and drops its tables and topics, unless Report has done so.
func (p *Player) Close() error {
	p.group.close()
	if p.load == nil {
		return nil
	}
	p.load.end()
	if !p.o.Forsaken {
		p.load.drop(context.Background())
	}
	return p.load.close()
}
