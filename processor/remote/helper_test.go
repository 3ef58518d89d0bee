package remote

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// TestMain makes a processor of this program where a test starts it as one.
func TestMain(m *testing.M) {
	if socket := os.Getenv("WATERSHED_SOCKET"); socket != "" {
		serve(socket)
	}
	goleak.VerifyTestMain(m)
}

const actJob = `
name: acts
sources:
  - topic: acts
    format: json
    time: {field: ts, unit: ms}
    process: {call: tests.act, version: 2, takes: {n: int, what: text}, gives: {n: int, said: text}}
    key: [said]
    aggregates: {n: sum(n)}
window: {global: true}
`

// serve is a processor whose function does what its records say.
func serve(socket string) {
	once := os.Getenv("ONCE")
	if _, err := os.Stat(once); os.Getenv("START") == "never" || once != "" && err == nil {
		fmt.Println("Traceback\nno such module")
		os.Exit(3)
	}
	if once != "" {
		if err := os.WriteFile(once, nil, 0o600); err != nil {
			panic(err)
		}
	}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	l, err := net.Listen("unix", socket)
	if err != nil {
		panic(err)
	}
	g := grpc.NewServer()
	processorv1.RegisterProcessorServiceServer(g, new(server))
	panic(g.Serve(l))
}

type server struct {
	processorv1.UnimplementedProcessorServiceServer
	seen int64
}

func (s *server) Describe(context.Context, *processorv1.DescribeRequest) (*processorv1.DescribeResponse, error) {
	if os.Getenv("START") == "briefly" {
		time.AfterFunc(50*time.Millisecond, func() { os.Exit(4) })
	}
	n, text := processorv1.Type_TYPE_INT, processorv1.Type_TYPE_TEXT
	var next uint32
	if os.Getenv("VERSION") == "next" {
		next = 1
	}
	return &processorv1.DescribeResponse{Name: cmp.Or(os.Getenv("NAME"), "tests"), Functions: []*processorv1.Function{{Name: "act", Version: 2 + next,
		Takes: []*processorv1.Field{{Name: "n", Type: n}, {Name: "what", Type: text}},
		Gives: []*processorv1.Field{{Name: "n", Type: n}, {Name: "said", Type: text}}}},
		Folds: []*processorv1.Function{{Name: "acts", Version: 1 + next, Takes: []*processorv1.Field{{Name: "what", Type: text}},
			Gives: []*processorv1.Field{{Name: "said", Type: text}}}}}, nil
}

// Fold does what its events say, and gives nothing.
func (s *server) Fold(_ context.Context, r *processorv1.FoldRequest) (*processorv1.FoldResponse, error) {
	for _, what := range r.Takes[0].Texts {
		s.act(&processorv1.MapResponse{Gives: []*processorv1.Column{{}, {Texts: []string{""}}}}, 0, what)
	}
	out := &processorv1.FoldResponse{Gives: []*processorv1.Column{{}}}
	for _, k := range r.Keys {
		out.Keys = append(out.Keys, &processorv1.FoldedKey{Events: k.Events})
	}
	return out, nil
}

func (s *server) Map(stream grpc.BidiStreamingServer[processorv1.MapRequest, processorv1.MapResponse]) error {
	for {
		r, err := stream.Recv()
		if err != nil {
			return nil
		}
		out := &processorv1.MapResponse{Count: r.Count, Gives: []*processorv1.Column{{Ints: r.Takes[0].Ints}, {Texts: make([]string, r.Count)}}}
		for i, what := range r.Takes[1].Texts {
			s.act(out, i, what)
		}
		if err := stream.Send(out); err != nil {
			return nil
		}
	}
}

func (s *server) act(out *processorv1.MapResponse, i int, what string) {
	said := &out.Gives[1].Texts[i]
	switch what {
	case "die":
		fmt.Println("goodbye")
		os.Exit(9)
	case "later":
		fmt.Println("goodbye")
		os.Exit(statusTryLater)
	case "hang":
		select {}
	case "wait":
		if _, err := os.ReadFile(os.Getenv("FIFO")); err != nil {
			panic(err)
		}
	case "fork":
		fifo, err := os.OpenFile(os.Getenv("FIFO"), os.O_WRONLY, 0)
		if err != nil {
			panic(err)
		}
		child := exec.Command("sleep", "1000")
		child.Stdout, child.ExtraFiles = os.Stdout, []*os.File{fifo}
		if err := child.Start(); err != nil {
			panic(err)
		}
		fifo.Close()
	case "rubbish":
		out.Count = 0
	case "huge":
		*said = strings.Repeat("x", 6<<20)
	case "eat":
		all := make([]byte, 1<<30)
		for i := 0; i < len(all); i += 4096 {
			all[i] = 1
		}
		*said = fmt.Sprint(len(all))
	case "standing":
		score, _ := os.ReadFile("/proc/self/oom_score_adj")
		nice, _ := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
		*said = fmt.Sprintf("%s %d", strings.TrimSpace(string(score)), 20-nice) // the system call has it the other way round
	case "print":
		fmt.Println("said")
	case "zone":
		*said = os.Getenv("TZ")
	case "count":
		s.seen++
		*said = fmt.Sprint(s.seen)
	default:
		*said = what
	}
}

func start(t *testing.T, cfg Config) *Processor {
	t.Helper()
	cfg.Command = []string{os.Args[0]}
	cfg.Env = append(cfg.Env, "PATH="+os.Getenv("PATH"))
	p := Start(cfg)
	t.Cleanup(p.Close)
	return p
}

func act(t *testing.T) *plan.Process {
	t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(actJob))
	if err != nil {
		t.Fatal(err)
	}
	return j.Sources()[0].Process
}

// records returns records that ask for nothing but those given by their number.
func records(n int, acts map[int]string) *sheet.Sheet {
	s := sheet.New([]sheet.Field{{Name: "n", Type: sheet.Int}, {Name: "what", Type: sheet.Text}})
	for i := range n {
		s.Append([]crdt.Value{crdt.Int(int64(i)), crdt.Text(acts[i])})
	}
	return s
}
