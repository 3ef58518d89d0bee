package stream

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/offsets"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Row is a row of an answer.
type Row struct {
	*watershedv1.Row
	Line string // as the oracle prints it
}

// Answer is the answer to a query.
type Answer struct {
	Rows   []Row
	Shards []*watershedv1.ShardState
}

// Scan reads a selection of a job to its end. Unless the selection says otherwise, it is linearizable in the client's region.
func Scan(ctx context.Context, c *client.Client, selection *watershedv1.Selection) (a Answer, err error) {
	scan, err := c.Scan(ctx, &watershedv1.ScanRequest{Selection: selection})
	if err != nil {
		return a, err
	}
	defer scan.Close()
	for scan.Next() {
		a.Rows = append(a.Rows, Render(scan.Columns(), scan.Row()))
	}
	a.Shards = scan.Summary().GetShards()
	return a, scan.Err()
}

// Points returns how far a shard has read the first source of its job.
func Points(shard *watershedv1.ShardState) Offsets {
	points := Offsets{}
	for _, p := range shard.GetPoints() {
		if p.GetInput() == 0 {
			points[SourceOf(p)] = OffsetOf(p)
		}
	}
	return points
}

// OffsetOf returns a point's offset as a Topic numbers records. That differs only on Pulsar, where each event is an entry.
func OffsetOf(p *watershedv1.SourcePoint) int64 { return offsets.Between(0, p.GetOffset()) }

// SourceOf returns the source of a point.
func SourceOf(p *watershedv1.SourcePoint) oracle.Source {
	return oracle.Source{Input: int(p.GetInput()), Region: p.GetRegion(), Topic: p.GetTopic(), Partition: int(p.GetPartition())}
}

// Reached returns nil if all shards have reached ends. Otherwise its error changes whenever one of them comes nearer.
func (a Answer) Reached(ends Offsets) error {
	if len(a.Shards) == 0 {
		return errors.New("no shard has answered")
	}
	return errors.Join(lists.Map(a.Shards, func(shard *watershedv1.ShardState) error {
		if err := Behind(Points(shard), ends); err != nil {
			return fmt.Errorf("shard %d is %w", shard.GetShard(), err)
		}
		return nil
	})...)
}

// Render prints a row as the oracle does. Texts must need no escapes but those of JSON's own syntax.
func Render(columns *watershedv1.Columns, r *watershedv1.Row) Row {
	b := appendBound([]byte(`{"window_start":`), r.WindowStartMs)
	b = appendBound(append(b, `,"window_end":`...), r.WindowEndMs)
	b = append(appendMembers(append(b, `,"key":{`...), columns.GetKey(), r.GetKey()), '}')
	if len(r.GetValues()) > 0 {
		b = appendMembers(append(b, ','), columns.GetValues(), r.GetValues())
	}
	return Row{r, string(append(b, '}'))}
}

func appendBound(b []byte, ms *int64) []byte {
	if ms == nil {
		return append(b, "null"...)
	}
	layout := time.RFC3339
	if *ms%1000 != 0 {
		layout = "2006-01-02T15:04:05.000Z"
	}
	return append(time.UnixMilli(*ms).UTC().AppendFormat(append(b, '"'), layout), '"')
}

func appendMembers(b []byte, names []string, values []*watershedv1.Value) []byte {
	for i, v := range values {
		if i > 0 {
			b = append(b, ',')
		}
		if i < len(names) { // a value without a name matches no row
			b = strconv.AppendQuote(b, names[i])
		}
		b = appendValue(append(b, ':'), v)
	}
	return b
}

func appendValue(b []byte, v *watershedv1.Value) []byte {
	switch kind := v.GetKind().(type) {
	case *watershedv1.Value_Bool:
		return strconv.AppendBool(b, kind.Bool)
	case *watershedv1.Value_Int:
		return strconv.AppendInt(b, kind.Int, 10)
	case *watershedv1.Value_Float:
		text, _ := json.Marshal(kind.Float) // what is not finite is left out, and matches no row
		return append(b, text...)
	case *watershedv1.Value_Text:
		return strconv.AppendQuote(b, kind.Text)
	case *watershedv1.Value_Big:
		return append(b, kind.Big...)
	}
	return append(b, "null"...)
}

// Compare returns nil if rows are the oracle's, in its order and with its numbers of records as their revisions. Otherwise it
// returns a *stage.Mismatch.
func Compare(got []Row, want []oracle.Row) error {
	same := len(got) == len(want)
	for i := 0; same && i < len(got); i++ {
		same = got[i].Line == string(want[i].Line) && got[i].GetRevision() == uint64(want[i].Records)
	}
	if same {
		return nil
	}
	return CompareLines(lists.Map(got, func(r Row) string { return fmt.Sprint(r.Line, " revision ", r.GetRevision()) }),
		lists.Map(want, func(r oracle.Row) string { return fmt.Sprint(string(r.Line), " revision ", r.Records) }))
}

// shownLines is how many lines of each side a mismatch has.
const shownLines = 10

// CompareLines returns nil if two lists of rows are equal, and otherwise a *stage.Mismatch with rows that only one of them has.
func CompareLines(got, want []string) error {
	wrong, lacking := without(got, want), without(want, got)
	if len(wrong)+len(lacking) > 0 {
		m := &stage.Mismatch{Summary: fmt.Sprintf("%d of %d rows are not expected, and %d of %d expected rows are missing",
			len(wrong), len(got), len(lacking), len(want))}
		for i := range shownLines {
			if i < len(wrong) {
				m.Records = append(m.Records, "got  "+wrong[i])
			}
			if i < len(lacking) {
				m.Records = append(m.Records, "want "+lacking[i])
			}
		}
		return m
	}
	for i := range got {
		if got[i] != want[i] {
			return &stage.Mismatch{Summary: fmt.Sprintf("row %d is out of order", i+1), Records: []string{"got  " + got[i], "want " + want[i]}}
		}
	}
	return nil
}

// without returns a's lines, less one for each of b's.
func without(a, b []string) []string {
	count := map[string]int{}
	for _, line := range b {
		count[line]++
	}
	return lists.Filter(a, func(line string) bool {
		count[line]--
		return count[line] < 0
	})
}
