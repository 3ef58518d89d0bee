package secure

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
)

// maxFile bounds a file of certificates, keys or tokens.
const maxFile = 1 << 20

// Watched holds the last complete and valid contents of some files. Get and Broken are safe for concurrent use; Look is
// not.
type Watched[T any] struct {
	paths       []string
	parse       func(contents [][]byte) (*T, error)
	value       atomic.Pointer[T]
	broken      atomic.Bool
	taken, seen [][]byte // the contents that value was parsed from, and those last read
}

// Watch reads files. parse gets their contents in the order of paths.
func Watch[T any](parse func(contents [][]byte) (*T, error), paths ...string) (*Watched[T], error) {
	contents, err := readFiles(paths...)
	if err != nil {
		return nil, err
	}
	value, err := parse(contents)
	if err != nil {
		return nil, err
	}
	w := &Watched[T]{paths: paths, parse: parse, taken: contents, seen: contents}
	w.value.Store(value)
	return w, nil
}

// Get returns what is in force.
func (w *Watched[T]) Get() *T { return w.value.Load() }

// Broken reports whether the files hold contents that could not be loaded.
func (w *Watched[T]) Broken() bool { return w.broken.Load() }

// Look reads the files again. New contents take effect once two reads in a row have found them: a file that is being
// written may be valid but incomplete. After an error the old contents stay in force.
func (w *Watched[T]) Look() (changed bool, err error) {
	contents, err := readFiles(w.paths...)
	steady := slices.EqualFunc(contents, w.seen, bytes.Equal)
	w.seen = contents
	if !steady {
		return false, nil
	}
	if err == nil && !slices.EqualFunc(contents, w.taken, bytes.Equal) {
		var value *T
		if value, err = w.parse(contents); err == nil {
			w.value.Store(value)
			w.taken, changed = contents, true
		}
	}
	w.broken.Store(err != nil)
	return changed, err
}

func readFiles(paths ...string) (contents [][]byte, err error) {
	for _, path := range paths {
		b, err := readFile(path)
		if err != nil {
			return nil, err
		}
		contents = append(contents, b)
	}
	return contents, nil
}

func readFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err == nil && len(b) > maxFile {
		err = fmt.Errorf("the credentials file %s exceeds the limit of %d bytes", path, maxFile)
	}
	return b, err
}
