package replays

import (
	"cmp"
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Deployment lets sqljob.OpenAt ask a client's nodes, so that unchanged SQL needs no replay.
func Deployment(ctx context.Context, c *client.Client) sqljob.Deployment {
	return sqljob.Deployment{
		Running: func(j *plan.Plan) (sqljob.Running, error) {
			running, err := runningAs(ctx, c, j)
			return sqljob.Running{File: running.GetFile(), SQL: running.GetSql(), Version: running.GetTranslation()}, err
		},
		LacksDelivery: func(j *plan.Plan) (bool, error) {
			validate := c.ValidatePipe
			if j.Needs().Shards {
				validate = c.ValidateJob
			}
			answer, err := validate(ctx, j.Name, j.File)
			return answer.GetFindings().GetLacksDelivery(), err
		},
		Edition: func(j *plan.Plan) (edition.Edition, error) {
			answer, err := c.ValidateJob(ctx, j.Name, j.File)
			return edition.Edition(answer.GetFindings().GetEdition()), err
		},
		Accepts: func(j *plan.Plan) (bool, error) {
			validate := c.ValidatePipe
			if j.Needs().Shards {
				validate = c.ValidateReplay
			}
			answer, err := validate(ctx, j.Name, j.File)
			return sqljob.Accepted(cmp.Or(answer.GetFindings(), new(watershedv1.Findings)).TooNew, answer.GetProblems()), err
		},
	}
}

// WithDeployed returns a project whose views can read those that run on a client's nodes, and use what is declared there.
func WithDeployed(ctx context.Context, c *client.Client, p project.Project) project.Project {
	p.Deployed = func(name string) (string, error) {
		shown, err := c.ShowJobBriefly(ctx, name)
		switch j := shown.GetJob(); {
		case status.Code(err) == codes.NotFound:
			return "", nil
		case err == nil && len(j.GetFile()) == 0:
			return "", errors.New("that needs the role reader on it")
		case err == nil && j.GetSql() == "":
			return "", project.ErrNoSQL
		}
		return shown.GetJob().GetSql(), err
	}
	p.Catalog = func() (*project.Catalog, error) {
		catalog, err := Catalog(ctx, c, false)
		if status.Code(err) == codes.Unimplemented { // such a build stores no declarations
			return project.NewCatalog(nil), nil
		}
		return catalog, err
	}
	return p
}

// Catalog returns the SQL of a client's deployment. latest is that of client.Client.ListCatalog.
func Catalog(ctx context.Context, c *client.Client, latest bool) (*project.Catalog, error) {
	all, err := c.ListCatalog(ctx, latest)
	if err != nil {
		return nil, err
	}
	return project.NewCatalog(lists.Map(all, func(d *watershedv1.Definition) project.Definition {
		return project.Definition{
			Name: d.GetName(), SQL: d.GetSql(), Digest: d.GetDigest(), Schemas: d.GetSchemas(), Job: d.GetKind() == "job", Pipe: d.GetKind() == "pipe",
		}
	})), nil
}

// runningAs returns the job or pipe with j's name, or nil. Lists lack its SQL.
func runningAs(ctx context.Context, c *client.Client, j *plan.Plan) (*watershedv1.Job, error) {
	list := c.ListPipes
	if j.Needs().Shards {
		list = c.ListJobs
	}
	all, err := list(ctx)
	running, _ := lists.Find(all, func(r *watershedv1.Job) bool { return r.GetName() == j.Name })
	switch {
	case !running.GetFromSql():
		return running, err
	case running.GetPipe():
		return c.ShowPipe(ctx, j.Name)
	}
	shown, err := c.ShowJobBriefly(ctx, j.Name)
	return shown.GetJob(), err
}
