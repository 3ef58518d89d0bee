package service

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/keyspace/table"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// tableService serves the catalog of tables.
type tableService struct {
	watershedv1.UnsafeTableServiceServer
	*Server
}

func (s tableService) parse(name string, file []byte) (d table.Def, problems []string) {
	name = cmp.Or(name, "table.yaml")
	d, err := table.Parse(name, file)
	if err != nil {
		problems = strings.Split(err.Error(), "\n")
	}
	return d, problems
}

// Validate implements the service.
func (s tableService) Validate(ctx context.Context, in *watershedv1.ValidateTableRequest) (*watershedv1.ValidateTableResponse, error) {
	d, problems := s.parse(in.GetFileName(), in.GetFile())
	return &watershedv1.ValidateTableResponse{Name: d.Name, Problems: problems}, nil
}

// Apply implements the service.
func (s tableService) Apply(ctx context.Context, in *watershedv1.ApplyTableRequest) (*watershedv1.ApplyTableResponse, error) {
	d, problems := s.parse(in.GetFileName(), in.GetFile())
	if problems != nil {
		return nil, status.Error(codes.InvalidArgument, strings.Join(problems, "\n"))
	}
	if err := access.RightsOf(ctx).Need(secure.Editor, access.Tables, d.Name); err != nil {
		return nil, err
	}
	result, err := s.Workflows.Submit(ctx, &catalog.RegisterTable{File: in.GetFile(), Def: d})
	if err != nil {
		return nil, err
	}
	switch result.Code {
	case shard.Applied, shard.Duplicate:
	case shard.Refused:
		return nil, s.refusedTable(d, result)
	default:
		return nil, status.Errorf(codes.Internal, "internal error: the catalog did not accept the table (%v: %s). If this repeats, report a bug", result.Code, result.Reason)
	}
	out := &watershedv1.ApplyTableResponse{Changed: result.Code == shard.Applied}
	made := catalog.Entry{Name: d.Name, Generation: result.Generation, File: in.GetFile(), Table: d}
	out.Regions, out.Missing = s.Workflows.AwaitEntry(ctx, func(r *catalog.Catalog) uint64 {
		e, ok := r.Table(d.Name)
		if !ok || e.Generation != result.Generation {
			return 0
		}
		made = e
		return e.Position
	})
	out.Table = toTable(made)
	return out, nil
}

// refusedTable says why a table was refused: a live table has another meaning, or there are too many.
func (s *Server) refusedTable(d table.Def, result shard.Result) error {
	live, ok := s.o.Router.State(0).Catalog().Table(d.Name)
	switch {
	case result.Generation == shard.Result{}.Generation:
		return status.Errorf(codes.ResourceExhausted, "table %s: %s", d.Name, result.Reason)
	case !ok || live.Generation != result.Generation:
		return status.Errorf(codes.FailedPrecondition, "table %s: %s", d.Name, result.Reason)
	}
	return status.Errorf(codes.FailedPrecondition,
		"table %s already exists with a different definition: %s changed; apply it under another name to have both", d.Name,
		strings.Join(live.Table.Diff(d), ", "))
}

// Drop implements the service.
func (s tableService) Drop(ctx context.Context, in *watershedv1.DropTableRequest) (*watershedv1.DropTableResponse, error) {
	existed, missing, err := s.Workflows.Delete(ctx, &catalog.UnregisterTable{Name: in.GetName()}, catalog.TableDropped)
	return &watershedv1.DropTableResponse{Existed: existed, Missing: missing}, err
}

// List implements the service.
func (s tableService) List(ctx context.Context, _ *watershedv1.ListTablesRequest) (*watershedv1.ListTablesResponse, error) {
	if err := s.reads.SyncCatalog(ctx, "which tables there are"); err != nil {
		return nil, err
	}
	out := &watershedv1.ListTablesResponse{}
	for _, e := range s.o.Router.State(0).Catalog().Tables() {
		t := toTable(e)
		t.File = nil
		out.Tables = append(out.Tables, t)
	}
	return out, nil
}

// Show implements the service.
func (s tableService) Show(ctx context.Context, in *watershedv1.ShowTableRequest) (*watershedv1.ShowTableResponse, error) {
	e, err := s.table(ctx, in.GetName())
	if err != nil {
		return nil, err
	}
	return &watershedv1.ShowTableResponse{Table: toTable(e)}, nil
}

// table finds a table by name. It waits a moment for a table that was just applied and may not have reached this node.
func (s *Server) table(ctx context.Context, name string) (found catalog.Entry, err error) {
	err = s.reads.Find(ctx, "table", name, func(st *shard.State) (ok bool) {
		found, ok = st.Catalog().Table(name)
		return ok
	})
	return found, err
}

func toTable(e catalog.Entry) *watershedv1.Table {
	id := e.TableID()
	return &watershedv1.Table{
		Name: e.Name, Id: id[:], Type: e.Table.Type.String(), Durability: e.Table.Durability.String(), TtlMs: e.Table.TTL,
		MaxBytes: uint32(e.Table.MaxBytes), Parts: uint32(e.Table.Parts), File: e.File,
	}
}
