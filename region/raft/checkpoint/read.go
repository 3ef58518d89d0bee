package checkpoint

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/internal/objects"
)

// newest returns the highest number under prefix, or 0 if there is none.
func newest(ctx context.Context, store objects.Store, prefix string) (number uint64, err error) {
	err = store.List(ctx, prefix, func(i objects.Info) bool {
		if n, ok := numberOf(i.Key, prefix); ok {
			number = max(number, n)
		}
		return true
	})
	return number, err
}

// readManifest returns a manifest and its checksum.
func readManifest(ctx context.Context, store objects.Store, key string) (*Manifest, string, error) {
	return read(ctx, store, key, maxManifest, decodeManifest)
}

// readCut returns a cut and its checksum.
func readCut(ctx context.Context, store objects.Store, key string) (*Cut, string, error) {
	return read(ctx, store, key, maxSmall, decodeCut)
}

// read returns an object of at most so many bytes, decoded, and its checksum.
func read[T any](ctx context.Context, store objects.Store, key string, most int, decode func([]byte) (*T, error)) (*T, string, error) {
	body, _, err := store.Get(ctx, key, most)
	if err != nil {
		return nil, "", err
	}
	v, err := decode(body)
	if err != nil {
		return nil, "", fmt.Errorf("%s %w", key, err)
	}
	return v, sumOf(body), nil
}

// List returns a region's checkpoints, oldest first, and then its savepoints by name. Objects that can't be read are left out
// and reported in problems.
func List(ctx context.Context, store objects.Store, region string) (cuts []*Cut, problems []error, err error) {
	p := keyLayout(region)
	for _, prefix := range [...]string{p.checkpoints(), p.savepoints()} {
		var keys []string
		if err := store.List(ctx, prefix, func(i objects.Info) bool { keys = append(keys, i.Key); return true }); err != nil {
			return nil, nil, err
		}
		for _, key := range keys {
			c, _, err := readCut(ctx, store, key)
			switch {
			case errors.Is(err, ErrDamaged), errors.Is(err, ErrVersion):
				problems = append(problems, err)
			case errors.Is(err, objects.ErrNotFound): // removed in the meantime
			case err != nil:
				return nil, nil, err
			default:
				cuts = append(cuts, c)
			}
		}
	}
	return cuts, problems, nil
}
