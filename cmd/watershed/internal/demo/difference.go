package demo

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/jepsen/versions"
)

// rowSet holds rows as `watershed query` prints them. The demo applies its job once, so their IDs name no generation.
type rowSet map[versions.ID]string

// add adds a row that the set must not have yet.
func (s rowSet) add(line []byte) error {
	v, err := versions.Parse(line, "", 0)
	if err != nil {
		return err
	}
	if _, twice := s[v.ID]; twice {
		return fmt.Errorf("%s came twice", line)
	}
	s[v.ID] = v.Text
	return nil
}

func sortedIDs(rows rowSet) []versions.ID {
	return slices.SortedFunc(maps.Keys(rows), versions.ID.Compare)
}

// windows counts the windows of rows.
func windows(rows rowSet) int {
	ends := map[int64]struct{}{}
	for id := range rows {
		ends[id.End] = struct{}{}
	}
	return len(ends)
}

// difference describes how two sets of rows differ.
type difference struct {
	missing, extra, other int
	first                 []string // a few of them, as text
}

func (d difference) none() bool { return d.missing+d.extra+d.other == 0 }

// String describes the difference briefly.
func (d difference) String() string {
	if d.none() {
		return "none differ"
	}
	return fmt.Sprintf("%d missing, %d too many, %d different: %s", d.missing, d.extra, d.other, strings.Join(d.first, "; "))
}

// maxShown bounds how many differing rows are shown.
const maxShown = 3

func compare(want, got rowSet) difference {
	var d difference
	show := func(format string, args ...any) {
		if len(d.first) < maxShown {
			d.first = append(d.first, fmt.Sprintf(format, args...))
		}
	}
	for _, id := range sortedIDs(want) {
		switch g, ok := got[id]; {
		case !ok:
			d.missing++
			show("missing %s", want[id])
		case g != want[id]:
			d.other++
			show("%s, want %s", g, want[id])
		}
	}
	for _, id := range sortedIDs(got) {
		if _, ok := want[id]; !ok {
			d.extra++
			show("too many %s", got[id])
		}
	}
	return d
}
