package conformance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/internal/clock"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

const (
	maxAnswer = 64 << 20
	maxOutput = 4 << 10 // bytes of the last output that are kept
)

// process is a running processor.
type process struct {
	cmd    *exec.Cmd
	input  io.Closer
	output tail
	folder string
	ended  chan struct{}
	conn   *grpc.ClientConn
	client processorv1.ProcessorServiceClient
}

// start starts a processor as a node does: with a socket to serve on, and a pipe that nobody writes as standard input.
func start(command []string) (*process, error) {
	if len(command) == 0 {
		return nil, errors.New("no command was given to start the UDF server")
	}
	folder, err := os.MkdirTemp("", "processor")
	if err != nil {
		return nil, err
	}
	socket := filepath.Join(folder, "socket")
	p := &process{cmd: exec.Command(command[0], command[1:]...), folder: folder, ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), "WATERSHED_SOCKET="+socket)
	p.cmd.Stdout, p.cmd.Stderr = &p.output, &p.output
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p.cmd.WaitDelay = time.Second // for children of its own that keep its output open
	p.input, err = p.cmd.StdinPipe()
	if err == nil {
		err = p.cmd.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", command[0], err), os.RemoveAll(folder))
	}
	go func() {
		p.cmd.Wait()
		close(p.ended)
	}()
	p.conn, err = grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 10 * time.Millisecond, Multiplier: 1.5, MaxDelay: time.Second}}),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true), grpc.MaxCallRecvMsgSize(maxAnswer)))
	if err != nil {
		p.kill()
		return nil, err
	}
	p.client = processorv1.NewProcessorServiceClient(p.conn)
	return p, nil
}

// describe waits until the processor serves.
func (p *process) describe(ctx context.Context) (*processorv1.DescribeResponse, error) {
	ctx, cancel := p.alive(ctx)
	defer cancel()
	d, err := p.client.Describe(ctx, &processorv1.DescribeRequest{})
	if err != nil && p.over() {
		err = errors.New("the UDF server exited before it served a request")
	}
	return d, err
}

// alive returns a context that ends with the process too.
func (p *process) alive(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		_ = clock.Await(ctx, p.ended) // either way the context ends
		cancel()
	}()
	return ctx, cancel
}

func (p *process) over() bool { return clock.Closed(p.ended) }

// kill kills the process and its descendants.
func (p *process) kill() {
	if !p.over() {
		syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
		<-p.ended
	}
	if p.conn != nil {
		p.conn.Close()
	}
	os.RemoveAll(p.folder)
}

// exchange sends requests on a stream of their own, and returns the responses that came.
func (p *process) exchange(ctx context.Context, requests ...*processorv1.MapRequest) ([]*processorv1.MapResponse, error) {
	ctx, cancel := p.alive(ctx)
	defer cancel()
	stream, err := p.client.Map(ctx)
	if err != nil {
		return nil, err
	}
	go func() {
		for _, request := range requests {
			if stream.Send(request) != nil {
				return // Recv says why
			}
		}
		stream.CloseSend()
	}()
	var responses []*processorv1.MapResponse
	for {
		response, err := stream.Recv()
		if err == io.EOF {
			return responses, nil
		}
		if err != nil {
			return responses, err
		}
		responses = append(responses, response)
	}
}

func (p *process) printed() string {
	p.output.mu.Lock()
	defer p.output.mu.Unlock()
	return string(bytes.ToValidUTF8(p.output.last, []byte("?")))
}

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	last []byte
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last = append(t.last, b...)
	if over := len(t.last) - maxOutput; over > 0 {
		t.last = append(t.last[:0], t.last[over:]...)
	}
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.last)
}
