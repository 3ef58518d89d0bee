// Package archive keeps a region's topics as Parquet files, in a folder or an object store. A Writer continues the files from a
// cluster. A Log is that cluster again, and reads the files wherever the cluster begins above a position.
package archive

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/log"
)

// Archive is the place of one region's files. It is safe for concurrent use.
type Archive struct {
	// Memory, if set, is charged for the files that are being read. Set it before the first read.
	Memory budget.Memory

	store  store
	place  string // for people; it holds no secret
	region crdt.RegionID
}

// store holds files by slash-separated keys. Its errors are those of package objects.
type store interface {
	// read returns a file of at most maxFileBytes.
	read(ctx context.Context, key string) ([]byte, error)
	// readEnd returns the last n bytes of a file, or all of a shorter one.
	readEnd(ctx context.Context, key string, n int) ([]byte, error)
	// create writes a file whole and durably, unless it exists.
	create(ctx context.Context, key string, content []byte) error
	// index returns the index of the files below a prefix that ends with a slash.
	index(ctx context.Context, prefix string) (index, error)
	close()
}

// Open returns a region's archive in a folder, given by its absolute path, or at s3://BUCKET/PREFIX. It asks no server.
func Open(ctx context.Context, url string, region crdt.RegionID) (*Archive, error) {
	if filepath.IsAbs(url) {
		url = filepath.Clean(url)
		return &Archive{store: folder(url), place: url, region: region}, nil
	}
	at, err := objects.ParseLocation(url)
	if err != nil {
		return nil, fmt.Errorf("archive: %w", err)
	}
	s3, err := objects.Open(ctx, objects.Options{Location: at})
	if err != nil {
		return nil, fmt.Errorf("archive %s: %w", at, err)
	}
	return &Archive{store: &bucket{s3: s3}, place: at.String(), region: region}, nil
}

// Close closes idle connections.
func (a *Archive) Close() { a.store.close() }

// chain is the files of one partition, in one life of its topic. Each names the next by the offset at which it ends.
type chain struct {
	*Archive
	prefix string
}

func (a *Archive) chain(p log.Partition, id log.TopicID) chain {
	return chain{a, fmt.Sprintf("%s/%s/%s/%d/", a.region, p.Topic, id, p.Index)}
}

// Names of files sort as their offsets do.
const nameDigits, nameSuffix = 20, ".parquet"

// maxOffset bounds the offsets of files, so that sums of two can't overflow.
const maxOffset = 1<<62 - 1

func fileName(from int64) string { return fmt.Sprintf("%0*d%s", nameDigits, from, nameSuffix) }

// parseName returns the first offset of a file, and false for a name that no Writer gives.
func parseName(name string) (from int64, ok bool) {
	digits, ok := strings.CutSuffix(name, nameSuffix)
	n, err := strconv.ParseUint(digits, 10, 62)
	return int64(n), ok && err == nil && len(digits) == nameDigits
}

func (c chain) key(from int64) string { return c.prefix + fileName(from) }

// path returns where people find a file.
func (c chain) path(from int64) string { return c.place + "/" + c.key(from) }

// summary reads the footer of the file that begins at an offset.
func (c chain) summary(ctx context.Context, from int64) (summary, error) {
	end, err := c.store.readEnd(ctx, c.key(from), maxFooterBytes)
	if err != nil {
		return summary{}, c.explain(from, err)
	}
	s, err := parseFooter(end)
	if err == nil {
		err = c.owns(s, from)
	}
	return s, c.explain(from, err)
}

// load reads the file that begins at an offset into f.
func (c chain) load(ctx context.Context, from int64, f *file) error {
	content, err := c.store.read(ctx, c.key(from))
	if err == nil {
		f.held.Hold(f.size() + len(content))
		err = f.decode(content)
		f.held.Release()
		f.fitted = f.held.Insist(f.size())
	}
	if err == nil {
		err = c.owns(f.summary, from)
	}
	return c.explain(from, err)
}

// owns refuses a file that was written for another place.
func (c chain) owns(s summary, from int64) error {
	if s.Log != c.prefix || s.From != from {
		return fmt.Errorf("%w: the archive file was written under a different name, %.300q; archive files must not be renamed or moved: move the file back", errDamaged, s.Log+fileName(s.From))
	}
	return nil
}

// explain names the file in an error. One that is missing or damaged proves that records are gone; no other error does.
func (c chain) explain(from int64, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, objects.ErrNotFound):
		return fmt.Errorf("%w: %w %s is %w", log.ErrRecordsGone, log.ErrArchiveFile, c.path(from), errMissing)
	case errors.Is(err, errDamaged):
		return fmt.Errorf("%w: %w %s is %w", log.ErrRecordsGone, log.ErrArchiveFile, c.path(from), err)
	case errors.Is(err, objects.ErrTooBig):
		return c.explain(from, fmt.Errorf("%w: the archive file exceeds the limit of %d bytes; the file's records can't be read until you restore it, for example from the bucket's old versions", errDamaged, maxFileBytes))
	}
	return fmt.Errorf("%w %s: %w", log.ErrArchiveFile, c.path(from), err)
}

var errMissing = errors.New("missing")
