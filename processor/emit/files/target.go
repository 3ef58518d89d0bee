package files

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxFile bounds a file that is read back. No outlet writes one that comes near it.
const maxFile = 8 * maxGathered

// dataFile matches the files of rows that outlets write, below the sink's path.
var dataFile = regexp.MustCompile(`^(window_day=[^/]+/window_hour=\d+/)?\d+-[a-z2-7]{16}-\d+\.\w+$`)

// target reads a path's files back, one at a time.
type target struct {
	*layout
	store store
	root  string // the sink's path, with a slash
}

// Read implements emit.Readable.
func (o *Opener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	sink := spec.Sinks[0].(sinks.FilesSink)
	s, err := o.store(ctx, sink)
	if err != nil {
		return nil, err
	}
	return &target{layout: newLayout(spec, sink), store: s, root: sink.Path + "/"}, nil
}

// History implements emit.Target.
func (*target) History() bool { return true }

// Close implements emit.Target.
func (*target) Close() {}

// Scan implements emit.Target.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	if t.Flat {
		return t.scanReceipts(ctx, after, see)
	}
	first := t.firstPartition(after)
	read := func(m move) error {
		old := strings.Contains(m.To, "/") && m.To < first
		if old || !dataFile.MatchString(m.To) || path.Ext(m.To) != "."+t.Format {
			return nil
		}
		return t.withFile(ctx, t.root+m.From, func(body []byte) error { return t.readRows(t.root+m.From, body, see) })
	}
	err := t.eachCommitted(ctx, "", read)
	switch {
	case errors.Is(err, objects.ErrDenied), errors.Is(err, fs.ErrPermission):
		return stored.Unreadable(err, "allow the nodes to list and read "+t.root)
	case errors.Is(err, objects.ErrDamaged), errors.Is(err, objects.ErrTooBig):
		return stored.Unreadable(err, "delete that file, and a repair writes its rows again")
	}
	return err
}

// firstPartition returns a name that sorts before the folders of all windows that end after a time.
func (t *target) firstPartition(after int64) string {
	if after <= 0 {
		return ""
	}
	start := after
	for _, stage := range append([]*plan.Stage{t.spec.Stage}, t.spec.Others()...) {
		w := stage.Window
		if w.Kind == keyspace.Session || w.Kind == keyspace.Global {
			return ""
		}
		start = min(start, w.Start(w.NextEnd(after)))
	}
	if t.spec.Shared() { // a deleted generation may have had longer windows
		start -= (32 * 24 * time.Hour).Milliseconds()
	}
	return partition(time.UnixMilli(start).Truncate(time.Hour).Unix())
}

// each calls do with the name of every file below a folder of the sink's path.
func (t *target) each(ctx context.Context, folder string, do func(name string) error) error {
	var failed error
	err := t.store.List(ctx, t.root+folder, func(i objects.Info) bool {
		failed = cmp.Or(do(strings.TrimPrefix(i.Key, t.root)), ctx.Err())
		return failed == nil
	})
	return cmp.Or(failed, err)
}

// eachCommitted calls do with the files that are committed and still staged, and then with those below a folder. So it finds a file that
// is moved meanwhile.
func (t *target) eachCommitted(ctx context.Context, folder string, do func(move) error) error {
	if err := t.eachMove(ctx, do); err != nil {
		return err
	}
	return t.each(ctx, folder, func(name string) error { return do(move{From: name, To: name}) })
}

// eachMove calls do with the moves of each shard's last batch.
func (t *target) eachMove(ctx context.Context, do func(move) error) error {
	return t.each(ctx, headsFolder, func(name string) error {
		if path.Ext(name) != ".json" {
			return nil
		}
		body, _, err := t.store.Get(ctx, t.root+name, maxHead)
		if err != nil {
			return err
		}
		h, err := parseHead(body)
		if err != nil {
			return fmt.Errorf("%s %w", t.root+name, err)
		}
		for i := 0; i < len(h.Moves) && err == nil; i++ {
			err = do(h.Moves[i])
		}
		return err
	})
}

// withFile calls use with the contents of a file, unless it is gone.
func (t *target) withFile(ctx context.Context, key string, use func([]byte) error) error {
	body, _, err := t.store.Get(ctx, key, maxFile)
	held := budget.In(t.spec.Memory)
	held.Hold(len(body))
	defer held.Release()
	switch {
	case errors.Is(err, objects.ErrNotFound):
		return nil
	case err != nil:
		return err
	}
	return use(body)
}

func (t *target) readRows(key string, body []byte, see func(*emit.Held) error) error {
	if t.Format == "parquet" {
		return t.readParquet(key, body, see)
	}
	r := stored.NewJSON(t.spec)
	for line := range bytes.Lines(body) {
		if !r.ReadRanked(line) {
			continue
		}
		if err := see(&r.Held); err != nil {
			return err
		}
	}
	return nil
}

// Expect implements emit.Target.
func (t *target) Expect(_ context.Context, rows []rows.Row) ([]emit.Expected, error) {
	if t.Flat {
		return newFlatFile(t.layout).expect(rows), nil
	}
	if t.Format == "parquet" {
		return t.expectParquet(rows), nil
	}
	return stored.ExpectJSON(t.spec.Stage, rows), nil
}
