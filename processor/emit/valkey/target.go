package valkey

import (
	"context"
	"strings"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// pageKeys is about how many keys one step of a scan looks at.
const pageKeys = 1000

// A scan reads the rows of firstRead keys at first, and then of as many as take about readBytes.
const firstRead, readBytes = 16, 1 << 20

// target reads a sink's keys back.
type target struct {
	*layout             // of the scan
	conn    *connection // nil when closed
}

// Read implements emit.Readable.
func (o *Opener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	s, err := o.configure(spec.Sinks[0])
	if err != nil {
		return nil, err
	}
	t := &target{layout: newLayout(spec), conn: o.acquire(s)}
	if err := t.conn.await(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// History implements emit.Target.
func (*target) History() bool { return false }

// ask sends commands together. A key that is missing, or of another type, is no error.
func (t *target) ask(ctx context.Context, commands ...valkey.Completed) ([]valkey.ValkeyResult, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	answers := t.conn.client.DoMulti(ctx, commands...)
	for _, answer := range answers {
		err := answer.Error()
		if err == nil || valkey.IsValkeyNil(err) {
			continue
		}
		switch code, _, _ := strings.Cut(err.Error(), " "); code {
		case "WRONGTYPE":
		case "NOPERM":
			return nil, stored.Unreadable(err, advice[code])
		default:
			return nil, t.conn.failed(err)
		}
	}
	return answers, nil
}

// rowsAt returns the JSON in each of some hashes, or nothing.
func (t *target) rowsAt(ctx context.Context, names []string) ([][]byte, error) {
	var commands valkey.Commands
	for _, name := range names {
		commands = append(commands, t.conn.client.B().Hget().Key(name).Field("row").Build())
	}
	answers, err := t.ask(ctx, commands...)
	rows := make([][]byte, len(answers))
	for i, answer := range answers {
		rows[i], _ = answer.AsBytes() // then it has no row
	}
	return rows, err
}

// Scan implements emit.Target.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	if err := t.scan(ctx, t.prefix, see); err != nil || !t.earlier {
		return err
	}
	return t.scan(ctx, t.sink.Prefix, see)
}

func (t *target) scan(ctx context.Context, prefix string, see func(*emit.Held) error) error {
	most := firstRead
	return t.pages(ctx, prefix, func(names []string) (bool, error) {
		for len(names) > 0 {
			n := min(most, len(names))
			texts, err := t.rowsAt(ctx, names[:n])
			if err != nil {
				return false, err
			}
			size := 1
			for i, text := range texts {
				size += len(names[i]) + len(text)
			}
			if err := t.readPage(ctx, names[:n], texts, size, see); err != nil {
				return false, err
			}
			names, most = names[n:], min(max(n*readBytes/size, 1), pageKeys)
		}
		return true, nil
	})
}

// pages calls read with the names under a prefix, page by page, for as long as it asks for more.
func (t *target) pages(ctx context.Context, prefix string, read func(names []string) (more bool, _ error)) error {
	var page valkey.ScanEntry
	for {
		answers, err := t.ask(ctx, t.conn.client.B().Scan().Cursor(page.Cursor).Match(prefix+"*").Count(pageKeys).Build())
		if err != nil {
			return err
		}
		page, err = answers[0].AsScanEntry()
		if err != nil {
			return err
		}
		var names []string
		for _, name := range page.Elements {
			if name == prefix || strings.HasPrefix(name, prefix+":") { // the user may not read the others
				names = append(names, name)
			}
		}
		if more, err := read(names); err != nil || !more || page.Cursor == 0 {
			return err
		}
	}
}

// paired is a row of a sink that keeps earlier ones. It has two places: among those, and where readers find the latest.
type paired struct {
	emit.Held
	shown bool // it was found where readers look
}

// readPage calls see with the rows that lie under their own names. The others are of another sink of the job.
func (t *target) readPage(ctx context.Context, names []string, texts [][]byte, size int, see func(*emit.Held) error) error {
	if t.earlier { // each row has a twin
		size *= 2
	}
	held := budget.In(t.spec.Memory)
	held.Hold(size)
	defer held.Release()
	r := stored.NewJSON(t.spec)
	var pairs []paired
	var twins []string
	for i, text := range texts {
		if !r.ReadRanked(text) {
			continue
		}
		own, shown := t.namesOf(r.Row, text)
		if !t.earlier && names[i] == own {
			if err := see(&r.Held); err != nil {
				return err
			}
		} else if t.earlier && (names[i] == own || names[i] == shown) {
			p := paired{r.Held, names[i] == shown}
			p.Row = *r.Clone()
			pairs = append(pairs, p)
			if p.shown {
				twins = append(twins, own)
			} else {
				twins = append(twins, shown)
			}
		}
	}
	return t.readPairs(ctx, pairs, twins, see)
}

// readPairs shows each row once. One that readers should see, and don't, equals nothing.
func (t *target) readPairs(ctx context.Context, pairs []paired, twins []string, see func(*emit.Held) error) error {
	texts, err := t.rowsAt(ctx, twins)
	twin := stored.NewJSON(t.spec)
	for i := 0; i < len(texts) && err == nil; i++ {
		p := &pairs[i]
		there := twin.ReadRanked(texts[i])
		if p.shown && there {
			continue
		}
		rewritten := twin.Epoch > p.Epoch || twin.Revision > p.Revision
		if !there || twin.End < p.End || (twin.End == p.End && twin.Sum != p.Sum && !rewritten) {
			p.Sum = 0
		}
		err = see(&p.Held)
	}
	return err
}

// namesOf returns the name of a row that was read from a text, and that of its key's latest row.
func (l *layout) namesOf(row rows.Row, text []byte) (own, shown string) {
	for _, m := range l.members {
		if i := m.index - len(row.KeyValues); i >= 0 {
			row.Values = append(row.Values, make([]crdt.Value, max(i+1-len(row.Values), 0))...)
			row.Values[i] = stored.Member(text, m.name)
		}
	}
	return string(l.appendName(nil, &row)), l.shownName(&row)
}

// shownName returns the name under which readers find the latest row of a key.
func (l *layout) shownName(row *rows.Row) string {
	return string(l.appendKey([]byte(l.sink.Prefix), row))
}

// Expect implements emit.Target. A global row that has expired counts as missing, since nothing tells it from a lost one.
func (t *target) Expect(ctx context.Context, rows []rows.Row) ([]emit.Expected, error) {
	expected := stored.ExpectJSON(t.spec.Stage, rows)
	if t.global {
		return expected, nil
	}
	displaced, err := t.displaced(ctx, rows)
	now := time.Now().UnixMilli()
	for i := range rows {
		expired := t.sink.TTL > 0 && rows[i].End <= now-t.sink.TTL
		expected[i].Kept = !expired && !displaced[i]
	}
	return expected, err
}

// displaced reports for each row whether the server keeps later windows of its key instead.
func (t *target) displaced(ctx context.Context, rows []rows.Row) ([]bool, error) {
	displaced := make([]bool, len(rows))
	if t.sink.Windows {
		return displaced, nil
	}
	names := make([]string, len(rows))
	for i := range rows {
		names[i] = t.shownName(&rows[i])
	}
	if !t.earlier {
		texts, err := t.rowsAt(ctx, names)
		latest := stored.NewJSON(t.spec)
		for i, text := range texts {
			displaced[i] = latest.ReadRanked(text) && latest.End > rows[i].End
		}
		return displaced, err
	}
	var commands valkey.Commands
	for i, name := range names {
		_, end := rows[i].Bounds()
		commands = append(commands, t.conn.client.B().Zcount().Key(latestKeys+name).Min("("+string(appendTime(nil, end))).Max("+inf").Build())
	}
	answers, err := t.ask(ctx, commands...)
	for i, answer := range answers {
		later, _ := answer.AsInt64() // a key of another type has none
		displaced[i] = later >= keptWindows
	}
	return displaced, err
}

// Close implements emit.Target.
func (t *target) Close() {
	if t.conn != nil {
		t.conn.release()
		t.conn = nil
	}
}
