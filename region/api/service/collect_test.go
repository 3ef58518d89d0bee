package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestCallersShareAResultUntilItIsOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := shared[int32]{keep: time.Second}
		var made atomic.Int32
		slowly := func() int32 {
			<-time.After(time.Second)
			return made.Add(1)
		}
		hasty, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := s.get(hasty, "", slowly); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a caller who gives up: %v", err)
		}
		expect := func(key string, want int32) {
			if got, err := s.get(t.Context(), key, slowly); got != want || err != nil {
				t.Errorf("got result %d, %v; want %d", got, err, want)
			}
		}
		var tabs sync.WaitGroup
		for range 50 {
			tabs.Go(func() { expect("", 1) })
		}
		tabs.Wait()
		<-time.After(900 * time.Millisecond)
		expect("", 1)
		expect("other", 2)
		expect("", 3)
	})
}

func TestSharedResultsAreBoundedAndAPanicIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s := shared[int]{keep: time.Second, logger: hclog.New(&hclog.LoggerOptions{Output: &log})}
		for i := range 2 * maxShared {
			if _, err := s.get(t.Context(), fmt.Sprint(i), func() int { panic("details") }); !errors.Is(err, errBug) {
				t.Fatalf("the caller is told %v", err)
			}
		}
		if len(s.results) != maxShared {
			t.Errorf("%d are kept", len(s.results))
		}
		if !strings.Contains(log.String(), "details") {
			t.Errorf("the log has %q", log.String())
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if got, _ := s.get(gone, "one too many", func() int { <-time.After(time.Millisecond); return 1 }); got != 1 {
			t.Error("a caller leaves work behind that nothing bounds")
		}
	})
}

// farNode is a node of another region that is up, slow, down, hanging or old.
type farNode struct {
	grpc.ClientConnInterface
	kind string
}

func (n farNode) Invoke(ctx context.Context, _ string, _, out any, _ ...grpc.CallOption) error {
	switch n.kind {
	case "down":
		return status.Error(codes.Unavailable, "refused")
	case "hanging":
		<-ctx.Done()
		return status.FromContextError(ctx.Err()).Err()
	case "slow": // it waits for one that hangs
		<-time.After(nodeReportWithin)
	}
	out.(*reportv1.RegionReport).Region = &watershedv1.RegionOverview{Name: n.kind}
	return nil
}

func TestARegionReportsThroughAnyOfItsNodes(t *testing.T) {
	for nodes, want := range map[string]string{
		"up hanging":      "up after 0s",
		"down down up":    "up after 0s",
		"hanging slow up": "up after 500ms",
		"hanging slow":    "slow after 750ms",
		"down hanging":    "does not answer after 1.1s",
		"down":            "can't be reached after 0s",
		"":                "can't be reached after 0s",
	} {
		synctest.Test(t, func(t *testing.T) { // its clock is not the machine's
			var conns []grpc.ClientConnInterface
			for kind := range strings.FieldsSeq(nodes) {
				conns = append(conns, farNode{kind: kind})
			}
			ctx, cancel := context.WithTimeout(t.Context(), regionReportWithin)
			defer cancel()
			began := time.Now()
			report, err := askRegion(ctx, conns, &reportv1.ReportRequest{})
			got := report.GetRegion().GetName()
			if err != nil {
				got = silence(err)
			}
			got += fmt.Sprint(" after ", time.Since(began))
			if got != want {
				t.Errorf("%s: %s, want %s", nodes, got, want)
			}
			<-time.After(nodeReportWithin) // the slow one ends
		})
	}
}
