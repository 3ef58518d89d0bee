package workload

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
)

func TestCallsKeepTheirPaceAndEndWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 32*time.Second)
		defer cancel()
		start, answers := time.Now(), []error{nil, client.ErrCompare, client.ErrOutcomeUnknown, io.EOF}
		var outcomes []drill.Ack
		for c := range Calls(ctx, Every(10*time.Second), func(n int) error {
			clock.Sleep(t.Context(), 4*time.Second)
			return answers[n]
		}) {
			if at := c.Began.Sub(start); at != time.Duration(c.N)*10*time.Second || c.Took != 4*time.Second {
				t.Errorf("call %d began at %v and took %v", c.N, at, c.Took)
			}
			outcomes = append(outcomes, c.Ack())
		}
		if want := []drill.Ack{drill.Acknowledged, drill.Differs, drill.Unknown, drill.Refused}; !slices.Equal(outcomes, want) {
			t.Errorf("outcomes %v, want %v", outcomes, want)
		}
	})
}

func TestDueKeepsFractionsAndBoundsWhatItCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []int
		for _, n := range Due(t.Context(), 1.5, time.Second, 5) {
			if got = append(got, n); len(got) == 5 {
				break
			} else if len(got) == 4 {
				clock.Sleep(t.Context(), time.Minute)
			}
		}
		if want := []int{1, 2, 1, 2, 5}; !slices.Equal(got, want) {
			t.Errorf("due: %v, want %v", got, want)
		}
	})
}
