package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// language is one in which examples/processors has the function zone.
type language struct {
	name  string
	serve []string
	bare  []string // prints the nanoseconds of processor time that a record takes in a loop without Watershed
}

// The loops call the function with three columns of numbers, and keep what it gives: the least that a program of one's own does.
const (
	barePython = `
import random, sys, time
from zones import zone
n = 4000
columns = [[random.uniform(-90, 90) for _ in range(n)] for _ in range(3)]
rounds = int(sys.argv[1]) // n
began = time.process_time()
for _ in range(rounds):
    rows = []
    for lat, lon, fare in zip(*columns):
        rows.append(zone(lat, lon, fare))
print((time.process_time() - began) * 1e9 / rounds / n)`
	bareNode = `
import { zone } from "./zones.js";
const n = 4000;
const [lat, lon, fare] = [0, 1, 2].map(() => Float64Array.from({ length: n }, () => Math.random() * 180 - 90));
const rounds = Math.floor(Number(process.argv[1]) / n);
const began = process.cpuUsage();
for (let round = 0; round < rounds; round++) {
  const rows = [];
  for (let i = 0; i < n; i++) rows.push(zone({ lat: lat[i], lon: lon[i], fare: fare[i] }));
}
const used = process.cpuUsage(began);
console.log(((used.user + used.system) * 1e3) / rounds / n);`
)

// measureProcessors compares what a record costs a processor with what it costs the function alone.
func measureProcessors(ctx context.Context, args []string) error {
	f := flags("processor")
	records := f.Int("records", 2_000_000, "records a round")
	batch := f.Int("batch", 4_000, "records a batch")
	rounds := f.Int("rounds", 5, "")
	f.Parse(args)
	if err := os.Chdir("examples/processors"); err != nil {
		return fmt.Errorf("to be run from the root of the repository: %w", err)
	}
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	binary := filepath.Join(folder, "zones")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", binary, "./zones").CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	count := strconv.Itoa(*records)
	languages := []language{
		{"Python", []string{"python3", "-m", "watershed_processor", "zones.py"}, []string{"python3", "-c", barePython, count}},
		{"TypeScript", []string{"node", "zones.js"}, []string{"node", "--input-type=module", "-e", bareNode, count}},
		{"Go", []string{binary}, []string{os.Args[0], "zones", count}},
	}
	fmt.Printf("load %s, %d records, %d a batch, %d rounds\n", load(), *records, *batch, *rounds)
	fmt.Println("| million records/s per core | bare loop | over gRPC | of the bare loop | delay at half load, p50 / p99 ms |")
	for _, l := range languages {
		var bare, served, share []float64
		for range *rounds {
			u, err := measure(ctx, false, l.bare[0], l.bare[1:]...)
			if err != nil {
				return err
			}
			alone, err := strconv.ParseFloat(string(u.stdout[:len(u.stdout)-1]), 64)
			if err != nil {
				return err
			}
			few, err := serve(ctx, l.serve, folder, flood(*batch, *records/10))
			if err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
			all, err := serve(ctx, l.serve, folder, flood(*batch, *records))
			if err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
			each := float64(all-few) / (0.9 * float64(*records)) // without the start
			bare, served, share = append(bare, 1e3/alone), append(served, 1e3/each), append(share, 100*alone/each)
		}
		var delays []time.Duration
		if _, err := serve(ctx, l.serve, folder, steady(*batch, spreadOf(served).median*1e6/2, &delays)); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		slices.Sort(delays)
		fmt.Printf("| %s | %v | %v | %v%% | %.1f / %.1f |\n", l.name, spreadOf(bare), spreadOf(served), spreadOf(share),
			delays[len(delays)/2].Seconds()*1e3, delays[len(delays)*99/100].Seconds()*1e3)
	}
	return nil
}

// caller sends batches to a processor.
type caller func(processorv1.ProcessorService_MapClient) error

// serve starts a processor for a caller, and returns the processor time that it took in all.
func serve(ctx context.Context, command []string, folder string, call caller) (time.Duration, error) {
	socket := filepath.Join(folder, "socket")
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "WATERSHED_SOCKET="+socket)
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	err = ask(ctx, socket, call)
	input.Close()
	cmd.Wait() // a signal may have ended it
	os.Remove(socket)
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), err
}

func ask(ctx context.Context, socket string, call caller) error {
	conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := processorv1.NewProcessorServiceClient(conn).Map(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	return call(stream)
}

// zonesOf returns a batch of random records for the function.
func zonesOf(records int) *processorv1.MapRequest {
	request := &processorv1.MapRequest{Function: "zone", Version: 1, Count: uint32(records)}
	for range 3 {
		column := &processorv1.Column{}
		for range records {
			column.Floats = append(column.Floats, rand.Float64()*180-90)
		}
		request.Takes = append(request.Takes, column)
	}
	return request
}

func answered(stream processorv1.ProcessorService_MapClient, request *processorv1.MapRequest) error {
	if response, err := stream.Recv(); err != nil || response.Count != request.Count {
		return errors.Join(errors.New("a batch was not answered"), err)
	}
	return nil
}

// flood sends records as fast as they are answered, two batches under way.
func flood(batch, records int) caller {
	return func(stream processorv1.ProcessorService_MapClient) error {
		const underWay = 2
		request := zonesOf(batch)
		for i := range records/batch + underWay {
			if i >= underWay {
				if err := answered(stream, request); err != nil {
					return err
				}
			}
			if i < records/batch {
				if err := stream.Send(request); err != nil && err != io.EOF {
					return err
				}
			}
		}
		return nil
	}
}

// steady lets records arrive at a rate. Each batch has all that have arrived since the last one was sent, as a worker's has. After a
// warm-up it notes the time from arrival to answer of every hundredth record.
func steady(batch int, rate float64, delays *[]time.Duration) caller {
	return func(stream processorv1.ProcessorService_MapClient) error {
		const warm, take, sample = 2 * time.Second, 5 * time.Second, 100
		request := zonesOf(batch)
		began := time.Now()
		for done := 0; time.Since(began) < warm+take; {
			n := min(max(int(time.Since(began).Seconds()*rate)-done, 1), batch)
			request.Count = uint32(n)
			for _, column := range request.Takes {
				column.Floats = column.Floats[:n]
			}
			if err := stream.Send(request); err != nil && err != io.EOF {
				return err
			}
			if err := answered(stream, request); err != nil {
				return err
			}
			now := time.Since(began)
			for i := (done + sample - 1) / sample * sample; i < done+n && now > warm; i += sample {
				*delays = append(*delays, now-time.Duration(float64(i)/rate*float64(time.Second)))
			}
			done += n
		}
		return nil
	}
}

// bareZones is the loop in Go, with the function of examples/processors/zones.
func bareZones(_ context.Context, args []string) error {
	records, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	type row struct {
		zone string
		net  float64
	}
	columns := make([][3]float64, 4_000)
	for i := range columns {
		columns[i] = [3]float64{rand.Float64()*180 - 90, rand.Float64()*180 - 90, rand.Float64()*180 - 90}
	}
	rounds := records / len(columns)
	began := spent(syscall.RUSAGE_SELF)
	kept := 0
	for range rounds {
		var rows []row
		for _, c := range columns {
			if c[2] > 0 {
				rows = append(rows, row{fmt.Sprintf("%d:%d", int(math.Floor(c[0]*10)), int(math.Floor(c[1]*10))), math.Floor(c[2]*90) / 100})
			}
		}
		kept += len(rows)
	}
	if kept == 0 {
		return errors.New("no rows")
	}
	fmt.Println(float64(spent(syscall.RUSAGE_SELF)-began) / float64(rounds*len(columns)))
	return nil
}
