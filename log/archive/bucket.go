package archive

import (
	"context"
	"path"
	"strings"
	"sync/atomic"

	"github.com/watershed-db/watershed/internal/objects"
)

// bucket is a store in an object store.
type bucket struct {
	s3          *objects.S3
	conditional atomic.Bool // the store is known to refuse a name that is taken
}

func (b *bucket) read(ctx context.Context, key string) ([]byte, error) {
	content, _, err := b.s3.Get(ctx, key, maxFileBytes)
	return content, err
}

func (b *bucket) readEnd(ctx context.Context, key string, n int) ([]byte, error) {
	return b.s3.GetEnd(ctx, key, n)
}

func (b *bucket) create(ctx context.Context, key string, content []byte) error {
	if !b.conditional.Load() {
		// The probe lies where the writer may write. Readers of Parquet skip names that begin with an underscore.
		if err := objects.CheckConditions(ctx, b.s3, path.Join(path.Dir(key), "_probe-")); err != nil {
			return err
		}
		b.conditional.Store(true)
	}
	_, err := b.s3.Create(ctx, key, content)
	return err
}

// index asks the store anew for each page.
func (b *bucket) index(_ context.Context, prefix string) (index, error) {
	return func(ctx context.Context, from int64, limit int) (page []int64, err error) {
		after := prefix + strings.TrimSuffix(fileName(from), nameSuffix)
		err = b.s3.ListAfter(ctx, prefix, after, int32(limit), func(o objects.Info) bool {
			if first, ok := parseName(strings.TrimPrefix(o.Key, prefix)); ok && first >= from {
				page = append(page, first)
			}
			return len(page) < limit
		})
		return page, err
	}, nil
}

func (b *bucket) close() { b.s3.Close() }
