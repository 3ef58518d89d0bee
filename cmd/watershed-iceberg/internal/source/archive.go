package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/objects"
)

// The first and the last version of the archive's files that this build reads. Only the first has timestamps in milliseconds.
const millisVersion, archiveVersion = 1, 2

// Archive is the files of an archive. It writes nothing there.
type Archive struct {
	Options
	// Topics are those whose files it takes; all, if there are none.
	Topics []string
}

// Keeps implements Source.
func (Archive) Keeps() bool { return true }

// Claim implements Source. An archive can fill any number of tables.
func (Archive) Claim(context.Context, Cursor, string, string) error { return nil }

// Release implements Source.
func (Archive) Release(context.Context, Cursor) error { return nil }

// Next implements Source.
func (a Archive) Next(ctx context.Context, c Cursor, _ time.Time) (Batch, error) {
	b := Batch{Cursor: c.clone()}
	partitions, err := a.partitions(ctx, "")
	if err != nil {
		return b, err
	}
	if len(partitions) == 0 {
		return b, fmt.Errorf("%s has no archive yet of the selected Kafka topics: check that --archive is the URL that `watershed mirror` archives them to", a.Place.URL(""))
	}
	chains, errs := make([]chain, len(partitions)), make([]error, len(partitions))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, p := range partitions {
		chains[i] = chain{Archive: a, partition: p, next: c.Partitions[p]}
		g.Go(func() error {
			errs[i] = chains[i].follow(ctx, max(a.Limit/len(partitions), 1))
			return nil
		})
	}
	_ = g.Wait() // the errors are in errs
	for _, ch := range chains {
		b.Files, b.More, b.Skipped = append(b.Files, ch.files...), b.More || ch.more, b.Skipped+ch.skipped
		b.Cursor.Partitions[ch.partition] = ch.next
	}
	b.Stuck = stuck(errs)
	return b, nil
}

var partitionName = regexp.MustCompile(`^[^/]+/[^/]+/[0-9a-f]{32}/\d{1,9}$`)

// partitions returns the folders REGION/TOPIC/TOPIC-ID/PARTITION below a prefix.
func (a Archive) partitions(ctx context.Context, prefix string) (all []string, err error) {
	names, err := a.Place.Folders(ctx, prefix)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		switch depth := strings.Count(prefix, "/"); {
		case partitionName.MatchString(prefix + name):
			all = append(all, prefix+name)
		case depth == 3, depth == 1 && len(a.Topics) > 0 && !slices.Contains(a.Topics, name):
		default:
			below, err := a.partitions(ctx, prefix+name+"/")
			if err != nil {
				return nil, err
			}
			all = append(all, below...)
		}
	}
	return all, nil
}

// chain is the files of one partition. The footer of each says at which offset the next begins, and that is its name.
type chain struct {
	Archive
	partition string
	next      int64
	files     []File
	skipped   int
	more      bool
}

func (c *chain) key(from int64) string { return fmt.Sprintf("%s/%020d.parquet", c.partition, from) }

// follow reads the chain from next on.
func (c *chain) follow(ctx context.Context, limit int) error {
	later := int64(-1) // a file that was there before next was looked for
	for len(c.files) < limit {
		f, err := open(ctx, c.Place, c.key(c.next))
		switch {
		case err == nil:
			err = c.add(f)
		case !errors.Is(err, objects.ErrNotFound):
		case later > c.next: // files are written in order, so this one is gone
			err = c.jump(later)
		default:
			if later, err = c.after(ctx); later < 0 {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
	c.more = true
	return nil
}

// after returns the offset of the first file beyond next, or -1.
func (c *chain) after(ctx context.Context) (from int64, err error) {
	from = -1
	err = c.Place.List(ctx, c.partition+"/", c.key(c.next), func(key string) bool {
		if n, err := strconv.ParseInt(strings.TrimSuffix(path.Base(key), ".parquet"), 10, 64); err == nil && n > c.next && key == c.key(n) {
			from = n
		}
		return from < 0
	})
	return from, err
}

// jump passes over files that are gone. A table begins with the oldest file that is left.
func (c *chain) jump(to int64) error {
	if c.next > 0 {
		if err := c.missing(fmt.Sprintf("%s (offsets %d to %d)", c.Place.URL(c.key(c.next)), c.next, to-1)); err != nil {
			return err
		}
		c.skipped++
	}
	c.next = to
	return nil
}

// add takes the file at next.
func (c *chain) add(f File) error {
	var summary struct {
		Version    int
		Log        string
		From, Next int64
	}
	text := f.Footer.KeyValueMetadata().FindValue("watershed.archive")
	switch {
	case text == nil || json.Unmarshal([]byte(*text), &summary) != nil:
		return fmt.Errorf("%s %w: its Parquet footer has no valid watershed.archive metadata. Restore the file, or delete it and give --skip-missing to continue without its rows", f.URL, objects.ErrDamaged)
	case summary.Version < millisVersion || summary.Version > archiveVersion:
		return fmt.Errorf("%s has version %d of the archive format, and this build supports up to version %d: upgrade watershed-iceberg", f.URL, summary.Version, archiveVersion)
	case summary.Log != c.partition+"/" || summary.From != c.next || summary.Next <= summary.From:
		return fmt.Errorf("%s %w: its footer describes offsets %d to %d of %.300q, which does not match the partition and first offset in its path. Restore the file, or delete it and give --skip-missing to continue without its rows", f.URL, objects.ErrDamaged, summary.From, summary.Next-1, summary.Log)
	}
	c.next = summary.Next
	if f.Footer.NumRows > 0 {
		parts := strings.Split(c.partition, "/")
		index, _ := strconv.Atoi(parts[3]) // it has at most 9 digits
		f.Constants = []Constant{{"region", parts[0]}, {"topic", parts[1]}, {"topic_id", parts[2]}, {"partition", int32(index)}}
		f.Millis = summary.Version == millisVersion
		c.files = append(c.files, f)
	}
	return nil
}
