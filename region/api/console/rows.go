package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/output"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// A page reads a job's rows every two seconds, so it reads few, however many there are.
const (
	scannedRows  = 1000 // in one scan
	scannedBytes = 2 << 20
	shownRows    = 50
	enoughRows   = 12 // fill the table, so earlier windows are not read
	shownValues  = 20
	chartedKeys  = 5
	chartedSteps = 40 // windows
)

// liveRows is the newest rows of a job that match a filter.
type liveRows struct {
	Filter  []field  // one for each member of the key
	Values  []string // those that can be charted
	Charted string
	Chart   *chart
	Grid    grid
	Notes   []string // what is left out
	Problem string

	state   watershedv1.StateServiceClient
	job     string
	region  string // of the node, which the page names
	columns *watershedv1.Columns
	dates   []string // columns whose times stand for days
	step    int64
}

// Filtered reports whether the visitor has asked for some keys.
func (r *liveRows) Filtered() bool {
	return slices.ContainsFunc(r.Filter, func(f field) bool { return f.Value != "" })
}

// liveRows reads a job's newest rows. step is the distance of its window ends in ms, or 0.
func (v *visit) liveRows(shown *watershedv1.ShowJobResponse, step int64) *liveRows {
	ctx, cancel := context.WithTimeout(v.ctx, partWait)
	defer cancel()
	r := &liveRows{state: watershedv1.NewStateServiceClient(v.api), job: shown.GetJob().GetName(), region: v.who.GetRegion(),
		columns: shown.GetJob().GetColumns(), dates: shown.GetJob().GetDates(), step: step}
	if shown.GetJob().GetRegional() != nil {
		r.Notes = append(r.Notes, "The job is regional: these are only the rows of "+v.who.GetRegion()+".")
	}
	var filters []*watershedv1.KeyFilter
	for _, name := range r.columns.GetKey() {
		f := field{Name: "key." + name, Label: name, Value: v.Form.Get("key." + name)}
		r.Filter = append(r.Filter, f)
		wanted := strings.ToValidUTF8(f.Value, "\ufffd")
		if _, err := time.Parse(time.DateOnly, wanted); err == nil && slices.Contains(r.dates, name) {
			wanted += midnight
		}
		if wanted != "" {
			filters = append(filters, &watershedv1.KeyFilter{Name: name, Value: apivalue.Of(crdt.Text(wanted))})
		}
	}
	watermark := int64(crdt.MinTime)
	if len(shown.GetShards()) > 0 {
		watermark = output.LeastWatermark(shown.GetShards())
	}
	rows, cut, err := r.newest(ctx, filters, watermark)
	if err == nil {
		r.chooseValue(rows, v.Form.Get("chart"))
		r.fillGrid(v, rows, cut)
		err = r.draw(ctx, rows)
	}
	if err != nil {
		r.Problem = "The rows can't be read: " + status.Convert(err).Message()
	}
	return r
}

// newest returns the rows of the open windows and of the last closed one, the newest window first. It looks further back while those
// are few. cut says that the windows have more rows.
func (r *liveRows) newest(ctx context.Context, key []*watershedv1.KeyFilter, watermark int64) (rows []*watershedv1.Row, cut bool, err error) {
	starts := []*int64{nil}
	if r.step > 0 && watermark > crdt.MinTime && watermark < crdt.MaxTime {
		starts = []*int64{new(watermark - r.step), new(watermark - chartedSteps*r.step), nil}
	}
	for i, after := range starts {
		if len(rows) >= enoughRows || cut || after == nil && len(rows) > 0 {
			break
		}
		more, tooMany, err := r.scan(ctx, key, after)
		if tooMany && len(rows) == 0 && i > 0 {
			more, tooMany, err = r.lastRows(ctx, key, more, *starts[i-1])
		}
		if err != nil {
			return nil, false, err
		}
		if tooMany && len(rows) > 0 { // a scan that is cut lacks the newest
			break
		}
		rows, cut = more, tooMany
	}
	slices.SortStableFunc(rows, func(a, b *watershedv1.Row) int { return cmp.Compare(b.GetWindowEndMs(), a.GetWindowEndMs()) })
	return rows, cut, nil
}

// lastRows finds the newest rows, given those of a scan that was cut, and a time after which no window has any. A scan that finds
// nothing costs little, so it goes back from that time in steps that double, but never further than halfway.
func (r *liveRows) lastRows(ctx context.Context, key []*watershedv1.KeyFilter, rows []*watershedv1.Row, none int64) (_ []*watershedv1.Row, cut bool, _ error) {
	many := rows[0].GetWindowEndMs() - 1
	for back := chartedSteps * r.step; none-many > r.step; back *= 2 {
		back = min(back, (none-many)/2)
		after := none - back
		more, tooMany, err := r.scan(ctx, key, &after)
		switch {
		case tooMany:
			rows = more
			many = after
		case err != nil || len(more) > 0:
			return more, false, err
		default:
			none = after
		}
	}
	return rows, true, nil
}

// scan returns the first rows of the windows that end after a time. It reads any replica, so it needs no majority and hurries no worker.
func (r *liveRows) scan(ctx context.Context, key []*watershedv1.KeyFilter, after *int64) (rows []*watershedv1.Row, cut bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := r.state.Scan(ctx, &watershedv1.ScanRequest{Selection: &watershedv1.Selection{
		Job: r.job, Region: r.region, Key: key, EndsAfterMs: after, Consistency: watershedv1.Consistency_CONSISTENCY_LOCAL, OmitPoints: true,
		OnlyRetained: true,
	}})
	for bytes := 0; err == nil; {
		var m *watershedv1.ScanResponse
		m, err = stream.Recv()
		if c := m.GetColumns(); c != nil && !(slices.Equal(c.GetKey(), r.columns.GetKey()) && slices.Equal(c.GetValues(), r.columns.GetValues())) {
			return nil, false, fmt.Errorf("the columns of job %s changed while its rows were being read: reload the page", r.job)
		}
		for _, row := range m.GetRows().GetRows() {
			if len(rows) >= scannedRows || bytes >= scannedBytes {
				return rows, true, nil
			}
			if len(row.GetKey()) != len(r.columns.GetKey()) || len(row.GetValues()) != len(r.columns.GetValues()) {
				return nil, false, output.ErrRow
			}
			rows, bytes = append(rows, row), bytes+proto.Size(row)
		}
		if m.GetSummary() != nil {
			_, _ = stream.Recv() // the end of the stream, lest the node count the call as cancelled
			return rows, false, nil
		}
	}
	return nil, false, err
}

// valueOf reads a value of a row. One that only a newer build knows is shown as that.
func valueOf(v *watershedv1.Value) crdt.Value {
	x, err := apivalue.Read(v)
	if err != nil {
		return crdt.Text("(" + err.Error() + ")")
	}
	return x
}

// midnight follows the day in the stored form of a date.
const midnight = "T00:00:00.000Z"

// asDate returns a value without its time of day, if its column has dates.
func (r *liveRows) asDate(column string, v crdt.Value) crdt.Value {
	if v.Kind() != crdt.KindText || !slices.Contains(r.dates, column) {
		return v
	}
	return crdt.Text(strings.TrimSuffix(v.Text(), midnight))
}

// chooseValue finds the values that are numbers, and charts the wanted one, or else the first.
func (r *liveRows) chooseValue(rows []*watershedv1.Row, wanted string) {
	if r.columns.GetSelected() { // they are records, of which a key has one
		return
	}
	for i, name := range r.columns.GetValues() {
		if slices.ContainsFunc(rows[:min(len(rows), shownRows)], func(row *watershedv1.Row) bool {
			_, ok := numberOf(valueOf(row.GetValues()[i]))
			return ok
		}) {
			r.Values = append(r.Values, name)
		}
	}
	if len(r.Values) > 0 {
		r.Charted = r.Values[max(slices.Index(r.Values, wanted), 0)]
	}
}

func (r *liveRows) fillGrid(v *visit, rows []*watershedv1.Row, cut bool) {
	var values []int
	for i, name := range r.columns.GetValues() {
		if i < shownValues || name == r.Charted {
			values = append(values, i)
		}
	}
	names := slices.Concat(r.columns.GetKey(), lists.Map(values, func(i int) string { return r.columns.GetValues()[i] }))
	if !r.columns.GetGlobal() {
		names = slices.Concat([]string{"Window, in UTC"}, names, []string{"State"})
	}
	r.Grid = grid{Label: "Rows", Columns: lists.Map(names, func(name string) gridColumn { return gridColumn{Name: name} })}
	for _, row := range rows[:min(len(rows), shownRows)] {
		var cells []gridCell
		for i, member := range row.GetKey() {
			shown := r.asDate(r.columns.GetKey()[i], valueOf(member))
			c, text := valueCell(shown), member.GetText()
			if text != "" {
				text = shown.Text()
			}
			if text = cmp.Or(text, c.Text); text == c.Text && text != `""` && r.Filter[i].Value == "" {
				c.Link = v.with(r.Filter[i].Name, text) + "#rows"
			}
			cells = append(cells, c)
		}
		for _, i := range values {
			cells = append(cells, roundedCell(r.asDate(r.columns.GetValues()[i], valueOf(row.GetValues()[i]))))
		}
		if !r.columns.GetGlobal() {
			state := map[bool]gridCell{true: {Text: "complete", Class: "quiet"}, false: {Text: "open"}}[row.GetComplete()]
			cells = slices.Concat([]gridCell{{Text: windowText(row), Class: "quiet"}}, cells, []gridCell{state})
		}
		r.Grid.add(cells)
	}
	switch {
	case cut:
		r.Notes = append(r.Notes, fmt.Sprintf("There are more rows than this page reads. It shows and charts some of the first %s: filter by key to see others.", count(len(rows))))
	case len(rows) > shownRows:
		r.Notes = append(r.Notes, fmt.Sprintf("The newest %d rows.", shownRows))
	}
	if all := len(r.columns.GetValues()); len(values) < all {
		r.Notes = append(r.Notes, fmt.Sprintf("%d of %s values.", len(values), count(all)))
	}
}

// windowText writes a row's window, without days that go without saying.
func windowText(row *watershedv1.Row) string {
	const layout = "2006-01-02 15:04:05.999"
	start, end := time.UnixMilli(row.GetWindowStartMs()).UTC().Format(layout), time.UnixMilli(row.GetWindowEndMs()).UTC().Format(layout)
	day, _, _ := strings.Cut(start, " ")
	return strings.TrimPrefix(start, time.Now().UTC().Format(time.DateOnly+" ")) + " – " + strings.TrimPrefix(end, day+" ")
}

// draw charts the keys that have the greatest sums among rows. It reads the earlier windows of these keys alone.
func (r *liveRows) draw(ctx context.Context, rows []*watershedv1.Row) error {
	if r.Charted == "" {
		return nil
	}
	value := slices.Index(r.columns.GetValues(), r.Charted)
	keys := greatestKeys(rows, value)
	all := make([]series, min(len(keys), chartedKeys))
	var after int64
	if r.step > 0 {
		after = rows[0].GetWindowEndMs() - chartedSteps*r.step
	}
	for i := range all {
		history := keys[i]
		if r.step > 0 {
			var filters []*watershedv1.KeyFilter
			for m, member := range history[0].GetKey() {
				filters = append(filters, &watershedv1.KeyFilter{Name: r.columns.GetKey()[m], Value: member, Exact: true})
			}
			var err error
			if history, _, err = r.scan(ctx, filters, &after); err != nil {
				return err
			}
		}
		all[i].Key = cmp.Or(keyLabel(keys[i][0]), "all records")
		for _, row := range history {
			v := valueOf(row.GetValues()[value])
			if y, ok := numberOf(v); ok {
				all[i].points = append(all[i].points, point{row.GetWindowEndMs(), y, roundedCell(v).Text, row.GetComplete()})
			}
		}
	}
	r.Chart = newChart(r.Charted, all, r.step)
	if len(keys) > len(all) && r.Chart != nil {
		r.Chart.Title += fmt.Sprintf(", of the %d greatest keys", len(all))
	}
	return nil
}

func keyLabel(row *watershedv1.Row) string {
	return strings.Join(lists.Map(row.GetKey(), func(v *watershedv1.Value) string { return valueCell(valueOf(v)).Text }), " · ")
}

// greatestKeys groups rows by key, and sorts the keys by the sum of a value.
func greatestKeys(rows []*watershedv1.Row, value int) [][]*watershedv1.Row {
	byKey, sums := map[string][]*watershedv1.Row{}, map[string]float64{}
	var keys []string
	for _, row := range rows {
		var id []byte
		for _, member := range row.GetKey() {
			id = append(valueOf(member).AppendJSON(id), ',')
		}
		key := string(id)
		if byKey[key] == nil {
			keys = append(keys, key)
		}
		y, _ := numberOf(valueOf(row.GetValues()[value]))
		byKey[key], sums[key] = append(byKey[key], row), sums[key]+y
	}
	slices.SortStableFunc(keys, func(a, b string) int { return cmp.Compare(sums[b], sums[a]) })
	return lists.Map(keys, func(key string) []*watershedv1.Row { return byKey[key] })
}
