package rowquery

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Printed says what a query has printed.
type Printed struct {
	Rows   int
	More   bool                      // the limit has ended the scan
	Shards []*watershedv1.ShardState // what the rows reflect, unless More is set
}

// errMoreRows ends a scan at the first row beyond the limit.
var errMoreRows = errors.New("internal signal: the scan stops because the row limit is reached")

// Print prints the rows of a request as they arrive.
func (q *Query) Print(ctx context.Context, c *client.Client, request *watershedv1.ScanRequest, f output.Format, w io.Writer) (Printed, error) {
	request.Selection.OmitPoints = f != output.JSON // only the envelope shows them
	scan, err := c.Scan(ctx, request)
	if err != nil {
		return Printed{}, err
	}
	defer scan.Close()
	if q.Rank && (f == output.JSON || f == output.Lines) && slices.Contains(scan.Columns().GetValues(), "rank") {
		return Printed{}, mistakef("--rank: the job has a value named rank already; use --output table or csv")
	}
	if q.Begin != nil {
		q.Begin(scan.Columns())
	}
	p := output.NewRowPrinter(w, f, scan.Columns(), q.Rank)
	err = q.each(scan, func(row *watershedv1.Row, rank int) error {
		switch {
		case q.limit == 0 || p.Rows() < int(q.limit):
			return p.Add(row, rank)
		case f == output.JSON: // the envelope needs the summary, which follows the last row
			return nil
		}
		return errMoreRows
	})
	more := errors.Is(err, errMoreRows)
	if e := p.Finish(scan.Summary()); err == nil || more {
		err = e
	}
	return Printed{p.Rows(), more, scan.Summary().GetShards()}, err
}

// each calls f with the rows of a scan: in the order of their ranks with Rank, else as they come and with rank 0.
func (q *Query) each(scan *client.Scan, f func(row *watershedv1.Row, rank int) error) error {
	ranker := output.Ranker{By: slices.Index(scan.Columns().GetValues(), q.by), Each: f}
	add := ranker.Add
	if !q.Rank {
		add = func(row *watershedv1.Row) error { return f(row, 0) }
	}
	for scan.Next() {
		if err := add(scan.Row()); err != nil {
			return err
		}
	}
	if err := scan.Err(); err != nil {
		return err
	}
	return ranker.Flush()
}
