package files

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// lake is a target of that name.
type lake struct {
	*testing.T
	url     string
	rejects *emit.Rejects

	letters   []log.Message
	kafkaDown error
}

func at(t *testing.T, url string) *lake {
	return &lake{T: t, url: url, rejects: emit.NewRejects(hclog.NewNullLogger())}
}

func (l *lake) Reject(_ context.Context, letters []log.Message) error {
	l.letters = append(l.letters, letters...)
	return l.kafkaDown
}

func (*lake) Close() {}

func (l *lake) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *lake) opener() emit.Opener {
	o := New(sinks.Targets{"lake": {"url": l.url}}, l, l.rejects)
	l.Cleanup(o.Close)
	return o
}

// all returns the target's files by their paths.
func (l *lake) all() map[string][]byte {
	all := map[string][]byte{}
	if filepath.IsAbs(l.url) {
		l.must(fs.WalkDir(os.DirFS(l.url), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				all[name], err = os.ReadFile(filepath.Join(l.url, name))
			}
			return err
		}))
		return all
	}
	s, err := l.opener().(*Opener).store(l.Context(), sinks.FilesSink{Store: "lake"})
	l.must(err)
	l.must(s.List(l.Context(), "", func(i objects.Info) bool {
		all[i.Key], _, err = s.Get(l.Context(), i.Key, maxHead)
		l.must(err)
		return true
	}))
	return all
}

// matching returns the contents of the files that match a pattern.
func matching(all map[string][]byte, pattern string) (bodies [][]byte) {
	for name, body := range all {
		if ok, _ := path.Match(pattern, name); ok {
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// listed returns how many rows the manifests name. It fails if one of their files is not there.
func (l *lake) listed(all map[string][]byte) (rows int) {
	for _, body := range matching(all, "out/_manifests/*") {
		var m manifest
		l.must(json.Unmarshal(body, &m))
		for _, f := range m.Files {
			if rows += f.Rows; len(all["out/"+f.Path]) != f.Bytes {
				l.Errorf("a manifest names %+v, which has %d bytes", f, len(all["out/"+f.Path]))
			}
		}
	}
	return rows
}

// rows returns what a reader finds that takes every file with the format's extension.
func (l *lake) rows(all map[string][]byte, format string) (rows []emittest.Row) {
	for name, body := range all {
		if !strings.HasSuffix(name, "."+format) {
			continue
		}
		found := l.decode(body, format)
		for _, r := range found {
			if want := time.UnixMilli(r.End - 60_000).UTC().Format("out/window_day=2006-01-02/window_hour=15"); path.Dir(name) != want {
				l.Fatalf("%s has %+v, which belongs in %s", name, r, want)
			}
		}
		rows = append(rows, found...)
	}
	return rows
}

func (l *lake) decode(body []byte, format string) (rows []emittest.Row) {
	if format == "jsonl" {
		for line := range bytes.Lines(body) {
			var r struct{ Epoch uint64 }
			l.must(json.Unmarshal(line, &r))
			rows = append(rows, emittest.FromJSON(l, line, r.Epoch))
		}
		return rows
	}
	found, err := parquet.Read[struct {
		End        time.Time `parquet:"window_end,optional,timestamp(microsecond)"`
		K          string    `parquet:"k,optional"`
		N          int64     `parquet:"n,optional"`
		Note       string    `parquet:"note,optional"`
		Epoch      int64     `parquet:"epoch"`
		Revision   int64     `parquet:"revision"`
		Complete   bool      `parquet:"complete"`
		Retracted  bool      `parquet:"retracted"`
		Generation string    `parquet:"generation"`
		Shard      string    `parquet:"shard"`
		Sweep      time.Time `parquet:"sweep,optional,timestamp(microsecond)"`
	}](bytes.NewReader(body), int64(len(body)))
	l.must(err)
	for _, r := range found {
		rows = append(rows, emittest.Row{End: r.End.UnixMilli(), K: r.K, N: r.N, Note: r.Note, Epoch: uint64(r.Epoch), Revision: uint64(r.Revision),
			Complete: r.Complete, Retracted: r.Retracted, Generation: r.Generation, Shard: r.Shard, Sweep: emittest.Millis(r.Sweep)})
	}
	return rows
}

const counts = "key: [k], aggregates: {n: count()}"

func sink(more string) string { return "{files: {target: lake, path: out" + more + "}}" }

func contract(t *testing.T, format string, url func(*testing.T) string) {
	emittest.Run(t, "files", emittest.Sink{Shared: true, Unordered: true, New: func(t *testing.T) emittest.Target {
		l := at(t, url(t))
		return emittest.Target{Sink: sink(", format: " + format), Opener: l.opener, Backup: l.backup,
			Misshape: func() { l.must(emittest.Send(t, l.opener(), emittest.Spec(t, counts, sink(", format: "+format)), "1")) },
			Read: func() []emittest.Row {
				all := l.all()
				rows := l.rows(all, format)
				if n := l.listed(all); n != len(rows) {
					t.Errorf("the manifests name %d rows, and the files have %d", n, len(rows))
				}
				return rows
			}}
	}})
}

func TestAFolderKeepsTheSinkContract(t *testing.T) {
	for _, format := range []string{"parquet", "jsonl"} {
		t.Run(format, func(t *testing.T) { contract(t, format, (*testing.T).TempDir) })
	}
}

func TestABucketKeepsTheSinkContract(t *testing.T) {
	_, proxy := s3.Serve(t)
	n := 0
	contract(t, "parquet", func(*testing.T) string {
		n++
		return proxy.Place(fmt.Sprint("lake-", n))
	})
	spec := emittest.Spec(t, counts, sink(""))
	missing := at(t, strings.Replace(proxy.Place("lake"), s3.Bucket, "missing", 1))
	if err := emittest.Send(t, missing.opener(), spec, "1"); !errors.Is(err, objects.ErrBucket) {
		t.Errorf("without the bucket: %v", err)
	}
	node := at(t, proxy.Place("rotated")).opener()
	t.Setenv("AWS_SECRET_ACCESS_KEY", "an-old-secret")
	if err := emittest.Send(t, node, spec, "1"); !errors.Is(err, objects.ErrCredentials) || strings.Contains(err.Error(), "an-old-secret") {
		t.Errorf("with a wrong key: %v", err)
	}
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretKey)
	if err := emittest.Send(t, node, spec, "1", count(0, 1)); err != nil {
		t.Errorf("with the new key: %v", err)
	}
}

// Whichever right is missing, the sink says so. It goes on, with each row once, when it has those that the manual names.
func TestAMissingBucketRightIsReportedAndCostsNoRow(t *testing.T) {
	server, proxy := s3.Serve(t)
	all := []string{"s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"}
	spec := emittest.Spec(t, counts, sink(""))
	t.Setenv("AWS_ACCESS_KEY_ID", s3.GuestKey)
	for i, missing := range all {
		l := at(t, proxy.Place(fmt.Sprint("lake-", i)))
		node := l.opener()
		server.Grant(t, all...)
		o, err := node.Open(t.Context(), spec)
		l.must(err)
		server.Grant(t, slices.Delete(slices.Clone(all), i, i+1)...)
		err = errors.Join(o.Write(t.Context(), []rows.Row{count(0, 1)}), o.Commit(t.Context(), "1"))
		o.Close()
		if _, again := node.Open(t.Context(), spec); !errors.Is(errors.Join(err, again), objects.ErrDenied) {
			t.Errorf("without %s: %v, then %v", missing, err, again)
		}
		server.Grant(t, all...)
		o, err = node.Open(t.Context(), spec)
		l.must(err)
		if found, _ := o.Cursors(t.Context()); len(found) == 0 {
			l.must(errors.Join(o.Write(t.Context(), []rows.Row{count(0, 1)}), o.Commit(t.Context(), "1")))
		}
		o.Close()
		if files := l.all(); len(l.rows(files, "parquet")) != 1 || l.listed(files) != 1 {
			t.Errorf("after a time without %s the rows are %+v", missing, l.rows(files, "parquet"))
		}
	}
}

func count(window int, revision uint64) rows.Row {
	return emittest.Typed(window, revision, crdt.Text("x"), crdt.Int(int64(revision)))
}

// dying is a store whose process dies at a write: before it, or when it has done it.
type dying struct {
	store
	mu     sync.Mutex
	left   int // halves of writes
	before func()
}

var errDead = errors.New("dead")

func (d *dying) do(write func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.before != nil {
		d.before()
	}
	d.left--
	if d.left < 0 {
		return errDead
	}
	err := write()
	d.left--
	if d.left < 0 {
		return errDead
	}
	return err
}

func (d *dying) Replace(ctx context.Context, key string, body []byte, old objects.Tag, ready func() error) (tag objects.Tag, err error) {
	if err := ready(); err != nil {
		return "", err
	}
	err = d.do(func() (err error) { tag, err = d.store.Replace(ctx, key, body, old, alwaysReady); return err })
	return tag, err
}

func (d *dying) Upload(ctx context.Context, key string, body func() ([]byte, error)) error {
	return d.do(func() error { return d.store.Upload(ctx, key, body) })
}

func (d *dying) Move(ctx context.Context, from, to string) error {
	return d.do(func() error { return d.store.Move(ctx, from, to) })
}

func (d *dying) Delete(ctx context.Context, keys []string) error {
	return d.do(func() error { return d.store.Delete(ctx, keys) })
}

// A batch over two hours is cut short at each of its writes. Its successor is in the same region, or is the next owner.
func TestACrashAtAnyWriteLosesAndRepeatsNoRow(t *testing.T) {
	spec, batch := emittest.Spec(t, counts, sink("")), []rows.Row{count(0, 1), count(10, 1)}
	owner := spec
	owner.Region, owner.Epoch = "b", 2<<16|2
	for _, next := range []emit.Spec{spec, owner} {
		for left, done := 0, false; !done; left++ {
			l := at(t, t.TempDir())
			s := &dying{store: folder(l.url), left: 100}
			o := newOutlet(s, spec, l.rejects)
			l.must(errors.Join(o.open(t.Context()), o.Write(t.Context(), batch)))
			s.left = left
			done = o.Commit(t.Context(), "1") == nil
			if n := l.listed(l.all()); n != 0 && n != len(batch) {
				t.Fatalf("after %d steps the manifests name %d rows", left, n)
			}
			early := len(l.rows(l.all(), "parquet"))
			l.must(emittest.Send(t, l.opener(), next, "2"))
			all := l.all()
			rows := len(l.rows(all, "parquet"))
			if stands := left >= 7; (rows == len(batch)) != stands || rows%len(batch) != 0 || early > rows || l.listed(all) != rows {
				t.Fatalf("after %d steps: %d rows, then %d, and %d in manifests", left, early, rows, l.listed(all))
			}
			if staged := matching(all, "out/_watershed/staged/*/"+next.Region+"/*"); len(staged) > 0 {
				t.Fatalf("after %d steps %d files stay staged", left, len(staged))
			}
		}
	}
}

// full is a store that has no room for staged files.
type full struct{ store }

func (full) Upload(context.Context, string, func() ([]byte, error)) error { return errDead }

// A folder writes the next head while the batch is staged. It must not take effect before.
func TestAHeadWaitsForItsFiles(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, counts, sink(""))
	o := newOutlet(full{folder(l.url)}, spec, l.rejects)
	l.must(errors.Join(o.open(t.Context()), o.Write(t.Context(), []rows.Row{count(0, 1)})))
	if err := o.Commit(t.Context(), "1"); !errors.Is(err, errDead) {
		t.Errorf("a commit without its files: %v", err)
	}
	next := newOutlet(folder(l.url), spec, l.rejects)
	l.must(next.open(t.Context()))
	if cursors, _ := next.Cursors(t.Context()); len(cursors) > 0 {
		t.Errorf("the cursor is %q", cursors)
	}
}

func TestAHeadThatWouldNotBeReadIsNotWritten(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, counts, sink(""))
	o := newOutlet(folder(l.url), spec, l.rejects)
	l.must(o.open(t.Context()))
	if err := o.Commit(t.Context(), strings.Repeat("1", maxHead)); err == nil {
		t.Error("the head is committed")
	}
	l.must(newOutlet(folder(l.url), spec, l.rejects).open(t.Context()))
}

// A node that no longer leads opens an outlet, and is slow. It must not remove what the leader stages in the meantime.
func TestASlowOpenRemovesNothingOfALaterOutlet(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, counts, sink(""))
	slow, later := &dying{store: folder(l.url), left: 100}, newOutlet(folder(l.url), spec, l.rejects)
	slow.before = func() { // its removal of what was left
		l.must(errors.Join(later.open(t.Context()), later.Write(t.Context(), []rows.Row{count(0, 1)}), later.stage(t.Context(), false)()))
	}
	l.must(newOutlet(slow, spec, l.rejects).open(t.Context()))
	l.must(later.Commit(t.Context(), "1"))
	if rows := l.rows(l.all(), "parquet"); len(rows) != 1 {
		t.Errorf("the rows are %+v", rows)
	}
}

func TestALargeBatchIsStagedInParts(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, "key: [k], aggregates: {note: last(string(x))}", sink(""))
	var rows []rows.Row
	for i := range 20 {
		rows = append(rows, emittest.Typed(0, 1, crdt.Text(fmt.Sprint(i)), crdt.Text(strings.Repeat("x", 1<<20))))
	}
	l.must(emittest.Send(t, l.opener(), spec, "1", rows...))
	if all := l.all(); len(matching(all, "out/*/*/*.parquet")) != 2 || len(matching(all, "out/_manifests/*")) != 1 || l.listed(all) != len(rows) {
		t.Errorf("%d files with %d rows", len(all), l.listed(all))
	}
}

func TestRowsThatDoNotFitGoAside(t *testing.T) {
	l, spec := at(t, t.TempDir()), emittest.Spec(t, "key: [k], aggregates: {n: last(x), total: sum(x)}", sink(", types: {n: int}"))
	row := func(k string, n, total crdt.Value) rows.Row { return emittest.Typed(0, 1, crdt.Text(k), n, total) }
	l.must(emittest.Send(t, l.opener(), spec, "1",
		row("fraction", crdt.Float(1.5), crdt.Int(1)), row("whole", crdt.Float(2), crdt.Int(1<<53)), row("text", crdt.Text("3"), crdt.Int(1)),
		row("inexact", crdt.Int(4), crdt.Int(1<<53+1)), row("nul\x00", crdt.Int(5), crdt.Null()), row("big", crdt.Int(6), crdt.Big("92233720368547758070"))))
	all := l.all()
	rows := l.rows(all, "parquet")
	if len(rows) != 2 || rows[0].K != "whole" || rows[0].N != 2 || rows[1].K != "nul\x00" || rows[1].N != 5 {
		t.Errorf("the rows are %+v", rows)
	}
	aside := string(slices.Concat(matching(all, "out/_rejected/*.jsonl")...))
	if strings.Count(aside, "\n") != 4 || emittest.Rejected(t, l.rejects, spec) != 4 ||
		!strings.Contains(aside, `{"reason":"column total is of type float, which can't hold 9007199254740993 exactly; declare another type for the column in the sink's types setting, and give the sink a new path","row":{"window_start"`) {
		t.Errorf("aside are\n%s", aside)
	}
}

func TestAFolderIsNotCreated(t *testing.T) {
	l := at(t, filepath.Join(t.TempDir(), "not mounted"))
	err := emittest.Send(t, l.opener(), emittest.Spec(t, counts, sink("")), "1", count(0, 1))
	if _, gone := os.Stat(l.url); err == nil || !strings.Contains(err.Error(), "must exist") || gone == nil {
		t.Errorf("%v, and the folder: %v", err, gone)
	}
}

func FuzzParseHead(f *testing.F) {
	f.Add([]byte(`{"version":1,"epoch":3,"regions":{"a":{"token":"t","cursor":"1"}},"moves":[{"from":"a/b","to":"c"}]}`))
	f.Add([]byte(`{"version":1,"moves":[{"from":"a","to":"../c"}]}`))
	f.Add([]byte(`{"version":2}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		h, err := parseHead(body)
		if err == nil && (h.Version != 1 || slices.ContainsFunc(h.Moves, func(m move) bool { return !filepath.IsLocal(m.From) || !filepath.IsLocal(m.To) })) {
			t.Errorf("%+v is taken", h)
		}
	})
}
