package query

import (
	"context"
	"errors"
	"iter"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
)

func TestTenMillionRowsStreamWithoutMemory(t *testing.T) {
	long.Test(t, "it reads ten million rows")
	const n = 10_000_000
	q := mustPrepare(t, counting(n, "a", new(int64)), `SELECT n, label FROM numbers`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	rows := 0
	for _, err := range q.Rows(t.Context(), session, nil) {
		if rows++; err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; rows != n || allocated > 1<<20 {
		t.Errorf("%d rows allocated %d bytes", rows, allocated)
	}
}

func TestLimitStopsTheScan(t *testing.T) {
	for text, want := range map[string]int64{
		`SELECT n FROM numbers WHERE n % 2 = 1 LIMIT 2 OFFSET 1`: 6, `SELECT DISTINCT n / 2 FROM numbers LIMIT 2`: 3, `SELECT n FROM numbers LIMIT 0`: 0,
	} {
		var made int64
		if answer(counting(100, "", &made), text); made != want {
			t.Errorf("%s read %d rows, want %d", text, made, want)
		}
	}
}

func TestCancellingEndsTheScanAndTheRowsThatAreHeld(t *testing.T) {
	for _, text := range []string{`SELECT n FROM numbers`, `SELECT n FROM numbers ORDER BY n`} {
		ctx, cancel := context.WithCancel(t.Context())
		var got []error
		for _, err := range mustPrepare(t, counting(100, "", new(int64)), text).Rows(ctx, session, nil) {
			got = append(got, err)
			cancel()
		}
		if cancel(); len(got) != 2 || !errors.Is(got[1], context.Canceled) {
			t.Errorf("%s gave %v", text, got)
		}
	}
}

// ending is a context that ends when it is asked whether it has, once a row is made. So it ends within that row.
type ending struct {
	context.Context
	cancel func()
	made   *int64
}

func (e ending) Err() error {
	if *e.made > 0 {
		defer e.cancel()
	}
	return e.Context.Err()
}

func TestCancellingEndsATranslationAndARowThatIsBeingMade(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	made := new(int64)
	q := mustPrepare(t, counting(1, "", made), `SELECT 1 / n FROM numbers`)
	if err := q.run(ending{ctx, cancel, made}, session, nil, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("the row gave %v", err)
	}
	if _, err := Prepare(ctx, counting(1, "", made), q.sel, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("the translation gave %v", err)
	}
}

// wide has a hundred rows of 1 MiB.
func wide() relations { return counting(100, strings.Repeat("x", 1<<20), new(int64)) }

func TestAQueryFailsBeyond64MiB(t *testing.T) {
	for _, text := range []string{
		`SELECT n FROM numbers ORDER BY label`, `SELECT DISTINCT n, label FROM numbers OFFSET 100`,
		`SELECT 1 FROM numbers GROUP BY n, label`, `SELECT length(max(label)) FROM numbers GROUP BY n`,
	} {
		if got := answer(wide(), text); !strings.HasPrefix(got, "54000 1:1: the query needs more than 64 MiB") {
			t.Errorf("%s gave %.80s", text, got)
		}
		if held := processBytes.Load(); held != 0 {
			t.Fatalf("%d bytes are counted after %s", held, text)
		}
	}
}

func TestOneRowFailsBeforeItHasMoreThan64MiB(t *testing.T) {
	// The division at the end is not reached.
	for _, form := range [][3]string{{`SELECT `, `label, `, `1 / n FROM numbers`}, {`SELECT 1 FROM numbers GROUP BY `, `CASE WHEN n < # THEN label END, `, `1 / n`},
		{`SELECT `, `max(label) FILTER (WHERE n < #), `, `max(1 / n) FROM numbers`}} {
		text := form[0]
		for i := range 70 {
			text += strings.ReplaceAll(form[1], "#", strconv.Itoa(i+1))
		}
		if got := answer(wide(), text+form[2]); !strings.HasPrefix(got, "54000") || processBytes.Load() != 0 {
			t.Errorf("%s gave %.80s, and %d bytes are counted", form, got, processBytes.Load())
		}
	}
}

func TestAPartOfALongTextDoesNotHoldAllOfIt(t *testing.T) {
	label := strings.Repeat("x", 1<<20)
	rows, err := all(mustPrepare(t, counting(1, label, new(int64)), `SELECT left(label, 2) FROM numbers`))
	if err != nil || unsafe.StringData(rows[0][0].Text()) == unsafe.StringData(label) {
		t.Errorf("it shares the bytes, or %v", err)
	}
}

func TestAllExpressionsOfAQueryShareTheLimitsOnPatternsAndParameters(t *testing.T) {
	if got := answer(nil, `SELECT `+strings.Repeat(`'a' ~ 'b', `, 257)+`1`); !strings.Contains(got, "too many regular expressions") {
		t.Errorf("patterns gave %.80s", got)
	}
	text := `SELECT 'a' IN (` + strings.Repeat(`$1, `, 300) + `'') OR 'a' IN (` + strings.Repeat(`$2, `, 20) + `'')`
	got := answer(nil, text, crdt.Text(strings.Repeat("x", 4000)), crdt.Text(strings.Repeat("x", 1<<20)))
	if !strings.Contains(got, "the parameters have more than 16 MiB") {
		t.Errorf("parameters gave %.80s", got)
	}
}

func TestOrderByWithLimitKeepsOnlyWhatItNeeds(t *testing.T) {
	if got := answer(wide(), `SELECT n FROM numbers ORDER BY n DESC, label LIMIT 2 OFFSET 1`); got != "98; 97" {
		t.Errorf("got %.80s", got)
	}
}

func TestAllQueriesShareOneBudget(t *testing.T) {
	const text = `SELECT n FROM numbers WHERE n < 60 ORDER BY n, label`
	q := mustPrepare(t, wide(), text)
	var stop func()
	for range 4 {
		var next func() ([]crdt.Value, error, bool)
		next, stop = iter.Pull2(q.Rows(t.Context(), session, nil))
		defer stop()
		if _, err, _ := next(); err != nil {
			t.Fatal(err)
		}
	}
	if got := answer(wide(), text); !strings.HasPrefix(got, "53200") {
		t.Errorf("a fifth query gave %.80s", got)
	}
	stop()
	if got := answer(wide(), text); !strings.HasPrefix(got, "0; 1") {
		t.Errorf("after one has stopped, a query gave %.80s", got)
	}
}

func BenchmarkALongScan(b *testing.B) {
	for name, text := range map[string]string{
		"stream": `SELECT n + 1, label FROM numbers WHERE n % 2 = 0`,
		"top":    `SELECT n FROM numbers ORDER BY n % 1000 DESC LIMIT 10`,
		"groups": `SELECT n % 1000, sum(n) FROM numbers GROUP BY 1`,
	} {
		b.Run(name, func(b *testing.B) { // one operation is one row
			for _, err := range mustPrepare(b, counting(int64(b.N), "a", new(int64)), text).Rows(b.Context(), session, nil) {
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkAShortQuery prepares and runs a query, as a client without prepared statements has it done.
func BenchmarkAShortQuery(b *testing.B) {
	source := sales(nil)
	for b.Loop() {
		answer(source, `SELECT country, total * 2 FROM best_countries WHERE shopId = 2 AND complete`)
	}
}
