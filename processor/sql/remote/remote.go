// Package remote gives jobs and tables to queries. It reads them through the public gRPC API, so SQL has that API's roles and limits.
package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// largeAnswers lets a call take the largest message that a node sends.
var largeAnswers = grpc.MaxCallRecvMsgSize(64 << 20)

// New returns the jobs and tables of the node behind conn. A token travels in the outgoing metadata of each call's context, or in conn.
func New(conn grpc.ClientConnInterface) query.Source { return NewLocating(conn, nil) }

// Locate returns a connection to a node that has the wanted rows of a regional job, and the region that the caller has named. probe selects no rows of that job.
type Locate func(ctx context.Context, probe *watershedv1.Selection) (conn grpc.ClientConnInterface, region string, err error)

// NewLocating is New for a caller with nodes in several regions. It reads each regional job where locate says, unless that is nil.
func NewLocating(conn grpc.ClientConnInterface, locate Locate) query.Source {
	return source{watershedv1.NewJobServiceClient(conn), watershedv1.NewPipeServiceClient(conn),
		watershedv1.NewTableServiceClient(conn), watershedv1.NewStateServiceClient(conn), locate}
}

type source struct {
	jobs   watershedv1.JobServiceClient
	pipes  watershedv1.PipeServiceClient
	tables watershedv1.TableServiceClient
	state  watershedv1.StateServiceClient
	locate Locate
}

// Relations implements query.Source. A table that has the name of a job is listed as NAME_table, which no job or table can be called.
func (s source) Relations(ctx context.Context) ([]query.Relation, error) { return s.Find(ctx, "") }

// Find implements query.Finder. Without a name it lists all.
func (s source) Find(ctx context.Context, name string) ([]query.Relation, error) {
	jobs, err := lists.Paged((*watershedv1.Job).GetName, func(after string) ([]*watershedv1.Job, bool, error) {
		page, err := s.jobs.List(ctx, &watershedv1.ListJobsRequest{WithPipes: true, FilesOnly: true, Generations: true, After: &after, Only: name}, largeAnswers)
		return page.GetJobs(), page.GetMore(), err
	})
	if err != nil {
		return nil, err
	}
	tables, err := s.tables.List(ctx, &watershedv1.ListTablesRequest{}, largeAnswers)
	if err != nil {
		return nil, err
	}
	var all []query.Relation
	taken := map[string]bool{}
	for _, j := range withServing(jobs) {
		r, err := s.job(ctx, j)
		if status.Code(err) == codes.NotFound { // deleted since it was listed
			continue
		}
		if err != nil {
			return nil, err
		}
		r.Definition = func(ctx context.Context) (string, error) { return s.definition(ctx, j) }
		all, taken[r.Name] = append(all, r), true
	}
	for _, t := range tables.GetTables() {
		r := s.table(t)
		if taken[r.Name] {
			r.Name += "_table"
		}
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b query.Relation) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

// definition returns the SQL of a listed job or pipe, or else its job file.
func (s source) definition(ctx context.Context, listed *watershedv1.Job) (string, error) {
	show := s.jobs.Show
	if listed.GetPipe() {
		show = s.pipes.Show
	}
	shown, err := show(ctx, &watershedv1.ShowJobRequest{Name: listed.GetName(), OmitPoints: true}, largeAnswers)
	return cmp.Or(shown.GetJob().GetSql(), string(shown.GetJob().GetFile())), err
}

// withServing adds the serving generation of each job that has had several, under its own name. The list has it only under the job's.
func withServing(jobs []*watershedv1.Job) []*watershedv1.Job {
	for _, j := range jobs {
		l := j.GetLineage()
		if j.GetName() != l.GetJob() || len(l.GetTimeline()) == 0 {
			continue
		}
		name := l.GetTimeline()[len(l.GetTimeline())-1].GetGeneration()
		first := len(l.GetGenerations()) == 1 && name == j.GetName()+"-v1"
		if !first && !slices.ContainsFunc(jobs, func(other *watershedv1.Job) bool { return other.GetName() == name }) {
			jobs = append(jobs, &watershedv1.Job{Name: name, Columns: j.GetColumns(), FromSql: j.GetFromSql(), Types: j.GetTypes(), Dates: j.GetDates(), Documents: j.GetDocuments(),
				Regional: j.GetRegional()})
		}
	}
	return jobs
}

// scanError returns the error of a read as a query.Relation's Scan does.
func scanError(err error) error {
	if status.Code(err) == codes.NotFound {
		return query.ErrGone
	}
	return err
}

// errCutShort is the error of a stream that ends before its last message.
var errCutShort = status.Error(codes.Unavailable, "the node's response ended before its last row: run the query again")

// early returns the error of a stream that has ended before its last message.
func early(err error) error {
	if !errors.Is(err, io.EOF) {
		return err
	}
	return errCutShort
}
