package rowdiff

import (
	"cmp"
	"net"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// wandering answers each job in another region, unless the scan names one.
type wandering struct {
	watershedv1.UnimplementedStateServiceServer
}

func (wandering) Scan(in *watershedv1.ScanRequest, out watershedv1.StateService_ScanServer) error {
	columns := &watershedv1.Columns{Region: cmp.Or(in.GetSelection().GetRegion(), "home-of-"+in.GetSelection().GetJob())}
	if err := out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: columns}}); err != nil {
		return err
	}
	return out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Summary{Summary: &watershedv1.ScanSummary{}}})
}

func TestBothGenerationsAreReadInOneRegion(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	watershedv1.RegisterStateServiceServer(server, wandering{})
	go func() { _ = server.Serve(l) }() // it fails when it is stopped
	defer server.Stop()
	c, err := client.New([]string{l.Addr().String()}, client.WithAccess(""), client.WithRegion(""))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	d := &Diff{Old: Side{Name: "sales"}, New: Side{Name: "sales-v2"}}
	if err := d.look(t.Context(), c); err != nil || d.New.Columns.GetRegion() != "home-of-sales" {
		t.Errorf("the new one is read in %q: %v", d.New.Columns.GetRegion(), err)
	}
}
