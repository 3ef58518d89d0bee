package setup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// Report says what changes. Files that change in the same way stand together, and of a new folder it names only the top.
func (p *Plan) Report() (lines []string) {
	name := func(c Change) string {
		if top, _, below := strings.Cut(c.Name, "/"); below && p.first {
			return top + "/"
		}
		return c.Name
	}
	for left := slices.Clone(p.Changes); len(left) > 0; {
		first := left[0]
		alike := func(c Change) bool { return c.Verb == first.Verb && slices.Equal(c.Lines, first.Lines) }
		for _, name := range slices.Compact(slices.Sorted(slices.Values(lists.Map(lists.Filter(left, alike), name)))) {
			lines = append(lines, fmt.Sprintf("%-8s %s", first.Verb, name))
		}
		for _, line := range first.Lines {
			lines = append(lines, "    "+line)
		}
		left = slices.DeleteFunc(left, alike)
	}
	if len(p.Restarts) > 0 {
		lines = append(lines, "This restarts, one at a time: "+strings.Join(p.Restarts, ", "))
	}
	for _, note := range p.Notes {
		lines = append(lines, "note: "+note)
	}
	return lines
}

// maxCompared bounds the table of difference. Of larger files no lines are shown.
const maxCompared = 1 << 22

// difference returns the lines that are not in a longest common subsequence of two texts, each after a - or a +.
func difference(from, to string) (lines []string) {
	a, b := strings.Split(from, "\n"), strings.Split(to, "\n")
	if len(a)*len(b) > maxCompared {
		return nil
	}
	common := make([][]int32, len(a)+1) // of a[i:] and b[j:]
	for i := range common {
		common[i] = make([]int32, len(b)+1)
	}
	for i := range slices.Backward(a) {
		for j := range slices.Backward(b) {
			common[i][j] = max(common[i+1][j], common[i][j+1])
			if a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		switch {
		case i < len(a) && j < len(b) && a[i] == b[j]:
			i++
			j++
		case j == len(b) || (i < len(a) && common[i+1][j] >= common[i][j+1]):
			lines = append(lines, "- "+a[i])
			i++
		default:
			lines = append(lines, "+ "+b[j])
			j++
		}
	}
	return lines
}
