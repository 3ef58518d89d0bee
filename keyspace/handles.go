package keyspace

import (
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// No field or method that an exported type leads to names a type of Pebble. If one did, every importer would compile
// Pebble's generic code again, which takes about two seconds for each of over thirty packages. So fields hold these
// interfaces, and functions turn them back.
type (
	database interface {
		io.Closer
		Flush() error
	}
	snapshot interface {
		io.Closer
		Get(key []byte) ([]byte, io.Closer, error)
	}
	iterator interface {
		io.Closer
		First() bool
		Next() bool
		SeekGE(key []byte) bool
		SetBounds(lower, upper []byte)
		Valid() bool
		Key() []byte
		ValueAndErr() ([]byte, error)
		Error() error
	}
)

func dbOf(e *engine) *pebble.DB { return e.db.(*pebble.DB) }

func snapshotOf(s snapshot) *pebble.Snapshot { return s.(*pebble.Snapshot) }

func fileOptionsOf(e *engine) sstable.WriterOptions { return e.fileOptions.(sstable.WriterOptions) }

// newIterator returns an iterator over the keys from lower to just before upper.
func newIterator(s snapshot, lower, upper []byte) (iterator, error) {
	it, err := snapshotOf(s).NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return nil, err
	}
	return it, nil
}

// bytesReadBy returns the size of the blocks that an iterator has read from files, and of those from the cache.
func bytesReadBy(it iterator) (missed, cached int64) {
	stats := it.(*pebble.Iterator).Stats().InternalStats
	return int64(stats.BlockBytes - stats.BlockBytesInCache), int64(stats.BlockBytesInCache)
}

// Cache keeps the blocks that the stores of a process have read.
type Cache struct{ blocks interface{ Unref() } }

// NewCache returns a cache of at most the given size, which the caller must release.
func NewCache(bytes int64) *Cache { return &Cache{blocks: pebble.NewCache(bytes)} }

// Size returns the bytes that the cache holds.
func (c *Cache) Size() int64 { return blocksOf(c).Metrics().Size }

// Release frees the cache once the stores that use it are closed.
func (c *Cache) Release() { c.blocks.Unref() }

func blocksOf(c *Cache) *pebble.Cache {
	if c == nil {
		return nil
	}
	return c.blocks.(*pebble.Cache)
}
