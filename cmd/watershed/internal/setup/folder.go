package setup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
)

// folder is what a folder is to hold. All of it is private to its owner.
type folder struct {
	Dir     string
	Changes []Change

	first bool // no run has written it yet
	files map[string]file
	err   error // of the first file that could not be read
}

type file struct {
	text   []byte
	hidden bool // it is never printed
}

// Verb says what happens to a file.
type Verb string

// The verbs.
const (
	Created Verb = "new"
	Changed Verb = "changed"
	Deleted Verb = "deleted"
)

// Change is one to a file.
type Change struct {
	Verb  Verb
	Name  string
	Lines []string // that go and come, unless the file holds secrets
	do    func() error
}

func (f *folder) path(name string) string { return filepath.Join(f.Dir, name) }

// read returns what the folder has now, or nil. Any failure but a missing file fails the run.
func (f *folder) read(name string) []byte {
	text, err := os.ReadFile(f.path(name))
	if !errors.Is(err, fs.ErrNotExist) {
		f.err = cmp.Or(f.err, err)
	}
	return text
}

func (f *folder) put(name string, text []byte) { f.files[name] = file{text: text} }

func (f *folder) hide(name string, text []byte) { f.files[name] = file{text: text, hidden: true} }

func (f *folder) hideAll(dir string, files secrets) {
	for name, text := range files {
		f.hide(path.Join(dir, name), []byte(text))
	}
}

// once makes something that later runs leave alone.
func (f *folder) once(name string, do func() error) {
	f.Changes = append(f.Changes, Change{Verb: Created, Name: name, do: do})
}

// compare lists the changes, in an order in which a run may be interrupted anywhere: the roster follows the authority and the deletions,
// and precedes all files that rely on it.
func (f *folder) compare(stale []string) error {
	for _, name := range stale {
		if f.read(name) != nil {
			f.Changes = append(f.Changes, Change{Verb: Deleted, Name: name, do: func() error { return f.delete(name) }})
		}
	}
	for _, name := range append([]string{rosterFile}, except(lists.SortedKeys(f.files), rosterFile)...) {
		old, want := f.read(name), f.files[name]
		change := Change{Verb: Changed, Name: name, do: func() error { return f.write(name) }}
		switch {
		case old == nil:
			change.Verb = Created
		case bytes.Equal(old, want.text):
			continue
		case f.first:
			return fmt.Errorf("the directory %s already has %s but no %s: restore the missing file, or choose another --out", f.Dir, name, rosterFile)
		case !want.hidden:
			change.Lines = difference(string(old), string(want.text))
		}
		f.Changes = append(f.Changes, change)
	}
	return f.err
}

// Write makes the changes.
func (f *folder) Write() error {
	for _, c := range f.Changes {
		if err := c.do(); err != nil {
			return err
		}
	}
	return nil
}

func (f *folder) write(name string) error {
	if err := secure.WriteFile(f.path(name), f.files[name].text); err != nil || path.Ext(name) != ".sh" {
		return err
	}
	return os.Chmod(f.path(name), 0o700)
}

// delete removes a file, and the folders that this leaves empty.
func (f *folder) delete(name string) error {
	if err := os.Remove(f.path(name)); err != nil {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if os.Remove(f.path(dir)) != nil {
			break
		}
	}
	return nil
}

func hash(texts ...[]byte) string {
	sum := sha256.Sum256(bytes.Join(texts, []byte{0}))
	return fmt.Sprintf("%x", sum[:8])
}
