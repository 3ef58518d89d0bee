// Package remote calls user functions in processes that it starts, over gRPC on a unix socket. What a process does can't harm its caller: one that
// ends, hangs or answers rubbish is replaced, and its batches are asked again.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/keyspace/clock"
	"github.com/watershed-db/watershed/keyspace/mutant"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Config says how a processor is started. Exactly one of Command and Socket is set.
type Config struct {
	Command []string
	Folder  string   // where the command runs; "": here
	Env     []string // all of its environment
	// Socket is the path of a process that somebody else runs, such as a debugger: it is never ended, and has no deadline.
	Socket string
	// Processes is the number of processes. Default: 1.
	Processes int
	// Deadline is the time for a batch. Default: 30 s.
	Deadline time.Duration
	// Background makes the processes give way to the node, and bounds the data of each by Memory bytes, where that is not 0.
	Background bool
	Memory     uint64
	// Output gets the lines that the processes print. It must not block.
	Output func(line string)
	// Ended is told why a process has ended that will be started again: "start" if it never served, else "deadline" or "exit". It may be nil.
	Ended func(cause string)
}

// Usual is what the environment of processors says on every node, so that functions answer alike.
var Usual = []string{"TZ=UTC", "LC_ALL=C.UTF-8", "PYTHONHASHSEED=0"}

const (
	defaultDeadline = 30 * time.Second
	// startDeadline is how long a process may take until it answers Describe.
	startDeadline = time.Minute
	firstPause    = 100 * time.Millisecond // before a process is started again, twice as much each time,
	longestPause  = 30 * time.Second       // up to this
	briefLife     = 10 * time.Second       // a process that ends by itself within it waits for such a pause
	maxAnswer     = 16 << 20               // bytes
)

// ErrDown is returned where no process answers.
var ErrDown = errors.New("the processor does not run")

// errUnasked says that a process has ended while it had no batch.
var errUnasked = errors.New("it ended without being asked anything")

// Processor has functions in processes that it keeps running.
type Processor struct {
	cfg    Config
	calls  chan *call
	folds  chan *foldCall
	folded atomic.Uint64 // how many of those a process has taken
	// trials holds a value while a record is tried in a process of its own.
	trials chan struct{}
	passed map[string][]time.Time // by function of a pipe or fold: when records were proved to end it; trials guards it
	stop   context.CancelFunc
	all    sync.WaitGroup

	mu struct {
		sync.Mutex
		changed   chan struct{} // closed and replaced when something below changes
		described *processorv1.DescribeResponse
		serving   int   // processes
		down      error // why the process that was started last did not come to serve
		paces     map[string]int
		witnesses map[string]*sheet.Sheet // by function: a record that it has answered
		// foldWitnesses has, by fold, a request of one event that it has answered.
		foldWitnesses map[string]*processorv1.FoldRequest
	}
}

// Start starts a processor. Close ends it.
func Start(cfg Config) *Processor {
	if cfg.Deadline == 0 && cfg.Socket == "" {
		cfg.Deadline = defaultDeadline
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &Processor{cfg: cfg, calls: make(chan *call), folds: make(chan *foldCall), trials: make(chan struct{}, 1), stop: stop}
	p.mu.changed, p.mu.paces, p.mu.witnesses = make(chan struct{}), make(map[string]int), make(map[string]*sheet.Sheet)
	p.mu.foldWitnesses, p.passed = make(map[string]*processorv1.FoldRequest), make(map[string][]time.Time)
	for range max(cfg.Processes, 1) {
		p.all.Go(func() { p.keep(ctx) })
	}
	return p
}

// Close ends all processes. It can be called twice.
func (p *Processor) Close() {
	p.stop()
	p.all.Wait()
}

// Name returns what messages call the processor.
func (p *Processor) Name() string {
	if p.cfg.Socket != "" {
		return "unix:" + p.cfg.Socket
	}
	return strings.Join(p.cfg.Command, " ")
}

// Describe returns what the processor has told of itself, as soon as it has. It fails with ErrDown when a process ends before that.
func (p *Processor) Describe(ctx context.Context) (*processorv1.DescribeResponse, error) {
	for {
		p.mu.Lock()
		described, down, changed := p.mu.described, p.mu.down, p.mu.changed
		p.mu.Unlock()
		switch {
		case described != nil:
			return described, nil
		case down != nil:
			return nil, p.isDown(down)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-changed:
		}
	}
}

func (p *Processor) isDown(why error) error {
	err := fmt.Errorf("%w: %s: %w", ErrDown, p.Name(), why)
	if strings.Contains(why.Error(), "No module named watershed_processor") { // as every Python says it
		err = fmt.Errorf("%w (install it for this Python with pip install ./processor/sdk/python, from Watershed's source)", err)
	}
	return err
}

// send hands a batch to a process. It fails with ErrDown where none serves and the last one that was started did not come to it.
func (p *Processor) send(ctx context.Context, c *call) error {
	for {
		p.mu.Lock()
		serving, down, changed := p.mu.serving, p.mu.down, p.mu.changed
		p.mu.Unlock()
		if serving == 0 && down != nil && !mutant.On("waits-for-any-process") {
			return p.isDown(down)
		}
		select {
		case p.calls <- c:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// tell notes what a process has told of itself as it begins to serve, or where d is nil that one ended; down says why, where it had not served.
func (p *Processor) tell(d *processorv1.DescribeResponse, down error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case d != nil:
		p.mu.described = d
		p.mu.serving++
	case down == nil:
		p.mu.serving--
	}
	p.mu.down = down
	close(p.mu.changed)
	p.mu.changed = make(chan struct{})
}

// keep keeps one process running.
func (p *Processor) keep(ctx context.Context) {
	pause := firstPause
	for ctx.Err() == nil {
		began := time.Now()
		described, err := p.live(ctx)
		if ctx.Err() != nil {
			return
		}
		if p.cfg.Ended != nil {
			p.cfg.Ended(cause(described, err))
		}
		if described {
			p.tell(nil, nil)
		}
		// What ended it may be a record: that is found the sooner without pauses. One that ends by itself at once is as if it did not start.
		if described && (!errors.Is(err, errUnasked) || time.Since(began) > briefLife || mutant.On("restarts-without-a-pause")) {
			pause = firstPause
			continue
		}
		p.tell(nil, err)
		if !clock.Sleep(ctx, pause) {
			return
		}
		pause = min(2*pause, longestPause)
	}
}

// cause returns the word for why a process has ended; see Config.Ended.
func cause(served bool, err error) string {
	switch {
	case !served:
		return "start"
	case errors.Is(err, errLate):
		return "deadline"
	}
	return "exit"
}

// live is one life of a process, and of the connection to it. It reports whether the process has served, and why it does no more.
func (p *Processor) live(closing context.Context) (served bool, err error) {
	ctx, cancel := context.WithCancel(closing)
	defer cancel()
	socket, fate := p.cfg.Socket, func(err error) error { return err }
	if socket == "" {
		c, err := launch(&p.cfg)
		if err != nil {
			return false, err
		}
		defer c.kill()
		go func() {
			select {
			case <-c.ended:
				cancel()
			case <-ctx.Done():
			}
		}()
		socket, fate = c.socket, func(err error) error { return c.explain(closing, err) }
	} else { // whoever started it has seen to it that it listens
		try, err := net.Dial("unix", socket)
		if err != nil {
			return false, err
		}
		try.Close()
	}
	conn, err := dial(socket)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	client := processorv1.NewProcessorServiceClient(conn)
	begin, done := context.WithTimeout(ctx, startDeadline)
	d, err := client.Describe(begin, &processorv1.DescribeRequest{}, grpc.WaitForReady(true))
	done()
	if err != nil {
		return false, fate(fmt.Errorf("it does not serve: %w", err))
	}
	folded := p.folded.Load()
	p.tell(d, nil)
	p.all.Go(func() { p.serveFolds(ctx, client, fate, cancel) })
	for {
		failed, err := p.stream(ctx, client)
		if len(failed) > 0 && resumable(err) {
			reply(failed[:1], err)
			reply(failed[1:], &noAnswer{err})
			continue
		}
		if err = fate(err); len(failed) == 0 && p.folded.Load() == folded {
			err = fmt.Errorf("%w: %w", errUnasked, err)
		}
		reply(failed, &noAnswer{err})
		return true, err
	}
}

func dial(socket string) (*grpc.ClientConn, error) {
	return grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second,
			Backoff: backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1.5, MaxDelay: 200 * time.Millisecond}}),
		// Fixed windows spare the pings by which gRPC would size them, one for each answer.
		grpc.WithStaticStreamWindowSize(maxAnswer), grpc.WithStaticConnWindowSize(maxAnswer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)))
}
