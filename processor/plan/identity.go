package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
)

// IdentityMember is the member of a file that gives an Identity.
const IdentityMember = "identity"

// Identity says which of the last stage's rows are versions of one row, although their times differ. That happens after a deduplication,
// when a record arrives after its duplicate and takes its place. A sink that appends each row once gets only the first version.
//
// The names of such rows begin alike (record.AppendIdentity), and still differ. With one name, the withdrawal of the old version could
// remove the new one.
type Identity struct {
	// By has the positions of the columns that the versions agree in, as in KeptOrder.
	By []int
	// Within is the greatest distance between their times in ms, or 0 for any.
	Within int64
}

// Spans reports whether rows with the same columns, and with two times, are versions of one row.
func (id *Identity) Spans(a, b int64) bool { return id.Within == 0 || max(a, b)-min(a, b) <= id.Within }

// columnsAt returns the names of the columns at some positions among the values, followed by the key's members.
func (s *Stage) columnsAt(positions []int) []string {
	columns := slices.Concat(s.ValueColumns(), s.KeyColumns())
	return lists.Map(positions, func(i int) string { return columns[i].Name })
}

func (p *Plan) describeIdentity(d *description) {
	if last := p.Last(); last.Identity != nil {
		d.meaning(IdentityMember, "%q %d", last.columnsAt(last.Identity.By), last.Identity.Within)
	}
}
