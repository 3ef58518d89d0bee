package outlet

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/versions"
)

const line = `{"window_start":"1970-01-01T00:00:01Z","window_end":"1970-01-01T00:00:02Z","key":{"u":"a"},"revision":3,"epoch":7,"generation":"g"}`

var job = Job{Name: "j", Key: []string{"u"}}

// wantFlaw fails unless contents have one flaw with a text, or none if the text is "".
func wantFlaw(t *testing.T, name string, c Contents, text string) {
	t.Helper()
	if len(c.Flaws) != min(len(text), 1) || !strings.Contains(strings.Join(c.Flaws, ""), text) {
		t.Errorf("%s: the flaws are %q, want %q", name, c.Flaws, text)
	}
}

func TestFilesMustBeAsTheirManifestsSayAndNeverChange(t *testing.T) {
	type tree = map[string]string
	manifest := func(path string, rows int) string {
		return fmt.Sprintf(`{"region":"east","files":[{"path":%q,"rows":%d,"bytes":%d}]}`, path, rows, len(line))
	}
	for name, c := range map[string]struct {
		later      tree
		flaw       string
		unfinished int
	}{
		"a whole batch":   {later: tree{"day/2.jsonl": line, "_manifests/2.json": manifest("day/2.jsonl", 1)}},
		"a staged file":   {later: tree{"_watershed/staged/2.jsonl": "half"}},
		"no manifest yet": {later: tree{"day/2.jsonl": line}, unfinished: 1},
		"no file":         {later: tree{"_manifests/2.json": manifest("day/2.jsonl", 1)}, flaw: "not there"},
		"a false count":   {later: tree{"day/2.jsonl": line, "_manifests/2.json": manifest("day/2.jsonl", 2)}, flaw: "but the file is"},
		"listed twice":    {later: tree{"_manifests/2.json": manifest("day/1.jsonl", 1)}, flaw: "both list"},
		"a changed file":  {later: tree{"day/1.jsonl": line + "\n"}, flaw: "has changed"},
		"half a file":     {later: tree{"day/2.jsonl": line[:20]}, flaw: "day/2.jsonl", unfinished: 1},
		"a rejected row":  {later: tree{"_rejected/2.jsonl": line}, flaw: "rejected", unfinished: 1},
	} {
		dir := t.TempDir()
		o := filesOutlet("", "", folder(dir), job, JSONLines)
		var got Contents
		for _, files := range []tree{nil, {"day/1.jsonl": line, "_manifests/1.json": manifest("day/1.jsonl", 1)}, c.later} {
			for path, text := range files {
				path = filepath.Join(dir, "j-jsonl", path)
				must(t, os.MkdirAll(filepath.Dir(path), 0o755))
				must(t, os.WriteFile(path, []byte(text), 0o644))
			}
			var err error
			got, err = o.Read(t.Context())
			must(t, err)
		}
		if wantFlaw(t, name, got, c.flaw); len(got.Unfinished) != c.unfinished || got.Versions[0].Region != "east" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// lineInParquet returns a file whose one row is line.
func lineInParquet(t *testing.T) []byte {
	t.Helper()
	type columns struct {
		Start      time.Time `parquet:"window_start,timestamp(microsecond)"`
		End        time.Time `parquet:"window_end,timestamp(microsecond)"`
		U          string    `parquet:"u"`
		Revision   int64     `parquet:"revision"`
		Epoch      int64     `parquet:"epoch"`
		Generation string    `parquet:"generation"`
	}
	var file bytes.Buffer
	must(t, parquet.Write(&file, []columns{{time.Unix(1, 0), time.Unix(2, 0), "a", 3, 7, "g"}}))
	return file.Bytes()
}

func TestATableOfIcebergHasEachFileOnceAndLosesNone(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, body := range map[string][]byte{"a": lineInParquet(t), "b": lineInParquet(t), "text": []byte(line)} {
		must(t, os.WriteFile(name, body, 0o644))
	}
	for files, c := range map[string]struct {
		flaw     string
		versions int
	}{"a b": {"", 2}, "a a": {"a twice", 1}, "b": {"has lost a", 2}, "a text": {"not Parquet", 1}} {
		table := &icebergTable{job: job, read: map[string]bool{}}
		_, err := table.take([]string{"a"})
		must(t, err)
		got, err := table.take(strings.Fields(files))
		must(t, err)
		if wantFlaw(t, files, got, c.flaw); len(got.Versions) != c.versions {
			t.Errorf("%s: %d versions, want %d", files, len(got.Versions), c.versions)
		}
	}
}

func TestRowsOfColumnsAreTheSameVersionsAsRowsOfJSON(t *testing.T) {
	rows, err := job.parquetRows(lineInParquet(t))
	must(t, err)
	got := (&table{job: job}).parse(`{"window_start":"1970-01-01T01:00:01+01:00","window_end":"1970-01-01T01:00:02+01:00","u":"a",` +
		`"revision":3,"epoch":7,"generation":"g"}`)
	for _, row := range rows {
		got.add("file", row)
	}
	want, err := versions.Parse([]byte(line), "", 0)
	must(t, err)
	if len(got.Versions) != 2 {
		t.Fatalf("got %+v, want a version from the table and one from the file", got)
	}
	for _, v := range got.Versions {
		if v.ID != want.ID || v.Rank != want.Rank {
			t.Errorf("got %+v, want %+v", v, want)
		}
	}
}

func TestIdempotencyKeysAndBodiesMustBeOneToOne(t *testing.T) {
	other := strings.Replace(line, `"revision":3`, `"revision":4`, 1)
	for name, c := range map[string]struct {
		key, body, flaw string
		versions        int
	}{
		"a repeat":           {"1", line, "", 1},
		"another row":        {"2", other, "", 2},
		"one key for two":    {"1", other, "two bodies", 2},
		"two keys for a row": {"2", line, "one body", 2},
	} {
		h := &hook{bodies: map[string]string{}, keys: map[string]string{}}
		h.take("1", line)
		h.take(c.key, c.body)
		if wantFlaw(t, name, h.contents, c.flaw); len(h.contents.Versions) != c.versions {
			t.Errorf("%s: got %d versions, want %d", name, len(h.contents.Versions), c.versions)
		}
	}
}

func TestARecordMustHaveItsRowsKeyAndAnEpoch(t *testing.T) {
	for name, c := range map[string]struct{ key, epoch, flaw string }{
		"right": {`{"u":"a"}`, "7", ""}, "another key": {`{"u":"b"}`, "7", "has the key"}, "no epoch": {`{"u":"a"}`, "", "no epoch"},
	} {
		var got topic
		got.take(stream.Record{Key: []byte(c.key), Value: []byte(line), Headers: map[string]string{"epoch": c.epoch, "generation": "g"}})
		wantFlaw(t, name, got.contents, c.flaw)
	}
}
