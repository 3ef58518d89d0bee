package jobfile

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/watershed-db/watershed/processor/dump"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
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

// Open reads the jobs of files in YAML or SQL, or of directories, with the schemas that they name.
func Open(in Flags, paths ...string) ([]*sqljob.File, error) {
	p, err := in.ReadProject("job", paths...)
	if err != nil {
		return nil, err
	}
	return p.Jobs(OpenUnit)
}

// OpenUnit returns the jobs of a unit as nodes get them: translated if it is SQL, and with the schemas that they name.
func OpenUnit(u project.Unit) ([]*sqljob.File, error) {
	return sqljob.OpenAll(u.Name, u.Text, u.Beside(dump.SchemaFilesBeside))
}

// OpenerAt returns OpenUnit for units that go to a deployment.
func OpenerAt(ctx context.Context, d sqljob.Deployment) func(project.Unit) ([]*sqljob.File, error) {
	return func(u project.Unit) ([]*sqljob.File, error) {
		files, err := sqljob.OpenAt(ctx, d, u.Name, u.Text, u.Beside(dump.SchemaFilesBeside))
		if err != nil {
			return nil, fmt.Errorf("validate %s: %w", u.Name, err)
		}
		return files, nil
	}
}
