package tables

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Flaw is one way in which a promise was broken, with a record for each case.
type Flaw struct {
	Promise verdict.Promise
	What    string
	Records []string
}

// Summary returns what is wrong, and how often.
func (f Flaw) Summary() string { return fmt.Sprintf("%s (cases: %d)", f.What, len(f.Records)) }

// Flaws are what a checker has found.
type Flaws []Flaw

// Add adds a case.
func (fs *Flaws) Add(p verdict.Promise, what, record string) {
	i := slices.IndexFunc(*fs, func(f Flaw) bool { return f.Promise == p && f.What == what })
	if i < 0 {
		i, *fs = len(*fs), append(*fs, Flaw{Promise: p, What: what})
	}
	(*fs)[i].Records = append((*fs)[i].Records, record)
}

// Promises returns the names of the promises that were broken, one for each flaw.
func (fs Flaws) Promises() []string {
	return lists.Map(fs, func(f Flaw) string { return f.Promise.Name })
}

// Report records each flaw as a violation.
func (fs Flaws) Report(b *verdict.Book) {
	for _, f := range fs {
		b.Violated(f.Promise, f.Summary(), f.Records...)
	}
}
