package main

import (
	"context"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/rows"
)

// profile does what `watershed run` does, in this process, and writes a CPU profile of it.
func profile(ctx context.Context, args []string) (err error) {
	f := flags("profile")
	jobFile := f.String("job", "bench/jobs/rides.yaml", "the job file")
	source := f.String("input", "", "TOPIC=FILE")
	out := f.String("out", "cpu.pprof", "the profile")
	_ = f.Parse(args) // exits by itself
	j, _, err := readJob(*jobFile)
	if err != nil {
		return err
	}
	in, err := bounded.ParseInput(*source)
	if err != nil {
		return err
	}
	run, err := bounded.New(bounded.Config{Job: j, Inputs: []bounded.Input{in}, RecordTime: log.NoTimestamp})
	if err != nil {
		return err
	}
	return profiled(*out, func() error {
		if _, err := run.Read(ctx); err != nil {
			return err
		}
		var line []byte
		printer := rows.NewJSON(j.Last())
		return run.Rows(func(row *rows.Row) error {
			line = printer.AppendRow(line[:0], row, false)
			return nil
		})
	})
}
