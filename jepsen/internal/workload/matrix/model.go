package matrix

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/memdb"
)

// transfer is a record's value.
type transfer struct {
	ID     int64         `json:"id"` // a retry has that of its original, and a record that ends a log has 0
	Lane   int           `json:"lane"`
	Branch int64         `json:"branch"`
	Payer  int64         `json:"payer"`
	Payee  int64         `json:"payee"`
	Amount int64         `json:"amount"`
	Millis int64         `json:"ms"`   // its event time
	Sent   time.Duration `json:"sent"` // on the journal's clock

	known time.Duration // from when on, on that clock, no later record may count without it
}

// logs are the transfers of each lane, in order.
type logs [][]transfer

// history is all that jobs have read.
type history struct {
	logs
	states []memdb.State // of the captured database, after each of its transactions
}

// cut has the numbers of records that a row was made of: one for each lane, or that of its payer, or that of the transactions.
type cut []int64

// row is a row of a job.
type row struct {
	k, t, v, version int64
	cut              cut
}

func (r row) String() string {
	if len(r.cut) == 0 {
		return fmt.Sprintf("k=%d t=%d v=%d", r.k, r.t, r.v)
	}
	return fmt.Sprintf("k=%d v=%d at %v", r.k, r.v, r.cut)
}

// parseColumns reads some columns of a record of a sink, or of a row of a query.
func parseColumns(text string, columns map[string]*int64) error {
	var members, key map[string]json.RawMessage
	if err := json.Unmarshal([]byte(text), &members); err != nil {
		return fmt.Errorf("row %s: %w", text, err)
	}
	if json.Unmarshal(members["key"], &key) == nil {
		maps.Copy(members, key)
	}
	for name, to := range columns {
		if err := json.Unmarshal(members[name], to); err != nil { // a sum of nothing is null, and stays 0
			return fmt.Errorf("column %s of row %s: %w", name, text, err)
		}
	}
	return nil
}

func (f file) parseRow(text string) (row, error) {
	r := row{cut: make(cut, f.counts())}
	columns := map[string]*int64{"k": &r.k, "v": &r.v, "version": &r.version}
	if f.family == final {
		columns["t"] = &r.t
	}
	for i := range r.cut {
		columns[fmt.Sprint("n", i)] = &r.cut[i]
	}
	err := parseColumns(text, columns)
	return r, err
}

func (f file) parse(texts []string) (rows []row, _ error) {
	for _, text := range texts {
		r, err := f.parseRow(text)
		if err != nil {
			return nil, err
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// covers reports whether a cut has all records of another one.
func (c cut) covers(other cut) bool {
	for lane, n := range other {
		if c[lane] < n {
			return false
		}
	}
	return true
}

// whole returns the cut of all records.
func (l logs) whole() (c cut) {
	for _, lane := range l {
		c = append(c, int64(len(lane)))
	}
	return c
}

// newest returns when the last record of a cut was sent.
func (l logs) newest(c cut) (sent time.Duration) {
	for lane, n := range c {
		if n > 0 {
			sent = max(sent, l[lane][n-1].Sent)
		}
	}
	return sent
}

// end returns the last cut of a consistent view, or of one of captured tables.
func (h history) end(of kind) cut {
	if of.family == captured {
		return cut{int64(len(h.states) - 1)}
	}
	return h.whole()
}

// last returns the rows that an updating job ends with.
func (h history) last(of kind) []row {
	if of.family != byPayer {
		return h.rowsAt(of, h.end(of))
	}
	newest := map[int64]row{}
	for _, r := range h.sums() {
		newest[r.k] = r
	}
	return slices.Collect(maps.Values(newest))
}

// sums returns each payer's sum after each of its transfers, which are all in one lane.
func (l logs) sums() (rows []row) {
	spent, counts := map[int64]int64{}, map[int64]int64{}
	for _, t := range slices.Concat(l...) {
		spent[t.Payer] += t.Amount
		counts[t.Payer]++
		rows = append(rows, row{k: t.Payer, v: spent[t.Payer], cut: cut{counts[t.Payer]}})
	}
	return rows
}

// rowsAt evaluates an updating job at a cut. It has no rows at one that is beyond the history.
func (h history) rowsAt(of kind, at cut) (rows []row) {
	var values map[int64]int64
	switch {
	case slices.Min(at) < 0:
	case of.family == byPayer:
		return lists.Filter(h.sums(), func(r row) bool { return r.cut[0] == at[0] })
	case of.family == captured && at[0] < int64(len(h.states)):
		values = sumsOfBranches(h.states[at[0]])
	case of.family == consistent && h.whole().covers(at):
		values = of.evaluate(h.booksAt(at))
	}
	for _, k := range slices.Sorted(maps.Keys(values)) {
		rows = append(rows, row{k: k, v: values[k], cut: at})
	}
	return rows
}

func (l logs) booksAt(at cut) books {
	b := books{balances: map[int64]int64{}, spent: map[int64]int64{}, payees: map[int64]int64{}}
	for lane, n := range at {
		for _, t := range l[lane][:n] {
			b.balances[t.Payee] += t.Amount
			b.balances[t.Payer] -= t.Amount
			b.spent[t.Payer] += t.Amount
			b.payees[t.Payer] = t.Payee
		}
	}
	return b
}

// checkRow returns an error unless a row is true at its cut.
func (h history) checkRow(of kind, r row) error {
	if want := h.rowsAt(of, r.cut); !slices.ContainsFunc(want, func(w row) bool { return w.k == r.k && w.v == r.v }) {
		return fmt.Errorf("%v is not among the rows at its cut, %v", r, want)
	}
	return nil
}

// checkOrder returns an error if a cut has a record, but lacks one that was known before that was sent.
// It compares each lane with those of its group.
func (l logs) checkOrder(c cut, groupSize int) error {
	for lane, n := range c {
		if n == 0 {
			continue
		}
		first := lane - lane%groupSize
		for other := first; other < first+groupSize; other++ {
			if other == lane || c[other] == int64(len(l[other])) {
				continue
			}
			if has, lacks := l[lane][n-1], l[other][c[other]]; lacks.known < has.Sent {
				return fmt.Errorf("the cut %v has a record of lane %d that was sent at %.3f s, but lacks one of lane %d that was sent at %.3f s",
					c, lane, has.Sent.Seconds(), other, lacks.Sent.Seconds())
			}
		}
	}
	return nil
}
