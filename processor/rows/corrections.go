package rows

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// Change says how a row differs from what an outlet has got before.
type Change uint8

// The changes.
const (
	// Added says that the outlet lacks the row, or that nobody has compared them.
	Added Change = iota
	// Corrected says that it has the row with other values, or has a row that is gone.
	Corrected
	// Completed says that it has these values in a row that was not complete.
	Completed
	// Unchanged says that it has these values, or lacks a row that is gone.
	Unchanged
	// Restated says that the row changes for another reason than a record: a repair, or the end of a ttl.
	Restated
)

// Corrections returns Changes that call each with what somebody needs who has the earlier rows: those that are new or differ, and as
// Hidden ones those that are gone. Between two calls of Settle all rows must be of one window, and both kinds come in the order of keys.
func Corrections(each func(*Row) error) Changes {
	c := &corrections{each: each}
	return Changes{Withdraw: c.withdraw, Add: c.add, Settle: c.settle}
}

type corrections struct {
	each   func(*Row) error
	old    []Row // withdrawn
	next   int   // the first of them that no added row has passed
	keys   []byte
	values []crdt.Value
	a, b   []byte
}

func (c *corrections) withdraw(row *Row) error {
	old := *row
	old.Key = keepIn(&c.keys, row.Key)
	old.KeyValues = keepIn(&c.values, row.KeyValues)
	old.Values = keepIn(&c.values, row.Values)
	c.old = append(c.old, old)
	return nil
}

// keepIn appends a list to a buffer, and returns the copy.
func keepIn[T any](buffer *[]T, list []T) []T {
	*buffer = append(*buffer, list...)
	return slices.Clip((*buffer)[len(*buffer)-len(list):])
}

func (c *corrections) add(row *Row) error {
	for c.next < len(c.old) && bytes.Compare(c.old[c.next].Key, row.Key) < 0 {
		if err := c.retractNext(); err != nil {
			return err
		}
	}
	row.Change = Added
	if c.next < len(c.old) && bytes.Equal(c.old[c.next].Key, row.Key) {
		row.Change = Corrected
		old := &c.old[c.next]
		c.next++
		c.a = crdt.AppendValues(c.a[:0], old.Values...)
		c.b = crdt.AppendValues(c.b[:0], row.Values...)
		if !old.Hidden && bytes.Equal(c.a, c.b) {
			return nil
		}
	}
	return c.each(row)
}

func (c *corrections) retractNext() error {
	gone := &c.old[c.next]
	c.next++
	gone.Hidden, gone.Change = true, Corrected
	clear(gone.Values)
	return c.each(gone)
}

func (c *corrections) settle() error {
	for c.next < len(c.old) {
		if err := c.retractNext(); err != nil {
			return err
		}
	}
	c.old, c.next, c.keys, c.values = c.old[:0], 0, c.keys[:0], c.values[:0]
	return nil
}
