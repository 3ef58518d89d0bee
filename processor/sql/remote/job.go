package remote

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The places of a job's first columns. Its values, revision and complete follow the key.
const (
	windowStart = iota
	windowEnd
	firstKey
)

// lastColumns counts revision and complete.
const lastColumns = 2

// stateWithin bounds the wait for a state that the query can do without.
const stateWithin = time.Second

// job is a job as it was listed.
type job struct {
	state   watershedv1.StateServiceClient
	name    string
	stage   string // "" for the job's own rows
	listed  *watershedv1.Columns
	columns []query.Column
	region  string // whose rows are read of a regional job, unless the session names one
}

func (s source) job(ctx context.Context, listed *watershedv1.Job) (query.Relation, error) {
	j := &job{state: s.state, name: listed.GetName(), listed: listed.GetColumns()}
	if listed.GetPipe() {
		return query.Relation{Name: j.name, NoRows: j.name + " is a pipe, whose rows go to its topic alone"}, nil
	}
	if j.listed == nil {
		var err error
		j.listed, err = j.askColumns(ctx)
		if status.Code(err) == codes.FailedPrecondition {
			return query.Relation{Name: j.name, NoRows: status.Convert(err).Message()}, nil
		}
		if err != nil {
			return query.Relation{}, err
		}
	}
	j.setColumns(listedTypes(listed))
	r := query.Relation{Name: j.name, FromSQL: listed.GetFromSql(), Columns: j.columns, Own: j.own(), Edges: firstKey, Scan: j.scan, Part: j.part, Changes: j.changes()}
	if view := listed.GetViewName(); strict.JobName(view) == j.name { // else this is one of the job's generations
		r.View = view
	}
	if listed.GetRegional() != nil && s.locate != nil {
		r.Scan, r.Part, r.Changes = j.scanLocated(s.locate), j.partLocated(s.locate), nil
	}
	return r, nil
}

// setColumns derives the columns from those that are listed, and from their types in SQL.
func (j *job) setColumns(types map[string]sqltype.Type) {
	j.columns = slices.Concat(
		[]query.Column{{Name: "window_start", Type: timeType}, {Name: "window_end", Type: timeType}},
		columnsOf(j.listed.GetKey(), j.listed.GetKeyTypes(), true),
		columnsOf(j.listed.GetValues(), j.listed.GetValueTypes(), false),
		[]query.Column{{Name: "revision", Type: intType}, {Name: "complete", Type: boolType}})
	firstValue := firstKey + len(j.listed.GetKey())
	for i, c := range j.columns {
		isValue := i >= firstValue && i < len(j.columns)-lastColumns
		isOfKey := i >= len(j.columns)-lastColumns && slices.Contains(j.listed.GetKey(), c.Name)
		if !isValue && (isOfKey || slices.Contains(j.listed.GetValues(), c.Name)) { // the job's own column has the name
			j.columns[i].Name = "row_" + c.Name
		}
	}
	for i, c := range j.columns {
		if declared, ok := types[c.Name]; ok {
			j.columns[i].Type = refined(c.Type, declared, j.isUntyped(i))
		}
	}
}

// isUntyped reports whether the job does not determine how the values of a column are held.
func (j *job) isUntyped(column int) bool {
	types := slices.Concat(j.listed.GetKeyTypes(), j.listed.GetValueTypes())
	at := column - firstKey
	return at >= 0 && at < len(types) && types[at].GetKind() == watershedv1.ColumnType_KIND_ANY
}

// own returns the relation's Own.
func (j *job) own() (positions []int) {
	for _, name := range j.listed.GetOwn() {
		for i, c := range j.columns {
			if c.Name == name && !slices.Contains(positions, i) { // a key may be named like a bound
				positions = append(positions, i)
				break
			}
		}
	}
	return positions
}

// part is the relation's Part.
func (j *job) part(ctx context.Context, name string) (_ query.Relation, err error) {
	part := &job{state: j.state, name: j.name, stage: name, region: j.region}
	part.listed, err = part.askColumns(ctx)
	if status.Code(err) == codes.InvalidArgument {
		return query.Relation{NoRows: status.Convert(err).Message()}, nil
	}
	if err != nil {
		return query.Relation{}, err
	}
	part.setColumns(nil)
	return query.Relation{Name: j.name + "." + name, Columns: part.columns, Scan: part.scan, Changes: part.changes()}, nil
}

// located returns a regional job at a node that has its rows.
func (j *job) located(ctx context.Context, locate Locate) (*job, error) {
	conn, region, err := locate(ctx, j.nothing())
	if err != nil {
		return nil, err
	}
	there := *j
	there.state = watershedv1.NewStateServiceClient(conn)
	there.region = region
	return &there, nil
}

// partLocated returns the Part of a regional job.
func (j *job) partLocated(locate Locate) func(context.Context, string) (query.Relation, error) {
	return func(ctx context.Context, name string) (query.Relation, error) {
		there, err := j.located(ctx, locate)
		if err != nil {
			return query.Relation{}, err
		}
		return there.part(ctx, name)
	}
}

// scanLocated returns the Scan of a regional job. It looks for the node at the first scan, since the catalog lists jobs that nobody reads.
func (j *job) scanLocated(locate Locate) func(context.Context, query.Scan) error {
	var found atomic.Pointer[job]
	return func(ctx context.Context, s query.Scan) error {
		if found.Load() == nil {
			there, err := j.located(ctx, locate)
			if err != nil {
				return scanError(err)
			}
			found.Store(there)
		}
		return found.Load().scan(ctx, s)
	}
}

// askColumns returns the columns of a stage, or of a job that is listed without them, as one with a fold is.
func (j *job) askColumns(ctx context.Context) (*watershedv1.Columns, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := j.state.Scan(ctx, &watershedv1.ScanRequest{Selection: j.nothing()})
	if err != nil {
		return nil, err
	}
	first, err := stream.Recv()
	if err == nil && first.GetColumns() == nil || errors.Is(err, io.EOF) {
		err = errCutShort
	}
	return first.GetColumns(), err
}

// nothing returns a selection that costs a node little: of no window, and from any replica.
func (j *job) nothing() *watershedv1.Selection {
	return &watershedv1.Selection{
		Job: j.name, Stage: j.stage, Region: j.region, FromMs: new(int64(0)), ToMs: new(int64(0)), OmitPoints: true, Consistency: watershedv1.Consistency_CONSISTENCY_LOCAL,
	}
}

func columnsOf(names []string, types []*watershedv1.ColumnType, key bool) []query.Column {
	columns := make([]query.Column, len(names))
	for i, name := range names {
		columns[i] = query.Column{Name: name, Type: typeOf(typeAt(types, i), key)}
	}
	return columns
}

// typeAt returns nil, which is of KIND_ANY, for a type that the node has not sent.
func typeAt(types []*watershedv1.ColumnType, i int) *watershedv1.ColumnType {
	if i < len(types) {
		return types[i]
	}
	return nil
}

// check fails if an answer has other columns than the job was listed with.
func (j *job) check(c *watershedv1.Columns) error {
	same := func(a, b []*watershedv1.ColumnType) bool {
		return len(a) == 0 || len(b) == 0 || slices.EqualFunc(a, b, func(x, y *watershedv1.ColumnType) bool { return proto.Equal(x, y) })
	}
	if slices.Equal(c.GetKey(), j.listed.GetKey()) && slices.Equal(c.GetValues(), j.listed.GetValues()) &&
		same(c.GetKeyTypes(), j.listed.GetKeyTypes()) && same(c.GetValueTypes(), j.listed.GetValueTypes()) {
		return nil
	}
	return query.ErrChanged
}

// scan is the relation's Scan.
func (j *job) scan(ctx context.Context, s query.Scan) error {
	r := &reading{job: j, Scan: s, row: make([]crdt.Value, len(j.columns))}
	err := r.run(ctx)
	if errors.Is(err, query.ErrEnough) && !r.heard {
		r.askState(ctx)
	}
	if len(r.missing) > 0 {
		s.Notice(cutOff(r.missing))
	}
	if code := status.Code(err); code == codes.InvalidArgument || code == codes.FailedPrecondition || code == codes.Aborted {
		// The job may have another key now, or a fold.
		if now, failed := j.askColumns(ctx); failed == nil && j.check(now) != nil {
			return query.ErrChanged
		}
	}
	if status.Code(err) == codes.Aborted {
		return status.Errorf(codes.Aborted, "job %s has switched to another version during the query: run the query again", j.name)
	}
	return scanError(err)
}

// reading is one scan of a job.
type reading struct {
	*job
	query.Scan
	row        []crdt.Value
	start, end *int64   // of the window that row has
	heard      bool     // a shard has told its state
	missing    []string // regions that can't be reached
	timeline   []byte   // of the first answer: all keys are read from it
}

func (r *reading) run(ctx context.Context) error {
	keys, whole := r.wholeKeys(r.Bounds)
	if !whole {
		return r.stream(ctx, r.selection(r.Scan, r.filters(r.Bounds)))
	}
	for _, key := range keys {
		sel := r.selection(r.Scan, key)
		sel.Timeline = r.timeline
		if err := r.get(ctx, sel); err != nil {
			return err
		}
	}
	return nil
}

// get reads the rows of one key.
func (r *reading) get(ctx context.Context, sel *watershedv1.Selection) error {
	var header metadata.MD
	answer, err := r.state.Get(ctx, &watershedv1.GetRequest{Selection: sel}, largeAnswers, grpc.Header(&header))
	warnIfStale(r.Scan, header)
	if status.Code(err) == codes.ResourceExhausted { // more rows than one answer holds
		return r.stream(ctx, sel)
	}
	if err != nil {
		return err
	}
	if err := r.check(answer.GetColumns()); err != nil {
		return err
	}
	r.note(answer.GetShard())
	return r.pass(answer.GetRows())
}

func (r *reading) stream(ctx context.Context, sel *watershedv1.Selection) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := r.state.Scan(ctx, &watershedv1.ScanRequest{Selection: sel}, largeAnswers)
	if err == nil {
		warnIfStreamStale(r.Scan, stream)
	}
	for err == nil {
		var m *watershedv1.ScanResponse
		m, err = stream.Recv()
		switch part := m.GetPart().(type) {
		case *watershedv1.ScanResponse_Columns:
			err = r.check(part.Columns)
		case *watershedv1.ScanResponse_Rows:
			err = r.pass(part.Rows.GetRows())
		case *watershedv1.ScanResponse_Summary:
			r.note(part.Summary.GetShards()...)
			_, _ = stream.Recv() // the end of the stream, lest the node count the call as cancelled
			return nil
		}
	}
	return early(err)
}

// pass gives rows to the query.
func (r *reading) pass(rows []*watershedv1.Row) error {
	for _, m := range rows {
		if err := r.fill(m); err != nil {
			return err
		}
		if err := r.Row(r.row); err != nil {
			return err
		}
	}
	return nil
}

// fill makes r.row that of a message. Of a retraction, only the window and the key count.
func (r *reading) fill(m *watershedv1.Row) error {
	if len(m.GetKey()) != len(r.listed.GetKey()) || !m.GetRetracted() && len(m.GetValues()) != len(r.listed.GetValues()) {
		return query.ErrChanged
	}
	if m.WindowEndMs == nil {
		r.row[windowStart], r.row[windowEnd], r.end = crdt.Null(), crdt.Null(), nil
	} else if r.end == nil || *r.start != m.GetWindowStartMs() || *r.end != m.GetWindowEndMs() {
		r.start, r.end = new(m.GetWindowStartMs()), m.WindowEndMs
		r.row[windowStart], r.row[windowEnd] = query.Time(*r.start), query.Time(*r.end)
	}
	unpackTimes(m.GetValues(), r.listed.GetValueTypes())
	i := firstKey
	for _, values := range [...][]*watershedv1.Value{m.GetKey(), m.GetValues()} {
		for _, value := range values {
			v, err := read(value, r.columns[i].Type)
			if err != nil {
				return err
			}
			r.row[i] = v
			i++
		}
	}
	r.row[i], r.row[i+1] = crdt.Int(int64(m.GetRevision())), crdt.Bool(m.GetComplete())
	return nil
}

func (r *reading) note(states ...*watershedv1.ShardState) {
	r.heard = true
	for _, state := range states {
		r.missing = append(r.missing, state.GetMissing()...)
		r.timeline = state.GetTimeline()
	}
	slices.Sort(r.missing)
	r.missing = slices.Compact(r.missing)
}

// askState asks one shard for its state, since a scan that is stopped early does not get the states at its end. The query has all its
// rows, so it does not fail if there is no answer.
func (r *reading) askState(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stateWithin)
	defer cancel()
	sel := r.nothing()
	sel.Key = lists.Map(r.listed.GetKey(), func(name string) *watershedv1.KeyFilter {
		return &watershedv1.KeyFilter{Name: name, Value: apivalue.Of(crdt.Null()), Exact: true}
	})
	if answer, err := r.state.Get(ctx, &watershedv1.GetRequest{Selection: sel}, largeAnswers); err == nil {
		r.note(answer.GetShard())
	}
}
