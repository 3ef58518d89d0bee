package house

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan  = regexp.MustCompile("`[^`]*`")
	heading   = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	link      = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	// notInAnchor is what GitHub drops from a heading to make its anchor.
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
	// namedPage matches a page by its path from the root, also at the end of a relative path or of this repository's URL.
	namedPage = regexp.MustCompile(`(?:^|[^\w/.-]|\.\./|watershed/blob/main/)(docs/[\w/-]+\.md(?:#[\w-]+)?)`)
)

var repository = os.DirFS("../..")

// texts returns the content of every text file of the repository, by its path from the root.
func texts(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := fs.WalkDir(repository, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && name != "." && name != ".ci"
		if d.IsDir() && (hidden || d.Name() == "node_modules") {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() {
			return nil
		}
		content, err := fs.ReadFile(repository, name)
		if !slices.Contains(content, 0) {
			all[name] = string(content)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// links returns where a page's relative links lead, as paths from the root with their anchors.
func links(page, text string) (targets []string) {
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, m := range link.FindAllStringSubmatch(prose, -1) {
		switch to := m[1]; {
		case strings.Contains(to, "://"):
		case strings.HasPrefix(to, "#"):
			targets = append(targets, page+to)
		default:
			targets = append(targets, path.Join(path.Dir(page), to))
		}
	}
	return targets
}

// anchors returns those that GitHub gives a page's headings.
func anchors(text string) (all []string) {
	seen := map[string]int{}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		words := notInAnchor.ReplaceAllString(link.ReplaceAllString(m[1], ""), "")
		anchor := strings.ReplaceAll(strings.ToLower(words), " ", "-")
		if n := seen[anchor]; n > 0 {
			all = append(all, fmt.Sprintf("%s-%d", anchor, n))
		} else {
			all = append(all, anchor)
		}
		seen[anchor]++
	}
	return all
}

// resolve fails unless a target exists. headings has the anchors of each page.
func resolve(headings map[string][]string, target string) error {
	name, anchor, anchored := strings.Cut(target, "#")
	if _, err := fs.Stat(repository, path.Clean(name)); err != nil {
		return err
	}
	if anchored && !slices.Contains(headings[name], anchor) {
		return fmt.Errorf("%s has no heading #%s", name, anchor)
	}
	return nil
}

func TestEveryLinkResolves(t *testing.T) {
	files, checked := texts(t), 0
	headings := map[string][]string{}
	for name, text := range files {
		if path.Ext(name) == ".md" {
			headings[name] = anchors(text)
		}
	}
	for name, text := range files {
		var targets []string
		if path.Ext(name) == ".md" {
			targets = links(name, text)
		}
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "docs/") { // spares most lines the slower search
				continue
			}
			for _, m := range namedPage.FindAllStringSubmatch(line, -1) {
				targets = append(targets, m[1])
			}
		}
		for _, target := range targets {
			checked++
			if err := resolve(headings, target); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if checked < 200 {
		t.Errorf("found only %d links", checked)
	}
}

func TestEveryPageIsInTheIndex(t *testing.T) {
	const index = "docs/README.md"
	files := texts(t)
	listed := links(index, files[index])
	for name := range files {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" && name != index && !slices.Contains(listed, name) {
			t.Errorf("%s has no link to %s", index, name)
		}
	}
}
