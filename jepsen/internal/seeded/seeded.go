// Package seeded reads the overlays that hold seeded bugs, and applies them to copies of the code. jepsen/mutants.md describes them.
package seeded

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// FileName is the name of a package's overlay.
const FileName = "mutants.overlay"

// Bug is a seeded bug with the test that must catch it. Paths are from the root of the tree.
type Bug struct {
	Number, Name  string
	Package, Test string
	Folder        string // of the overlay that has its switch, which is the only one that the bug needs
}

// Set is what all overlays of a tree hold.
type Set struct {
	Bugs    []Bug
	Patches []*Patch
}

// Load reads all overlays of a tree, in the order of their paths.
func Load(tree fs.FS) (*Set, error) {
	s := new(Set)
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == ".git" || d.Name() == "node_modules"):
			return fs.SkipDir
		case d.Name() != FileName:
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		return s.read(name, string(text))
	})
	if err != nil {
		return s, err
	}
	return s, s.findSwitches()
}

var switchCall = regexp.MustCompile(`mutant\.On\("([^"]+)"\)`)

// findSwitches corrects the folder of each bug whose switch is in another overlay than its line `bug`.
func (s *Set) findSwitches() error {
	folders := map[string]string{}
	for _, p := range s.Patches {
		for _, h := range p.hunks {
			for _, call := range switchCall.FindAllStringSubmatch(strings.Join(h.lines, "\n"), -1) {
				if other, ok := folders[call[1]]; ok && other != p.Folder {
					return fmt.Errorf("%s: %s has a switch in %s too: give one of them another name", h.place, call[1], other)
				}
				folders[call[1]] = p.Folder
			}
		}
	}
	for i, b := range s.Bugs {
		s.Bugs[i].Folder = cmp.Or(folders[b.Name], b.Folder)
	}
	return nil
}

func (s *Set) read(name, text string) error {
	var patch *Patch
	var open *hunk
	for i, line := range strings.Split(text, "\n") {
		place := fmt.Sprintf("%s:%d", name, i+1)
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || line[0] == '#':
			open = nil
		case patch != nil && strings.ContainsAny(line[:1], " +-"):
			if open == nil {
				open = &hunk{place: place}
				patch.hunks = append(patch.hunks, open)
			}
			open.lines = append(open.lines, line)
		case words[0] == "bug" && (len(words) == 4 || len(words) == 5):
			words = append(words, path.Dir(name))
			s.Bugs = append(s.Bugs, Bug{Number: words[1], Name: words[2], Test: words[3], Package: words[4], Folder: path.Dir(name)})
		case words[0] == "file" && len(words) == 2:
			open = nil
			patch = &Patch{Folder: path.Dir(name), File: path.Join(path.Dir(name), words[1])}
			s.Patches = append(s.Patches, patch)
		case patch != nil && words[0] == "import" && len(words) == 2:
			patch.imports = append(patch.imports, words[1])
		default:
			return fmt.Errorf("%s: %q: want `bug NUMBER NAME TEST [PACKAGE]`, `file NAME`, `import PATH` or a line of a change", place, line)
		}
	}
	return nil
}
