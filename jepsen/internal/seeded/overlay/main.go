// Command overlay serves jepsen/mutants.sh. It runs in the root of the tree.
//
//	overlay DIR [SEED]
//
// It writes the files with seeded bugs to DIR, with the lists that `go build -overlay` takes: DIR/overlay.json has all files, and
// DIR/seeded/FOLDER/overlay.json those of one folder. It prints each bug's number, name, package, test and folder.
// With a seed it prints only those of the changed files on standard input, in a random order.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/seeded"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 1 || len(args) > 2 || !filepath.IsAbs(args[0]) {
		return errors.New("overlay takes the absolute path of a folder, and may take a seed")
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	set, err := seeded.Load(os.DirFS(root))
	if err != nil {
		return err
	}
	bugs := set.Bugs
	if len(args) == 2 {
		changed, err := io.ReadAll(os.Stdin)
		if err != nil {
			return err
		}
		bugs = set.Draw(strings.Split(string(changed), "\n"), args[1])
	}
	for _, b := range bugs {
		fmt.Println(b.Number, b.Name, "./"+b.Package, b.Test, b.Folder)
	}
	return write(set, root, args[0])
}

func write(set *seeded.Set, root, dir string) error {
	replace := map[string]map[string]string{".": {}} // by folder
	for _, b := range set.Bugs {
		replace[b.Folder] = map[string]string{} // stays empty if only tests have switches
	}
	for _, p := range set.Patches {
		text, err := p.Apply(os.DirFS(root))
		if err != nil {
			return err
		}
		changed := filepath.Join(dir, "seeded", p.File)
		if err := writeFile(changed, []byte(text)); err != nil {
			return err
		}
		if replace[p.Folder] == nil {
			replace[p.Folder] = map[string]string{}
		}
		original := filepath.Join(root, p.File)
		replace["."][original], replace[p.Folder][original] = changed, changed
	}
	for folder, files := range replace {
		list, err := json.Marshal(map[string]any{"Replace": files})
		if err != nil {
			return err
		}
		name := filepath.Join(dir, "seeded", folder, "overlay.json")
		if folder == "." {
			name = filepath.Join(dir, "overlay.json")
		}
		if err := writeFile(name, list); err != nil {
			return err
		}
	}
	return nil
}

func writeFile(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, data, 0o644)
}
