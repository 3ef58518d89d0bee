package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

const (
	// faultLogEnv makes a process the faulty processor, and names the file in which it notes a letter for each fault.
	faultLogEnv = "FAULT_LOG"
	// processorFaultsEnv is how many faults TestTwoRegionsAgreeThoughTheirProcessorsFail goes on for, if not 20.
	processorFaultsEnv = "WATERSHED_PROCESSOR_FAULTS"
)

// faultyProcessor is a processor without an SDK, which would not answer rubbish. Its function gives the last digit of a number. A negative number always ends
// it. One batch in ten ends it, makes it hang, takes all its memory, or gets a wrong answer; never a batch of one, which might get a verdict.
type faultyProcessor struct {
	processorv1.UnimplementedProcessorServiceServer
	log *os.File
}

func serveFaultyProcessor(log string) {
	f, err := os.OpenFile(log, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		panic(err)
	}
	l, err := net.Listen("unix", os.Getenv("WATERSHED_SOCKET"))
	if err != nil {
		panic(err)
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	g := grpc.NewServer()
	processorv1.RegisterProcessorServiceServer(g, &faultyProcessor{log: f})
	panic(g.Serve(l))
}

func (*faultyProcessor) Describe(context.Context, *processorv1.DescribeRequest) (*processorv1.DescribeResponse, error) {
	field := func(name string) []*processorv1.Field {
		return []*processorv1.Field{{Name: name, Type: processorv1.Type_TYPE_INT}}
	}
	return &processorv1.DescribeResponse{Name: "faulty",
		Functions: []*processorv1.Function{{Name: "last", Version: 1, Takes: field("n"), Gives: field("digit"), MaxBatch: 50}}}, nil
}

func (f *faultyProcessor) Map(stream grpc.BidiStreamingServer[processorv1.MapRequest, processorv1.MapResponse]) error {
	for {
		r, err := stream.Recv()
		if err != nil {
			return nil
		}
		digits := &processorv1.Column{}
		for _, n := range r.Takes[0].Ints {
			if n < 0 {
				fmt.Println("a negative number")
				os.Exit(9)
			}
			digits.Ints = append(digits.Ints, n%10)
		}
		if r.Count > 1 && rand.IntN(10) == 0 {
			f.fail(digits)
		}
		if err := stream.Send(&processorv1.MapResponse{Count: r.Count, Gives: []*processorv1.Column{digits}}); err != nil {
			return nil
		}
	}
}

func (f *faultyProcessor) fail(digits *processorv1.Column) {
	fault := "kkkwwwwmmh"[rand.IntN(10)]
	_, _ = f.log.Write([]byte{fault})
	switch fault {
	case 'k':
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case 'w':
		digits.Ints = digits.Ints[1:]
	case 'm':
		_ = syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: 1 << 20, Max: 1 << 20})
		os.Exit(len(bytes.Repeat([]byte{1}, 256<<20)) >> 28) // where the limit does nothing
	case 'h':
		select {}
	}
}

const faultyJob = `name: faulty
sources:
  - topic: numbers
    format: json
    time: {field: ts, unit: ms}
    process: {call: faulty.last, version: 1, takes: {n: int}, gives: {digit: int}}
    key: [digit]
    aggregates: {sum: sum(n)}
window: {global: true}
`

// faultyConfig returns the part of a node's configuration that starts the faulty processor, and the file of its faults.
func faultyConfig(t *testing.T) (config, log string) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	log = filepath.Join(t.TempDir(), "faults")
	return fmt.Sprintf("processors: [{command: [%q], deadline: 2s, env: {%s: %q}}]\n", self, faultLogEnv, log), log
}

// numberWriter writes records for faultyJob, and works out its rows by hand.
type numberWriter struct {
	t    *testing.T
	next int64
	sums map[int64]int64 // by digit
	want counts
}

// write writes a thousand numbers, and a negative one among them if poisoned.
func (x *numberWriter) write(cl *kgo.Client, poisoned bool) {
	var records []*kgo.Record
	for i := range 1000 {
		x.next++
		n := x.next
		if poisoned && i == 500 {
			n = -n
			x.want.Invalid++
		} else {
			x.sums[n%10] += n
			x.want.Counted++
		}
		records = append(records, &kgo.Record{Topic: "numbers", Partition: int32(i % 2), Value: fmt.Appendf(nil, `{"ts":%d,"n":%d}`, x.next, n)})
	}
	if err := cl.ProduceSync(x.t.Context(), records...).FirstErr(); err != nil {
		x.t.Fatal(err)
	}
}

// await waits until a node has exactly the counts and rows. It returns what job show says.
func (x *numberWriter) await(endpoint string) (shown string) {
	await(x.t, settleWithin, "the rows at "+endpoint, func() (bool, string) {
		var got counts
		if got, shown = countsAt(x.t, "job", "faulty", "--endpoint", endpoint); got != x.want {
			return false, fmt.Sprintf("%+v, want %+v: %s", got, x.want, shown)
		}
		sums := map[int64]int64{}
		for line := range bytes.Lines(watershed(x.t, nil, "query", "faulty", "--output", "jsonl", "--endpoint", endpoint).stdout) {
			var row struct {
				Key struct{ Digit int64 }
				Sum int64
			}
			if err := json.Unmarshal(line, &row); err != nil {
				x.t.Fatal(err)
			}
			sums[row.Key.Digit] = row.Sum
		}
		return maps.Equal(sums, x.sums), fmt.Sprintf("%v, want %v", sums, x.sums)
	})
	return shown
}

// Processors are killed, hang, run out of memory and answer rubbish, and some records always end them. Both regions
// come to the rows that the function gives by hand, and to the same invalid records. A verdict waits for a region that is away.
func TestTwoRegionsAgreeThoughTheirProcessorsFail(t *testing.T) {
	t.Parallel()
	binary(t)
	want, err := strconv.Atoi(os.Getenv(processorFaultsEnv))
	if err != nil {
		want = 20
	}
	config, log := faultyConfig(t)
	c := newCluster(t, 2)
	c.More = config
	var regions []*node
	var kafkas []*kgo.Client
	for _, name := range []string{east, west} {
		kafka, cl := broker(t, "")
		createTopic(t, cl, "numbers", 2)
		regions, kafkas = append(regions, c.addSingle(name, kafka.ListenAddrs()...)), append(kafkas, cl)
	}
	a, b := regions[0], regions[1]
	a.start()
	b.start()
	file, x := writeJob(t, faultyJob), &numberWriter{t: t, sums: map[int64]int64{}}
	await(t, settleWithin, "the job to be applied", func() (bool, string) {
		r := watershed(t, nil, "job", "apply", file, "--endpoint", a.GRPC)
		return bytes.Contains(r.stdout, []byte("faulty")), string(r.stderr)
	})
	x.write(kafkas[1], true)
	x.await(a.GRPC)

	b.Kill()
	x.write(kafkas[0], true)
	await(t, settleWithin, "the verdict to wait for "+west, func() (bool, string) {
		got, shown := countsAt(t, "job", "faulty", "--endpoint", a.GRPC)
		return got.Invalid == 1 && strings.Contains(shown, "every region must agree to skip a record that crashes the UDF process, and region "+west), shown
	})
	b.start()
	var faults []byte
	for ; len(faults) < want; faults, _ = os.ReadFile(log) {
		for range 1 + min(want/100, 4) {
			x.write(kafkas[0], false)
			x.write(kafkas[1], false)
		}
		x.await(a.GRPC)
	}
	a.Kill() // what it was told of verdicts is on its disk
	a.start()
	x.write(kafkas[0], false)
	for _, l := range regions {
		if shown := x.await(l.GRPC); !strings.Contains(shown, "count as invalid: 2 so far") || !strings.Contains(shown, "a negative number") {
			t.Errorf("the job does not tell of its verdicts: %s", shown)
		}
	}
	count := func(fault string) int { return bytes.Count(faults, []byte(fault)) }
	t.Logf("%d records; %d kills, %d hangs, %d ends for memory, %d wrong answers", x.next, count("k"), count("h"), count("m"), count("w"))
}

// TestSourcesGoToNodesWithTheFunction: a job is refused while no node has it. When one has it, any node takes the job, and that one works it.
func TestSourcesGoToNodesWithTheFunction(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	createTopic(t, cl, "numbers", 4)
	c := found(t, kafka.ListenAddrs()[0], 2, "", "a", "b", "c")
	has, file := c.nodes[2], writeJob(t, faultyJob)
	watershed(t, nil, "job", "apply", file, "--endpoint", has.GRPC).refused(t, 1, "can't call faulty.last")
	has.More, _ = faultyConfig(t)
	has.Kill()
	has.run()
	for _, m := range c.nodes[:2] {
		await(t, settleWithin, m.ID+" to find the job valid", func() (bool, string) {
			r := watershed(t, nil, "job", "validate", file, "--output", "jsonl", "--endpoint", m.GRPC)
			return bytes.Contains(r.stdout, []byte(`"valid":true`)), string(r.stdout) + string(r.stderr)
		})
	}
	must(t, "job", "apply", file, "--endpoint", c.nodes[0].GRPC)
	x := &numberWriter{t: t, sums: map[int64]int64{}}
	x.write(cl, false)
	var shown struct {
		Sources  []struct{ Worker string }
		Warnings []string
	}
	if err := json.Unmarshal([]byte(x.await(c.nodes[0].GRPC)), &shown); err != nil {
		t.Fatal(err)
	}
	elsewhere := slices.ContainsFunc(shown.Sources, func(s struct{ Worker string }) bool { return s.Worker != has.ID })
	if elsewhere || !strings.Contains(fmt.Sprint(shown.Warnings), "faulty.last version 1 is missing on m1, m2") {
		t.Errorf("the job stands so: %+v", shown)
	}
}
