package seeded

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Switches is the package of mutant.On.
const Switches = "github.com/watershed-db/watershed/internal/mutant"

// Patch is the changes to one file.
type Patch struct {
	Folder  string // of its overlay
	File    string
	imports []string
	hunks   []*hunk
}

// hunk is one change. Each line begins with - if it goes, + if it comes, and a space if it only marks the place.
type hunk struct {
	place string
	lines []string
}

// Apply returns the file with the switches of its seeded bugs.
func (p *Patch) Apply(tree fs.FS) (string, error) {
	source, err := fs.ReadFile(tree, p.File)
	if err != nil {
		return "", err
	}
	lines := strings.Split(string(source), "\n")
	changed := slices.Clone(lines) // keeps the indexes, so that every hunk is found in the file as it is
	for _, h := range p.hunks {
		if err := h.apply(lines, changed); err != nil {
			return "", fmt.Errorf("%s: %s %w; write the change as the code is now", h.place, p.File, err)
		}
	}
	clause := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "package ") })
	for _, path := range append([]string{Switches}, p.imports...) {
		if quoted := strconv.Quote(path); !slices.Contains(lines, "\t"+quoted) && !slices.Contains(lines, "import "+quoted) {
			changed[clause] += "; import " + quoted
		}
	}
	return strings.Join(changed, "\n"), nil
}

func (h *hunk) apply(lines, changed []string) error {
	at, err := h.find(lines)
	if err != nil {
		return err
	}
	if name := h.dropped(); name != "" {
		return fmt.Errorf("would lose %s, also while the bug is off", name)
	}
	last := len(lines) - 1 // a hunk without a place is added at the end
	if len(at) > 0 {
		last = at[0] - 1
	}
	for _, line := range h.lines {
		if line[0] == '+' {
			changed[last] += "\n" + line[1:]
			continue
		}
		last = at[0]
		at = at[1:]
		if line[0] == '-' {
			changed[last] = strings.TrimPrefix(changed[last], lines[last])
		}
	}
	return nil
}

var selector = regexp.MustCompile(`\.\w+`)

// dropped returns a field or function that the hunk removes and does not add again, or "". That happens when the code has changed, and
// only the removed lines have followed it.
func (h *hunk) dropped() string {
	names := map[byte][]string{}
	for _, line := range h.lines {
		names[line[0]] = append(names[line[0]], selector.FindAllString(codeOf(line[1:]), -1)...)
	}
	for _, name := range names['-'] {
		if !slices.Contains(names['+'], name) {
			return name
		}
	}
	return ""
}

// find returns the index of each line that the hunk keeps or removes.
func (h *hunk) find(lines []string) (at []int, err error) {
	var want, code []string
	var indexes []int
	for _, line := range h.lines {
		if line[0] != '+' {
			want = append(want, codeOf(line[1:]))
		}
	}
	if want == nil {
		return nil, nil
	}
	for i, line := range lines {
		if c := codeOf(line); c != "" {
			code = append(code, c)
			indexes = append(indexes, i)
		}
	}
	found := 0
	for i := 0; i+len(want) <= len(code); i++ {
		if slices.Equal(code[i:i+len(want)], want) {
			at = indexes[i : i+len(want)]
			found++
		}
	}
	if found != 1 {
		return nil, fmt.Errorf("has these lines %d times, and not once", found)
	}
	return at, nil
}

// codeOf returns a line without its comment and its layout, which may change freely.
func codeOf(line string) string {
	code, _, _ := strings.Cut(" "+strings.Join(strings.Fields(line), " "), " //")
	return strings.TrimSpace(code)
}
