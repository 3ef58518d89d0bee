package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// largeBatch is how many updates are produced together. Each batch waits for the rows of the one before, so a busy machine changes
	// neither the number nor the size of the batches.
	largeBatch = 500
	// largeWithin bounds each wait for rows.
	largeWithin = 30 * time.Minute
)

// largeJoin is a run of `bench large`.
type largeJoin struct {
	*deployment
	sink    *kgo.Client
	rows    int64 // of each table
	batches int64 // of updates so far
	random  *rand.ChaCha8
}

// measureLargeJoin joins two tables that are many times a node's memory, and prints what updates of random rows cost.
func measureLargeJoin(ctx context.Context, args []string) error {
	f := flags("large")
	watershed, jobs := pathFlags(f)
	memory := f.Int64("memory", 256, "the limit of the node, in MiB")
	times := f.Float64("times", 10, "how many times that the tables hold")
	width := f.Int("width", 8000, "bytes of a row of the larger table; narrow rows take longer to load")
	rounds := f.Int("rounds", 3, "rounds of updates")
	batches := f.Int64("batches", 20, fmt.Sprintf("batches of %d updates in a round", largeBatch))
	_ = f.Parse(args) // exits by itself
	j := &largeJoin{rows: int64(*times*float64(*memory<<20)) / int64(max(*width, 1)), random: rand.NewChaCha8([32]byte{})}
	if *width < 1 || *batches < 1 || j.rows < largeBatch {
		return fmt.Errorf("--width and --batches must be positive, and the tables need %d rows", largeBatch)
	}
	var err error
	j.deployment, err = deployOn(ctx, *watershed, 1, 2, "--memory", fmt.Sprint(*memory, "MiB"))
	if err != nil {
		return err
	}
	defer j.stop()
	if err := j.makeTopicsOf(ctx, 1, "customers", "accounts", "excerpts"); err != nil {
		return err
	}
	j.sink, err = kgo.NewClient(kgo.SeedBrokers(j.kafka...), kgo.ConsumeTopics("excerpts"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer j.sink.Close()

	fmt.Printf("**A join of two tables of %d rows**, of which one has %d bytes in a row, on a node with %d MiB\n\n", j.rows, *width, *memory)
	fmt.Println("| | rows | CPU µs for a row | kB read for a row | MiB of state | peak MiB resident | seconds | load |\n|---|---|---|---|---|---|---|---|")
	err = j.phase(ctx, "loading", j.rows, func() error { return j.fill(ctx, filepath.Join(*jobs, "large.sql"), *width) })
	for round := 1; round <= *rounds && err == nil; round++ {
		err = j.phase(ctx, fmt.Sprint("updates, round ", round), *batches*largeBatch, func() error { return j.update(ctx, *batches) })
	}
	return err
}

// phase runs do, and prints what the node has spent for each of so many rows. That includes its compactions, and its reads from Kafka.
func (j *largeJoin) phase(ctx context.Context, name string, rows int64, do func() error) error {
	before, e1 := j.bytesRead()
	took, e2 := j.during(do)
	after, e3 := j.bytesRead()
	state, e4 := j.counter(ctx, "watershed_shard_disk_bytes")
	peaks, e5 := j.peaks()
	if err := errors.Join(e1, e2, e3, e4, e5); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	fmt.Printf("| %s | %d | %d | %.1f | %.0f | %d | %.0f | %s |\n", name, rows, took.cpu.Microseconds()/rows, (after-before)/1e3/float64(rows),
		state/(1<<20), peaks[0], took.wall.Seconds(), load())
	return nil
}

// bytesRead returns what the node has read with system calls, whether the disk or the page cache had it.
func (j *largeJoin) bytesRead() (float64, error) {
	pids, err := j.endpoints()
	if err != nil {
		return 0, err
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pids[0]))
	read, _ := metric(text, "rchar:")
	return read, err
}

// scatteredID returns the id of a row. Rows don't come in the order in which they are stored, so their files overlap.
func scatteredID(row int64) int64 { return row * 2_654_435_761 % (1 << 32) }

func (j *largeJoin) account(row int64) []byte {
	return fmt.Appendf(nil, `{"id":%d,"customer":%d,"batch":%d}`, scatteredID(j.rows+row), scatteredID(row), j.batches)
}

// fill produces both tables, starts the job, and waits for all its rows. The profiles are random, so the store can't compress them.
func (j *largeJoin) fill(ctx context.Context, job string, width int) error {
	profile := make([]byte, base64.RawStdEncoding.DecodedLen(width))
	customer := func(row int64) []byte {
		_, _ = j.random.Read(profile) // never fails
		record := fmt.Appendf(make([]byte, 0, width+64), `{"id":%d,"profile":"`, scatteredID(row))
		return append(base64.RawStdEncoding.AppendEncode(record, profile), `"}`...)
	}
	err := errors.Join(produceTo(ctx, j.kafka, "customers", 1, 0, j.rows, customer), produceTo(ctx, j.kafka, "accounts", 1, 0, j.rows, j.account))
	if err != nil {
		return err
	}
	if _, err := measure(ctx, true, j.watershed, "job", "apply", job, "--endpoint", j.grpc[0]); err != nil {
		return err
	}
	return j.awaitRows(ctx, j.rows)
}

// update changes random accounts, in so many batches.
func (j *largeJoin) update(ctx context.Context, batches int64) error {
	stretch := j.rows / largeBatch // a batch takes one row from each, and so none twice
	for range batches {
		first := j.rows + j.batches*largeBatch
		j.batches++
		err := produceTo(ctx, j.kafka, "accounts", 1, first, first+largeBatch, func(n int64) []byte {
			return j.account((n-first)*stretch + rand.New(j.random).Int64N(stretch))
		})
		if err == nil {
			err = j.awaitRows(ctx, largeBatch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitRows reads the sink until it has had so many different rows of the latest batch.
func (j *largeJoin) awaitRows(ctx context.Context, want int64) error {
	ctx, cancel := context.WithTimeout(ctx, largeWithin)
	defer cancel()
	batch, seen := fmt.Appendf(nil, `"batch":%d,`, j.batches), map[string]bool{}
	for int64(len(seen)) < want {
		fetched := j.sink.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return fmt.Errorf("the sink has %d of %d rows: %w", len(seen), want, err)
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if bytes.Contains(r.Value, batch) {
				seen[string(r.Key)] = true
			}
		})
	}
	return nil
}
