// Package remote calls user functions in processes that it starts, over gRPC on a unix socket. A process can't harm its
// caller: one that exits, hangs or returns garbage is replaced, and its batches are retried.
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

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// Config says how a processor is started. Exactly one of Command and Socket is set.
type Config struct {
	Command []string // see Program
	Folder  string   // where the command runs; "": here
	Env     []string // all of its environment
	// Socket is the socket path of a process that somebody else runs, such as a debugger. That process is never killed and
	// has no deadline.
	Socket string
	// Processes is the number of processes. Default: 1.
	Processes int
	// Deadline is the time for a batch. Default: 30 s.
	Deadline time.Duration
	// Background runs the processes at a lower priority than the node, and limits the data of each to Memory bytes unless
	// Memory is 0.
	Background bool
	Memory     uint64
	// Guard keeps the processes from filling their container. It may be nil.
	Guard *MemoryGuard
	// Output gets the lines that the processes print. It must not block.
	Output func(line string)
	// Ended is called with the reason why a process ended, if it will be restarted: "start" if it never served, else
	// "deadline" or "exit". It may be nil.
	Ended func(cause string)

	waitDelay time.Duration // replaces the second that a process gets to end; tests set it
}

// Usual is the environment that processors get on every node, so that functions answer alike.
var Usual = []string{"TZ=UTC", "LC_ALL=C.UTF-8", "PYTHONHASHSEED=0"}

const (
	defaultDeadline = 30 * time.Second
	// startDeadline is how long a process may take to answer Describe.
	startDeadline = time.Minute
	firstPause    = 100 * time.Millisecond // before a process is restarted, doubling each time,
	longestPause  = 30 * time.Second       // up to this
	briefLife     = 10 * time.Second       // a process that exits by itself within this time is restarted after such a pause
	maxAnswer     = 16 << 20               // bytes
)

// ErrDown is returned when no process answers.
var ErrDown = errors.New("the UDF server is not running")

// errUnasked says that a process exited while it had no batch.
var errUnasked = errors.New("the UDF process exited while idle, and is restarted")

// Processor runs functions in processes that it keeps alive.
type Processor struct {
	cfg    Config
	calls  chan *call
	folds  chan *foldCall
	folded atomic.Uint64 // how many of those a process has taken
	// trials holds a value while a record is tried in a process of its own.
	trials chan struct{}
	passed map[string][]time.Time // by function of a pipe or fold: when records were proved to crash it; guarded by trials
	stop   context.CancelFunc
	all    sync.WaitGroup

	mu struct {
		sync.Mutex
		changed   chan struct{} // closed and replaced when something below changes
		described *processorv1.DescribeResponse
		serving   int   // processes
		down      error // why the most recent process failed to start
		paces     map[string]int
		canaries  map[string]*sheet.Sheet // by function: a record that it has answered
		// foldCanaries holds, for each fold, a request of one event that it has answered.
		foldCanaries map[string]*processorv1.FoldRequest
	}
}

// Start starts a processor. Close ends it.
func Start(cfg Config) *Processor {
	if cfg.Deadline == 0 && cfg.Socket == "" {
		cfg.Deadline = defaultDeadline
	}
	ctx, stop := context.WithCancel(context.Background())
	p := &Processor{cfg: cfg, calls: make(chan *call), folds: make(chan *foldCall), trials: make(chan struct{}, 1), stop: stop}
	p.mu.changed, p.mu.paces, p.mu.canaries = make(chan struct{}), make(map[string]int), make(map[string]*sheet.Sheet)
	p.mu.foldCanaries, p.passed = make(map[string]*processorv1.FoldRequest), make(map[string][]time.Time)
	for range max(cfg.Processes, 1) {
		p.all.Go(func() { p.supervise(ctx) })
	}
	return p
}

// Close ends all processes. It can be called twice.
func (p *Processor) Close() {
	p.stop()
	p.all.Wait()
}

// Name returns the processor's name in messages.
func (p *Processor) Name() string {
	if p.cfg.Socket != "" {
		return "unix:" + p.cfg.Socket
	}
	return strings.Join(p.cfg.Command, " ")
}

// Serves reports whether a process takes calls now.
func (p *Processor) Serves() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.serving > 0
}

// Failure returns why no process serves, if the last one has failed to start. The error matches ErrDown.
func (p *Processor) Failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.serving > 0 || p.mu.down == nil {
		return nil
	}
	return p.isDown(p.mu.down)
}

// Describe waits for the processor's description and returns it. It fails with ErrDown if a process exits first.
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
	return Advise(fmt.Errorf("%w: %s: %w", ErrDown, p.Name(), why))
}

// send hands a batch to a process. It fails with ErrDown if no process is serving and the last one failed to start.
func (p *Processor) send(ctx context.Context, c *call) error {
	for {
		p.mu.Lock()
		serving, down, changed := p.mu.serving, p.mu.down, p.mu.changed
		p.mu.Unlock()
		if serving == 0 && down != nil {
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

// setDescription records the description of a process that begins to serve. A nil d means that a process ended; down says why, if it
// never served.
func (p *Processor) setDescription(d *processorv1.DescribeResponse, down error) {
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

// supervise keeps one process running.
func (p *Processor) supervise(ctx context.Context) {
	backoff := clock.Backoff{First: firstPause, Last: longestPause}
	for ctx.Err() == nil {
		began := time.Now()
		described, err := p.runProcess(ctx)
		if ctx.Err() != nil {
			return
		}
		if p.cfg.Ended != nil {
			p.cfg.Ended(endCause(described, err))
		}
		if described {
			p.setDescription(nil, nil)
		}
		// A record may have crashed it, and restarting without a pause finds that record sooner. A process that exits by
		// itself at once counts as a failed start.
		if described && (!errors.Is(err, errUnasked) || time.Since(began) > briefLife) {
			backoff.Reset()
			continue
		}
		p.setDescription(nil, err)
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// endCause returns the word for why a process has ended; see Config.Ended.
func endCause(served bool, err error) string {
	switch {
	case !served:
		return "start"
	case errors.Is(err, errLate):
		return "deadline"
	}
	return "exit"
}

// runProcess runs one process and the connection to it. It reports whether the process served, and why it stopped.
func (p *Processor) runProcess(closing context.Context) (served bool, err error) {
	ctx, cancel := context.WithCancel(closing)
	defer cancel()
	socket, explain := p.cfg.Socket, func(err error) error { return err }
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
		socket, explain = c.socket, func(err error) error { return c.explain(closing, err) }
	} else { // whoever started it has made sure that it listens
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
		return false, explain(fmt.Errorf("the UDF process did not start serving: %w", err))
	}
	folded := p.folded.Load()
	p.setDescription(d, nil)
	p.all.Go(func() { p.serveFolds(ctx, client, explain, cancel) })
	for {
		failed, err := p.stream(ctx, client)
		if len(failed) > 0 && resumable(err) {
			failCalls(failed[:1], err)
			failCalls(failed[1:], &noAnswerError{err})
			continue
		}
		if err = explain(err); len(failed) == 0 && p.folded.Load() == folded {
			err = fmt.Errorf("%w: %w", errUnasked, err)
		}
		failCalls(failed, &noAnswerError{err})
		return true, err
	}
}

func dial(socket string) (*grpc.ClientConn, error) {
	return grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second,
			Backoff: backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1.5, MaxDelay: 200 * time.Millisecond}}),
		// Fixed windows avoid the pings with which gRPC would size them, one for each answer.
		grpc.WithStaticStreamWindowSize(maxAnswer), grpc.WithStaticConnWindowSize(maxAnswer),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)))
}
