package dump

import (
	"io"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/schema"
)

// SchemaFilesBeside returns a function that reads the schema files that a job file names. It stops reading a file as soon as it is
// known to be too long.
func SchemaFilesBeside(jobFile string) func(name string) ([]byte, error) {
	return func(name string) ([]byte, error) {
		if name = filepath.FromSlash(name); !filepath.IsAbs(name) {
			name = filepath.Join(filepath.Dir(jobFile), name)
		}
		f, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, schema.MaxBytes+1))
	}
}
