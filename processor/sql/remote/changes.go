package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/proto/subscriber"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// resumeWithin is how long a subscription tries to go on without hearing of any row. Then its client should ask another node.
const resumeWithin = 30 * time.Second

// changes returns the job as a subscriber sees it. It lacks revision, which means something else in a watch, and the columns that say
// nothing without windows.
func (j *job) changes() *query.Changes {
	revision := len(j.columns) - lastColumns
	key := len(j.listed.GetKey())
	if !j.listed.GetGlobal() {
		key += firstKey
	}
	var places []int
	for i := range j.columns {
		if firstKey <= i && i < revision || i != revision && !j.listed.GetGlobal() {
			places = append(places, i)
		}
	}
	return &query.Changes{
		Columns: lists.Map(places, func(i int) query.Column { return j.columns[i] }),
		Key:     key,
		Follow: func(ctx context.Context, asked query.Following) error {
			f := &following{Following: asked, places: places, shown: make([]crdt.Value, len(places))}
			f.reading = reading{job: j, row: make([]crdt.Value, len(j.columns))}
			f.reading.Scan = query.Scan{Bounds: make([]query.Bound, len(j.columns)), Notice: asked.Notice, Region: asked.Region}
			for i, place := range places {
				f.reading.Bounds[place] = asked.Bounds[i]
			}
			f.keys = subscriber.New(asked.Memory, f.judge)
			defer f.keys.Close()
			return scanError(f.run(ctx))
		},
	}
}

// following is one subscription to a job.
type following struct {
	query.Following
	reading reading
	places  []int // of the subscriber's columns among the job's
	shown   []crdt.Value
	keys    *subscriber.Keys
	broken  time.Time // since when no watch has worked; else zero
}

// run watches the job, and again after each interruption.
func (f *following) run(ctx context.Context) error {
	backoff := clock.Backoff{First: 50 * time.Millisecond, Last: time.Second}
	for {
		err := f.watch(ctx)
		switch code := status.Code(err); {
		case ctx.Err() != nil:
			return err
		case code == codes.InvalidArgument || code == codes.FailedPrecondition: // the job may have another key now, or a fold
			if now, failed := f.reading.askColumns(ctx); failed == nil && f.reading.check(now) != nil {
				return query.ErrChanged
			}
			return err
		case code != codes.Unavailable && code != codes.DeadlineExceeded && code != codes.Canceled:
			return err
		case f.broken.IsZero():
			f.broken = time.Now()
			f.Interrupted(errors.New(status.Convert(err).Message()))
		case time.Since(f.broken) >= resumeWithin:
			return status.Errorf(codes.Unavailable, "the subscription could not go on within %s: %s", resumeWithin, status.Convert(err).Message())
		}
		if !backoff.Sleep(ctx) {
			return ctx.Err()
		}
	}
}

// watch passes on the rows of one watch, and returns why it has ended.
func (f *following) watch(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := &f.reading
	stream, err := r.state.Watch(ctx, &watershedv1.WatchRequest{Selection: r.selection(r.Scan, r.filters(r.Bounds)), Snapshot: true}, largeAnswers)
	for err == nil {
		var m *watershedv1.WatchResponse
		if m, err = stream.Recv(); err == nil {
			err = f.take(m)
		}
	}
	return early(err)
}

func (f *following) take(m *watershedv1.WatchResponse) error {
	if c := m.GetColumns(); c == nil {
		f.broken = time.Time{}
	} else if c.GetGlobal() != f.reading.listed.GetGlobal() {
		return query.ErrChanged
	} else if err := f.reading.check(c); err != nil {
		return err
	}
	if missing := m.GetShard().GetMissing(); len(missing) > 0 {
		f.Notice(cutOff(slices.Sorted(slices.Values(missing))))
	}
	if err := f.keys.Take(m); err != nil {
		return err
	}
	for row, err := range f.keys.Rows() {
		if err == nil {
			err = f.pass(row)
		}
		if err != nil {
			return err
		}
	}
	if f.keys.Synced() {
		return f.Synced()
	}
	return nil
}

func (f *following) pass(m *watershedv1.Row) error {
	if !m.GetRetracted() {
		return f.Upsert()
	}
	if err := f.fill(m); err != nil {
		return err
	}
	return f.Delete(f.shown)
}

func (f *following) judge(m *watershedv1.Row) (sum uint64, wanted bool, _ error) {
	if err := f.fill(m); err != nil {
		return 0, false, err
	}
	return f.Judge(f.shown)
}

// fill makes f.shown the row of a message.
func (f *following) fill(m *watershedv1.Row) error {
	if err := f.reading.fill(m); err != nil {
		return err
	}
	for i, place := range f.places {
		f.shown[i] = f.reading.row[place]
	}
	return nil
}

// cutOff returns the notice of regions that can't be reached.
func cutOff(regions []string) string {
	return fmt.Sprintf("this region is cut off from %s: the rows may lack records from there", strings.Join(regions, ", "))
}
