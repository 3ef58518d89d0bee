package files

import (
	"bytes"
	"regexp"

	"github.com/watershed-db/watershed/processor/capture"
)

// totalsLabel matches a record whose first value is what spreadsheets write before their sums.
var totalsLabel = regexp.MustCompile(`(?i)^[\s",;|]*((grand )?totals?|total g[eé]n[eé]ral|totale|totaal|sum|summe|gesamt(summe|ergebnis)?|ergebnis)[ :"]*[,;|\t]`)

// totals passes on the records of a CSV file, except a last one that sums up the others. That would count everything twice.
// Its label may also be a key like any other, so the table must say what it is.
type totals struct {
	option   string // captured.Totals
	headless bool   // a program has written the file, so no such row is expected
	data     func(at place, record []byte) error

	held []byte // the last record so far, if it has the label
	at   place  // of that
}

func (t *totals) add(at place, record []byte) error {
	if held := t.held; held != nil {
		t.held = nil
		if err := t.data(t.at, held); err != nil {
			return err
		}
	}
	if (t.option == "skip" || (t.option == "" && !t.headless)) && totalsLabel.Match(record) {
		t.held, t.at = bytes.Clone(record), at
		return nil
	}
	return t.data(at, record)
}

// end is called after the last record.
func (t *totals) end() error {
	if t.held == nil || t.option == "skip" {
		return nil
	}
	return capture.Refuse("%s: the last row looks like the totals of the others. Remove it, or declare files.totals = 'skip', or 'keep' if it is data", t.at)
}
