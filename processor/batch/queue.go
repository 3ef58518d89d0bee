package batch

import (
	"unsafe"

	"github.com/watershed-db/watershed/internal/prefetch"
)

// ahead is how many records' time the processor gets to bring one piece of memory.
const ahead = 8

// Queue holds what the last records contribute to any of several batches. A record needs its place in the table, then its slot, then maybe
// a cell, and these lie anywhere in memory. So each is prefetched while other records are added.
type Queue struct {
	ring [4 * ahead]Contribution
	// How many contributions came, and for how many of them the slot was prefetched, the cell was, and they were added.
	came, guessed, reached, added uint
}

func (w *Queue) at(i uint) *Contribution { return &w.ring[i%uint(len(w.ring))] }

// Next returns the contribution to fill for a batch, before Push.
func (w *Queue) Next(to *Batch) *Contribution {
	c := w.at(w.came)
	c.batch = to
	return c
}

// Push takes the next contribution, and may add an earlier one. It returns by how many bytes a batch has grown.
func (w *Queue) Push() (grown int) {
	c := w.at(w.came)
	prefetch.Bytes(unsafe.Pointer(&c.batch.table[c.hash>>c.batch.shift]), 8)
	w.came++
	if w.came-w.guessed > ahead {
		w.guess()
	}
	if w.guessed-w.reached > ahead {
		w.reach()
	}
	if w.reached-w.added > ahead/2 {
		return w.add()
	}
	return 0
}

// Fold adds all contributions, and returns by how many bytes the batches have grown.
func (w *Queue) Fold() (grown int) {
	for w.guessed != w.came {
		w.guess()
	}
	for w.added != w.came {
		if w.reached != w.came {
			w.reach()
		}
		grown += w.add()
	}
	return grown
}

// guess finds the slot that the next contribution most likely belongs to.
func (w *Queue) guess() {
	c := w.at(w.guessed)
	w.guessed++
	b := c.batch
	at := int(c.hash >> b.shift)
	t := b.table[at]
	for t != 0 && uint32(t>>32) != c.hash {
		at = (at + 1) & (len(b.table) - 1)
		t = b.table[at]
	}
	c.guess = uint32(t)
	if t != 0 {
		prefetch.Bytes(unsafe.Pointer(&b.words[c.guess-1]), 8*(1+b.keyAt)+len(c.Slot.Key))
	}
}

// reach prefetches the next contribution's cell, if it has one.
func (w *Queue) reach() {
	c := w.at(w.reached)
	w.reached++
	if b := c.batch; len(b.cells) > 0 && c.guess != 0 && b.words[c.guess]>>cellShift != 0 {
		prefetch.Bytes(unsafe.Pointer(b.wide(int(c.guess)).Cell), 192)
	}
}

func (w *Queue) add() (grown int) {
	c := w.at(w.added)
	w.added++
	size := c.batch.bytes
	c.batch.Add(c)
	return c.batch.bytes - size
}
