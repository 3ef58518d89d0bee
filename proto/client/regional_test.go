package client

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// startIn adds a node of a region, for which every job is regional. The job "sales-v2" runs only in the east.
func (w world) startIn(t *testing.T, address, region string) *node {
	check := func(s *watershedv1.Selection) error {
		if (s.GetRegion() == "" || s.GetRegion() == region) && (s.GetJob() != "sales-v2" || region == "east") {
			return nil
		}
		refusal, _ := status.New(codes.FailedPrecondition, "not in "+region).WithDetails(&watershedv1.ErrorDetail{Reason: "other region"})
		return refusal.Err()
	}
	own := &watershedv1.Columns{Region: region}
	state := &watershedv1.ShardState{Points: []*watershedv1.SourcePoint{{Region: region, Offset: 5}}}
	n := w.start(t, address)
	n.change(func(x *answers) {
		x.get = func(in *watershedv1.GetRequest) (*watershedv1.GetResponse, error) {
			return &watershedv1.GetResponse{Columns: own, Shard: state}, check(in.GetSelection())
		}
		x.scan = func(in *watershedv1.ScanRequest, out watershedv1.StateService_ScanServer) error {
			if err := check(in.GetSelection()); err != nil {
				return err
			}
			return answer(nil, own, &watershedv1.ScanSummary{Shards: []*watershedv1.ShardState{state}})(in, out)
		}
		x.watch = func(in *watershedv1.WatchRequest, out watershedv1.StateService_WatchServer) error {
			if err := check(in.GetSelection()); err != nil {
				return err
			}
			_ = out.Send(&watershedv1.WatchResponse{Columns: own, Rows: rows(1)})
			<-out.Context().Done()
			return nil
		}
	})
	return n
}

// regionReads return the region that has answered.
var regionReads = map[string]func(*testing.T, *Client, *watershedv1.Selection) (string, error){
	"get": func(t *testing.T, cl *Client, s *watershedv1.Selection) (string, error) {
		out, err := cl.Get(t.Context(), s)
		return out.GetColumns().GetRegion(), err
	},
	"scan": func(t *testing.T, cl *Client, s *watershedv1.Selection) (string, error) {
		scan, err := cl.Scan(t.Context(), &watershedv1.ScanRequest{Selection: s})
		if err != nil {
			return "", err
		}
		defer scan.Close()
		return scan.Columns().GetRegion(), nil
	},
	"watch": func(t *testing.T, cl *Client, s *watershedv1.Selection) (string, error) {
		watch, err := cl.Watch(t.Context(), s, nil)
		if err != nil {
			return "", err
		}
		defer watch.Close()
		return watch.Columns().GetRegion(), nil
	},
}

func TestANamedRegionIsFoundAmongTheEndpoints(t *testing.T) {
	t.Setenv(RegionVariable, "east")
	for name, read := range regionReads {
		synctest.Test(t, func(t *testing.T) {
			w, began := world{}, time.Now()
			w.startIn(t, a, "west")
			w.startIn(t, b, "east")
			cl := w.client(t, []string{a, b}, WithSession(NewSession()))
			for named, want := range map[string]string{"": "east", "west": "west", "north": ""} {
				got, err := read(t, cl, &watershedv1.Selection{Job: "sales", Region: named})
				if got != want || (want == "") != (status.Code(err) == codes.FailedPrecondition) || time.Since(began) > 0 {
					t.Errorf("a %s in %q is answered in %q after %s: %v", name, named, got, time.Since(began), err)
				}
			}
		})
	}
}

func TestAWatchOfARegionalJobWaitsForItsRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{}
		home := w.startIn(t, a, "west")
		w.startIn(t, b, "east")
		watch, err := w.client(t, []string{a, b}).Watch(t.Context(), &watershedv1.Selection{Job: "sales"}, nil)
		if err != nil || !watch.Next() {
			t.Fatal(err)
		}
		home.server.Stop()
		defer time.AfterFunc(time.Minute, watch.Close).Stop()
		if watch.Next() || watch.Cuts() != 1 {
			t.Errorf("after %d cuts the watch has gone on in %s", watch.Cuts(), watch.Columns().GetRegion())
		}
	})
}
