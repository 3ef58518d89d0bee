package simulator

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/seeded"
)

// newFiles are added to Go's library and to the checkout. They compile only together with the edits, so they lie where the go command
// does not look.
//
//go:embed all:_overlay
var newFiles embed.FS

// overlay has the texts that replace files, by their absolute paths.
type overlay map[string]string

func (o overlay) read(path string) (string, error) {
	if text, ok := o[path]; ok {
		return text, nil
	}
	text, err := os.ReadFile(path)
	return string(text), err
}

func (o overlay) edit(root string, edits ...edit) error {
	for _, e := range edits {
		path := filepath.Join(root, e.file)
		text, err := o.read(path)
		if err != nil {
			return err
		}
		o[path], err = e.apply(text)
		if err != nil {
			return err
		}
	}
	return nil
}

// add adds the new files of a directory in _overlay.
func (o overlay) add(root, dir string) error {
	dir = "_overlay/" + dir
	return fs.WalkDir(newFiles, dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := newFiles.ReadFile(name)
		o[filepath.Join(root, strings.TrimPrefix(name, dir))] = string(text)
		return err
	})
}

// changeLibrary changes Go's library, whose source is in src.
func (o overlay) changeLibrary(src string) error {
	return errors.Join(o.edit(src, slices.Concat(libraryEdits...)...), o.add(src, "go"))
}

// seedBugs compiles the seeded bugs in. They are off until WATERSHED_MUTANT names one.
func (o overlay) seedBugs(checkout string) error {
	tree := os.DirFS(checkout)
	set, err := seeded.Load(tree)
	if err != nil {
		return err
	}
	for _, patch := range set.Patches {
		o[filepath.Join(checkout, patch.File)], err = patch.Apply(tree)
		if err != nil {
			return err
		}
	}
	return nil
}

// copyCommand makes an importable copy of package main, which takes its standard input from the caller.
func (o overlay) copyCommand(checkout string) error {
	dir := filepath.Join(checkout, "cmd", "watershed")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		name := entry.Name()
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := o.read(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		clause := packageClause.FindStringIndex(text)
		if clause == nil {
			return fmt.Errorf("%s has no package clause", filepath.Join(dir, name))
		}
		o[filepath.Join(dir, "cli", name)] = text[:clause[0]] + "package cli" + text[clause[1]:]
	}
	return o.edit(dir, replace("cli/root.go", "root.SetArgs(args)", "root.SetArgs(args); root.SetIn(ctx.Value(stdinKey{}).(io.Reader))"))
}

// write writes the texts to a directory, and returns the file for `go build -overlay`.
func (o overlay) write(dir string) (string, error) {
	replacements := map[string]string{}
	for path, text := range o {
		copied := filepath.Join(dir, path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(copied), 0o755), os.WriteFile(copied, []byte(text), 0o644)); err != nil {
			return "", err
		}
		replacements[path] = copied
	}
	list, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return "", err
	}
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, list, 0o644)
}
