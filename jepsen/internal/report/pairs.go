package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
)

// pair is an operation that was played during a fault.
type pair struct{ operation, fault string }

// pairsOf returns the operations that overlap a fault whose effect was seen. An operation counts even if the fault has made it fail.
func pairsOf(faults []journal.Fault) (pairs []pair) {
	for _, operation := range faults {
		for _, f := range faults {
			if operation.Operation && !f.Operation && f.Seen && f.Begin <= operation.End && operation.Begin <= f.End {
				pairs = append(pairs, pair{operation.Name, f.Name})
			}
		}
	}
	return pairs
}

// pairTable has a column for each operation, and a row for each fault.
type pairTable struct {
	Operations []string
	Rows       []pairRow
}

type pairRow struct {
	Fault  string
	Counts []int
}

func newPairTable(counts map[pair]int) (t pairTable) {
	operations, faults := map[string]bool{}, map[string]bool{}
	for p := range counts {
		operations[p.operation], faults[p.fault] = true, true
	}
	t.Operations = lists.SortedKeys(operations)
	for _, fault := range lists.SortedKeys(faults) {
		t.Rows = append(t.Rows, pairRow{fault, lists.Map(t.Operations, func(operation string) int { return counts[pair{operation, fault}] })})
	}
	return t
}

// leastPairs is how many rows a table needs before the text shows it. The page always has it.
const leastPairs = 10

func (t pairTable) writeText(w io.Writer) {
	if len(t.Rows) < leastPairs {
		return
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "\nOperations during faults\t%s\t\n", strings.Join(t.Operations, "\t"))
	for _, row := range t.Rows {
		fmt.Fprintf(table, "%s\t\n", strings.Join(slices.Insert(lists.Map(row.Counts, number), 0, row.Fault), "\t"))
	}
	_ = table.Flush() // like the rest of the text, it has nowhere to report an error
}
