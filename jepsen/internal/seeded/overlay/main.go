// Command overlay serves jepsen/mutants.sh. It writes the files with seeded bugs to a folder, with the overlay.json that
// `go build -overlay` takes, and prints each bug's number, name, package and test. It runs in the root of the tree.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/jepsen/internal/seeded"
)

func main() {
	if len(os.Args) != 2 || !filepath.IsAbs(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "overlay takes the absolute path of a folder")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func write(folder string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	tree := os.DirFS(root)
	set, err := seeded.Load(tree)
	if err != nil {
		return err
	}
	replace := map[string]string{}
	for _, p := range set.Patches {
		text, err := p.Apply(tree)
		if err != nil {
			return err
		}
		changed := filepath.Join(folder, "seeded", p.File)
		if err := os.MkdirAll(filepath.Dir(changed), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(changed, []byte(text), 0o644); err != nil {
			return err
		}
		replace[filepath.Join(root, p.File)] = changed
	}
	for _, b := range set.Bugs {
		fmt.Println(b.Number, b.Name, "./"+b.Package, b.Test)
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, "overlay.json"), list, 0o644)
}
