package jobfile

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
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

// Open reads the jobs of a file in YAML or SQL, with the schemas that they name.
func Open(name string, in Flags) ([]*sqljob.File, error) {
	text, err := in.Read("job", name)
	if err != nil {
		return nil, err
	}
	return OpenText(name, text)
}

// OpenText returns the jobs of a file as nodes get them: translated if it is SQL, and with the schemas that they name.
func OpenText(name string, text []byte) ([]*sqljob.File, error) {
	return sqljob.OpenAllIn(cli.DefaultEdition().Value(), name, text, dump.SchemaFilesBeside(name))
}

// OpenAt is OpenText for a file that goes to a deployment.
func OpenAt(ctx context.Context, d sqljob.Deployment, name string, text []byte) ([]*sqljob.File, error) {
	if own := cli.DefaultEdition().Compatibility; own.IgnoresOptions() {
		d = d.WithEdition(own)
	}
	return sqljob.OpenAt(ctx, d, name, text, dump.SchemaFilesBeside(name))
}
