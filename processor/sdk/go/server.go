package processor

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

const (
	maxRequest = 64 << 20
	// window is the size of gRPC's flow-control window. A fixed one avoids the pings with which gRPC would size it, one for
	// each batch.
	window = 4 << 20
	// ballast counts as heap and is never touched. A program that holds little would otherwise collect garbage every few batches, and each time
	// a batch waits.
	ballast = 16 << 20
)

// Serve serves functions under the processor's name, on the socket that WATERSHED_SOCKET names, and never returns: the
// process exits when its standard input closes, if that is a pipe.
func Serve(name string, functions ...Function) {
	s := &server{name: name, functions: map[string]Function{}, build: build()}
	for _, f := range functions {
		if f.mistake != nil {
			fail("%s: %v", name, f.mistake)
		}
		s.functions[f.name] = f
		s.order = append(s.order, f.name)
	}
	socket := os.Getenv("WATERSHED_SOCKET")
	if socket == "" {
		fail("%s: WATERSHED_SOCKET must name a socket to serve on; `watershed run --processor COMMAND` sets it", name)
	}
	go endWithInput()
	if info, err := os.Lstat(socket); err == nil && info.Mode()&os.ModeSocket != 0 {
		os.Remove(socket) // of a process that was killed
	}
	listener, err := net.Listen("unix", socket)
	if err != nil {
		fail("%s: %v", name, err)
	}
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		defer runtime.KeepAlive(make([]byte, ballast))
	}
	g := grpc.NewServer(grpc.MaxRecvMsgSize(maxRequest), grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window))
	processorv1.RegisterProcessorServiceServer(g, s)
	fail("%s: %v", name, g.Serve(listener))
}

func fail(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1)
}

// tryLater exits with the status that keeps pipes and folds from skipping the record.
func tryLater(name string, err error) {
	fmt.Fprintf(os.Stderr, "%s: %s; the record is not blamed\n", name, strings.Join(strings.Fields(err.Error()), " ")) // the node shows the last line
	os.Exit(75)
}

// endWithInput exits when standard input, a pipe that nobody writes to, closes: the node is then gone. Functions read
// nothing from it.
func endWithInput() {
	input := os.Stdin
	info, err := input.Stat()
	if err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return
	}
	os.Stdin, _ = os.Open(os.DevNull)
	io.Copy(io.Discard, input)
	os.Exit(0)
}

// build identifies the code: a checksum of the program. Calls wait for it after every crash, and the process runs at a low
// priority, so it must be cheap: a cryptographic hash can cost ten times as much as the rest of the start.
func build() string {
	path, err := os.Executable()
	if err != nil {
		return ""
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	hash := crc32.NewIEEE()
	if _, err := io.Copy(hash, file); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

type server struct {
	processorv1.UnimplementedProcessorServiceServer
	name, build string
	functions   map[string]Function
	order       []string
	turn        sync.Mutex // a batch of a stream that has ended may be in progress when the next one begins
}

func (s *server) Describe(_ context.Context, _ *processorv1.DescribeRequest) (*processorv1.DescribeResponse, error) {
	out := &processorv1.DescribeResponse{Name: s.name, Sdk: "Go " + runtime.Version(), Build: s.build}
	for _, name := range s.order {
		f := s.functions[name]
		list := &out.Functions
		if f.fold != nil {
			list = &out.Folds
		}
		*list = append(*list, &processorv1.Function{
			Name: f.name, Version: uint32(f.version), Takes: describe(f.takes), Gives: describe(f.gives), MaxBatch: f.maxBatch,
		})
	}
	return out, nil
}

func describe(fields []field) []*processorv1.Field {
	out := make([]*processorv1.Field, len(fields))
	for i, f := range fields {
		out[i] = &processorv1.Field{Name: f.name, Type: f.kind}
	}
	return out
}

func (s *server) Map(stream grpc.BidiStreamingServer[processorv1.MapRequest, processorv1.MapResponse]) error {
	response := &processorv1.MapResponse{} // Send has encoded it when it returns
	for {
		request, err := stream.Recv()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if err := s.answer(request, response); err != nil {
			return err
		}
		if err := stream.Send(response); err != nil {
			return err
		}
	}
}

func (s *server) answer(request *processorv1.MapRequest, response *processorv1.MapResponse) error {
	name := s.name + "." + request.Function
	f, ok := s.functions[request.Function]
	switch {
	case !ok || f.answer == nil:
		return status.Errorf(codes.FailedPrecondition, "UDF server %s has no function %s", s.name, request.Function)
	case request.Version != uint32(f.version):
		return status.Errorf(codes.FailedPrecondition, "%s has version %d here, and was called as version %d: run the version of the UDF that the job expects", name, f.version,
			request.Version)
	case len(request.Takes) != len(f.takes):
		return status.Errorf(codes.FailedPrecondition, "%s takes %d fields, and was called with %d: the UDF's input struct must match the job's call", name, len(f.takes),
			len(request.Takes))
	}
	s.turn.Lock()
	defer s.turn.Unlock()
	err := f.answer(request, response)
	if machine := (machineError{}); errors.As(err, &machine) {
		tryLater(name, machine.error)
	}
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "%s: %v", name, err)
	}
	return nil
}
