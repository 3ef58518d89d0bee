package compose

import (
	"context"
	"crypto/sha256"
	"net"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/ddl"
)

// deployment has the part of a node's API by which package ddl creates views. It stores their files, and runs none.
type deployment struct {
	client *client.Client

	mu       sync.Mutex
	declared map[string]string // SQL, by name
	files    map[string][]byte // by job
}

func startDeployment(t *testing.T) *deployment {
	d := &deployment{declared: map[string]string{}, files: map[string][]byte{}}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, in any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		return handle(ctx, in)
	}))
	watershedv1.RegisterCatalogServiceServer(server, catalogService{deployment: d})
	watershedv1.RegisterJobServiceServer(server, jobService{deployment: d})
	go func() { _ = server.Serve(listener) }() // it ends with Stop
	t.Cleanup(server.Stop)
	d.client, err = client.New([]string{listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.client.Close() })
	if err := d.run(t.Context(), declarations, "UTC"); err != nil {
		t.Fatal(err)
	}
	return d
}

// run runs statements as a session of the SQL port does.
func (d *deployment) run(ctx context.Context, text, zone string) error {
	statements, err := sql.ParseCommands(text)
	if err != nil {
		return err
	}
	session := ddl.Session{API: ddl.API{Client: d.client}, Zone: zone, Notice: func(string) {}, Warn: func(string) {}}
	for _, s := range statements {
		if err := session.Run(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) dropJobs() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.files)
}

func (d *deployment) put(job string, file []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files[job] = file
}

func (d *deployment) file(job string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.files[job]
}

func (d *deployment) job(name string) *watershedv1.Job {
	file := d.files[name]
	return &watershedv1.Job{Name: name, File: sourcemap.Strip(file), SourceMap: sourcemap.Line(file), Sql: sourcemap.Of(file).Text(), FromSql: true}
}

func digest(file []byte) []byte { return new(sha256.Sum256(file))[:] }

type catalogService struct {
	watershedv1.UnimplementedCatalogServiceServer
	*deployment
}

func (s catalogService) List(context.Context, *watershedv1.ListCatalogRequest) (*watershedv1.ListCatalogResponse, error) {
	out := new(watershedv1.ListCatalogResponse)
	for name, text := range s.declared {
		out.Definitions = append(out.Definitions, &watershedv1.Definition{Kind: "declaration", Name: name, Sql: text, Digest: digest([]byte(text))})
	}
	for name, file := range s.files {
		out.Definitions = append(out.Definitions, &watershedv1.Definition{Kind: "job", Name: name, Sql: s.job(name).GetSql(), Digest: digest(file)})
	}
	return out, nil
}

func (s catalogService) Declare(_ context.Context, in *watershedv1.DeclareRequest) (*watershedv1.DeclareResponse, error) {
	s.declared[in.GetName()] = string(in.GetFile())
	return new(watershedv1.DeclareResponse), nil
}

type jobService struct {
	watershedv1.UnimplementedJobServiceServer
	*deployment
}

func (s jobService) List(context.Context, *watershedv1.ListJobsRequest) (*watershedv1.ListJobsResponse, error) {
	return &watershedv1.ListJobsResponse{Jobs: lists.Map(lists.SortedKeys(s.files), s.job)}, nil
}

func (s jobService) Show(_ context.Context, in *watershedv1.ShowJobRequest) (*watershedv1.ShowJobResponse, error) {
	if s.files[in.GetName()] == nil {
		return nil, status.Error(codes.NotFound, "no such job")
	}
	return &watershedv1.ShowJobResponse{Job: s.job(in.GetName())}, nil
}

// Validate accepts any file. Package ddl has loaded it, and the test does so again before it runs the job.
func (jobService) Validate(context.Context, *watershedv1.ValidateJobRequest) (*watershedv1.ValidateJobResponse, error) {
	return new(watershedv1.ValidateJobResponse), nil
}

func (s jobService) Apply(_ context.Context, in *watershedv1.ApplyJobRequest) (*watershedv1.ApplyJobResponse, error) {
	s.files[in.GetExpected()[0].GetName()] = in.GetFile()
	return new(watershedv1.ApplyJobResponse), nil
}
