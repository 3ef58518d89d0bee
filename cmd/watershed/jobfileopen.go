package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/watershed-db/watershed/processor/dump"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// readFile reads the file of a job, pipe or table. It stops reading a file as soon as it is too long.
func readFile(what, name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("%s file: %w", what, err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, job.MaxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%s file: %w", what, err)
	}
	return text, nil
}

// openJob reads the jobs of a file in YAML or SQL, with the schemas that they name.
func openJob(name string, in scriptFlags) ([]*sqljob.File, error) {
	text, err := in.read("job", name)
	if err != nil {
		return nil, err
	}
	return openText(name, text)
}

// openText returns the jobs of a file as nodes get them: translated if it is SQL, and with the schemas that they name.
func openText(name string, text []byte) ([]*sqljob.File, error) {
	return sqljob.OpenAllIn(defaultEdition().Value(), name, text, dump.SchemaFilesBeside(name))
}

// openAt is openText for a file that goes to a deployment.
func openAt(ctx context.Context, d sqljob.Deployment, name string, text []byte) ([]*sqljob.File, error) {
	if own := defaultEdition().Compatibility; own.IgnoresOptions() {
		d = d.WithEdition(own)
	}
	return sqljob.OpenAt(ctx, d, name, text, dump.SchemaFilesBeside(name))
}
