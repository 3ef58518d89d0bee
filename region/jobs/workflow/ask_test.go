package workflow

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/wan/owner"
)

// Shards that all wait for a leader are waited for together, but no more than a few at once, and one that fails takes nothing from the
// others.
func TestEachAsksAFewAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const atOnce, each = 4, time.Second
		under, most := make(chan struct{}, 3*atOnce), 0
		begun := time.Now()
		answers := Each([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, atOnce, func(n int) (int, error) {
			under <- struct{}{}
			<-time.After(each / 2)
			if n == 5 {
				most = len(under) // of its wave
			}
			<-time.After(each / 2)
			<-under
			if n == 7 {
				return 0, errors.New("no leader")
			}
			return 10 * n, nil
		})
		if took := time.Since(begun); took != 3*each || most != atOnce {
			t.Errorf("%v, with %d at once; want %v with %d", took, most, 3*each, atOnce)
		}
		for n, a := range answers {
			if failed := n == 7; failed != (a.Err != nil) || !failed && a.Value != 10*n {
				t.Errorf("of %d: %v", n, a)
			}
		}
	})
}

// An order about a shard that another region owns goes there as it came, and the answer comes back.
func TestAnOrderGoesToTheOwner(t *testing.T) {
	w := newWorld(t, "b", "c")
	w.owner = &ownedLog{err: &owner.NotOwnerError{Owner: "c"}}
	busy := status.Error(codes.Aborted, "members change")
	var asked []string
	w.play = func(region string, in proto.Message) (proto.Message, error) {
		asked = append(asked, region+" "+in.(*watershedv1.RemoveRegionRequest).GetRegion())
		return nil, busy
	}
	_, err := w.RemoveRegion(t.Context(), &watershedv1.RemoveRegionRequest{Region: "b", Shard: new(uint32)})
	if !errors.Is(err, busy) || !slices.Equal(asked, []string{"c b"}) {
		t.Errorf("asked: %q; %v", asked, err)
	}
}
