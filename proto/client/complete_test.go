package client

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func completeSelection() *watershedv1.Selection {
	return &watershedv1.Selection{Job: "surge", Complete: &watershedv1.Completeness{ToMs: 1000}}
}

func TestAnAnswerThatHasIgnoredCompleteIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{}
		w.start(t, a).change(func(x *answers) {
			x.scan = answer(nil, columns, rows(1), &watershedv1.ScanSummary{})
			x.get = func(*watershedv1.GetRequest) (*watershedv1.GetResponse, error) {
				return &watershedv1.GetResponse{}, nil
			}
		})
		cl := w.client(t, []string{a})
		if _, err := cl.Scan(t.Context(), &watershedv1.ScanRequest{Selection: completeSelection()}); !errors.Is(err, ErrIncomplete) {
			t.Errorf("a scan: %v", err)
		}
		if _, err := cl.Get(t.Context(), completeSelection()); !errors.Is(err, ErrIncomplete) {
			t.Errorf("a get: %v", err)
		}
	})
}

func TestANodeGetsNearlyAllOfThePatienceToWaitAndItsReasonIsTheError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := world{}
		w.start(t, a).change(func(x *answers) {
			x.scan = func(in *watershedv1.ScanRequest, out watershedv1.StateService_ScanServer) error {
				_ = out.Send(&watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: columns}, Complete: true})
				<-time.After(time.Duration(in.GetSelection().GetComplete().GetWaitMs()) * time.Millisecond)
				s, _ := status.New(codes.DeadlineExceeded, "waiting for region b").WithDetails(&watershedv1.ErrorDetail{Reason: "incomplete"})
				return s.Err()
			}
		})
		in, began := completeSelection(), time.Now()
		_, err := w.client(t, []string{a, b}, WithPatience(time.Minute)).Scan(t.Context(), &watershedv1.ScanRequest{Selection: in})
		if !errors.Is(err, ErrIncomplete) || err.Error() != "waiting for region b" || time.Since(began) < 59*time.Second || in.GetComplete().GetWaitMs() != 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestASessionNoticesOneGenerationThatIsBehind(t *testing.T) {
	state := func(second int64) *watershedv1.ShardState {
		return &watershedv1.ShardState{Points: []*watershedv1.SourcePoint{{Offset: 5}}, Segments: []*watershedv1.SegmentState{
			{}, {Generation: "surge-v2", State: &watershedv1.ShardState{Points: []*watershedv1.SourcePoint{{Offset: second}}}},
		}}
	}
	s := NewSession()
	if first, second := s.see("surge", state(9)), s.see("surge", state(8)); first != nil || !errors.Is(second, ErrBehind) {
		t.Errorf("got %v, then %v", first, second)
	}
}
