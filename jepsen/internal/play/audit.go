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

// recountedSources is how many partitions are enough for the recounts of one play, which open one after the other.
const recountedSources = 256

// audit has the deployment compare the cells of all jobs between its regions, and with their logs. The workloads have judged the rows
// from outside, so this also finds an audit that sees a difference where there is none.
func (p *Play) audit(ctx context.Context) {
	s := p.stage
	c, err := s.Client(s.Cluster.DataRegions()[0].Nodes)
	if err != nil {
		s.Verdicts.Undecided(verdict.Convergence, fmt.Sprint("the audit: ", err))
		return
	}
	a := auditor{client: c, book: s.Verdicts, done: map[string]bool{}}
	s.Eventually(ctx, verdict.Drain, "the audit of all jobs", func(ctx context.Context) error {
		jobs, err := c.ListJobs(ctx)
		for _, j := range jobs {
			if err == nil && !a.done[j.GetName()] && !j.GetRegional().GetElsewhere() {
				err = a.audit(ctx, j.GetName())
			}
		}
		if err == nil || status.Code(err) == codes.Unimplemented { // the binary has no audit
			return nil
		}
		return fmt.Errorf("after %d of %d: %w", len(a.done), len(jobs), err)
	})
}

// auditor keeps its progress, since many jobs take longer than one try.
type auditor struct {
	client  *client.Client
	book    *verdict.Book
	done    map[string]bool
	sources int // that were recounted
}

func (a *auditor) audit(ctx context.Context, name string) error {
	compared, err := a.client.Audit(ctx, &watershedv1.AuditRequest{Name: name}, nil)
	if err != nil {
		return err
	}
	if a.sources < recountedSources {
		recounted, err := a.client.Recount(ctx, &watershedv1.AuditRequest{Name: name}, nil)
		if err != nil {
			return err
		}
		a.sources += int(recounted.GetSources())
		judgeAudit(a.book, "the recount of "+name, recounted)
	}
	judgeAudit(a.book, "the audit of "+name, compared)
	a.done[name] = true
	return nil
}

func judgeAudit(book *verdict.Book, what string, report *watershedv1.AuditReport) {
	if found := report.GetDifferences(); len(found) > 0 {
		book.Violated(verdict.Convergence, fmt.Sprintf("%s finds %d differences", what, len(found)), lists.Map(found, (*watershedv1.AuditDifference).String)...)
		return
	}
	book.Held(verdict.Convergence, int(report.GetCells()))
}
