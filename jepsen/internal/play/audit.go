package play

import (
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// audit has the deployment compare the cells of all jobs between its regions, and with their logs. The workloads have judged the rows
// from outside, so this also finds an audit that sees a difference where there is none.
func (p *Play) audit(ctx context.Context) {
	s := p.stage
	c, err := s.Client(s.Cluster.DataRegions()[0].Nodes)
	if err != nil {
		s.Verdicts.Undecided(verdict.Convergence, fmt.Sprint("the audit: ", err))
		return
	}
	audited := map[string]bool{} // many jobs with many partitions take longer than one try
	s.Eventually(ctx, verdict.Drain, "the audit of all jobs", func(ctx context.Context) error {
		jobs, err := c.ListJobs(ctx)
		for _, j := range jobs {
			if name := j.GetName(); err == nil && !audited[name] {
				err = auditJob(ctx, c, name, s.Verdicts)
				audited[name] = err == nil
			}
		}
		if err != nil {
			err = fmt.Errorf("after %d of %d: %w", lists.Count(jobs, func(j *watershedv1.Job) bool { return audited[j.GetName()] }), len(jobs), err)
		}
		if status.Code(err) == codes.Unimplemented { // the binary has no audit
			return nil
		}
		return err
	})
}

func auditJob(ctx context.Context, c *client.Client, name string, book *verdict.Book) error {
	compared, err := c.Audit(ctx, &watershedv1.AuditRequest{Name: name}, nil)
	if err != nil {
		return err
	}
	recounted, err := c.Recount(ctx, &watershedv1.AuditRequest{Name: name}, nil)
	if err != nil {
		return err
	}
	judgeAudit(book, "the audit of "+name, compared)
	judgeAudit(book, "the recount of "+name, recounted)
	return nil
}

func judgeAudit(book *verdict.Book, what string, report *watershedv1.AuditReport) {
	if found := report.GetDifferences(); len(found) > 0 {
		book.Violated(verdict.Convergence, fmt.Sprintf("%s finds %d differences", what, len(found)), lists.Map(found, (*watershedv1.AuditDifference).String)...)
		return
	}
	book.Held(verdict.Convergence, int(report.GetCells()))
}
