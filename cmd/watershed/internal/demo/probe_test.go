package demo

import (
	"context"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTheProbeKeepsMarkersApartThatAFaultHasMet(t *testing.T) {
	calm := true
	p := newProbe("c", []string{"a"}, func() bool { return calm })
	stop := clock.Beside(t.Context(), func(ctx context.Context) {
		p.ask(ctx, "a", func(_ context.Context, in *watershedv1.Selection) (*watershedv1.GetResponse, error) {
			offset := in.GetSeen()[0].GetOffset()
			calm = offset != 1 // a fault begins during the second query, and ends during the third
			if offset == 3 {
				return nil, context.DeadlineExceeded
			}
			return &watershedv1.GetResponse{Rows: []*watershedv1.Row{{}}}, nil
		})
	})
	path := p.paths["a"]
	for offset := range int64(4) {
		path.markers <- marker{after: &watershedv1.SourcePoint{Offset: offset}, sent: time.Now()}
	}
	stop()
	if len(path.calm) != 1 || len(path.rough) != 2 {
		t.Errorf("calm %v, rough %v", path.calm, path.rough)
	}
}
