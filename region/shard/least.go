package shard

import (
	"bytes"
	"cmp"
	"slices"
)

// sortedBytes bounds what a leastOf holds.
const sortedBytes = 16 << 20

// leastOf sorts what can be produced again, in bounded memory and without a disk. Each pass is offered all items, and keeps the least
// ones that earlier passes have left. Of items with one key it keeps one.
type leastOf[T any] struct {
	key   func(T) []byte
	size  func(T) int
	clone func(T) T
	room  int // in bytes; 0 for sortedBytes

	after []byte // nil, or the last key of the pass before
	upTo  []byte // nil, or the greatest key that this pass has room for
	items []T
	bytes int
}

// each calls take with the items in order. pass offers them to add.
func (l *leastOf[T]) each(pass func() error, take func(T) error) error {
	for {
		if err := pass(); err != nil {
			return err
		}
		l.sort()
		for _, item := range l.items {
			if err := take(item); err != nil {
				return err
			}
		}
		if !l.overflows() {
			return nil
		}
		l.after, l.upTo, l.items, l.bytes = l.upTo, nil, nil, 0
	}
}

// overflows reports whether another pass has to follow the present one.
func (l *leastOf[T]) overflows() bool { return l.upTo != nil }

// add offers an item, and reports whether the pass may still take a greater one.
func (l *leastOf[T]) add(item T) (more bool) {
	switch key := l.key(item); {
	case l.upTo != nil && bytes.Compare(key, l.upTo) > 0:
		return false
	case l.after != nil && bytes.Compare(key, l.after) <= 0:
		return true
	}
	l.items = append(l.items, l.clone(item))
	l.bytes += l.size(item)
	if l.bytes > cmp.Or(l.room, sortedBytes) {
		l.shrink()
	}
	return true
}

// shrink leaves the greater items to a later pass, until the others take three quarters of the room. The least one always stays.
func (l *leastOf[T]) shrink() {
	l.sort()
	l.bytes = 0
	for i, item := range l.items {
		if i > 0 && l.bytes+l.size(item) > cmp.Or(l.room, sortedBytes)*3/4 {
			l.items = slices.Delete(l.items, i, len(l.items))
			l.upTo = l.key(l.items[i-1])
			return
		}
		l.bytes += l.size(item)
	}
}

func (l *leastOf[T]) sort() {
	slices.SortFunc(l.items, func(a, b T) int { return bytes.Compare(l.key(a), l.key(b)) })
	l.items = slices.CompactFunc(l.items, func(a, b T) bool { return bytes.Equal(l.key(a), l.key(b)) })
}
