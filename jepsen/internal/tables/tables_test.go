package tables

import (
	"context"
	"math"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestLogsTellFlipsFromTakeovers(t *testing.T) {
	turns := Turns{}
	turns.read([]byte(`[INFO]  eu-west-1.owner: ownership: shard=0 what=began epoch=2@2 at=2@2/2 member=0 config="1{1 2}"
[INFO]  eu-west-1.owner: ownership: shard=0 what=flip-done epoch=2@2 at=2@2/2 member=0 config="1{1 2}"
[INFO]  us-east-1.owner: ownership: shard=0 what=began epoch=3@1 at=3@1/9 member=0 config="1{1 2}"`))
	const first, second, third = 1<<16 | 1, 2<<16 | 2, 3<<16 | 1
	turns.Saw(Turn{0, second})
	turns.Saw(Turn{1, second})
	got := []bool{turns.OnlyFlips(0, first, second), turns.OnlyFlips(0, first, third), turns.OnlyFlips(0, third, math.MaxUint64),
		turns.OnlyFlips(1, first, second)}
	if want := []bool{true, false, true, false}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestADroppedAnswerLeavesAWriteThatWasMade(t *testing.T) {
	var w Write
	made := 0
	try := func(in *watershedv1.WriteRequest) codes.Code {
		invoke := func(_ context.Context, _ string, _, reply any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
			made++
			reply.(*watershedv1.WriteResponse).Region = "eu-west"
			return nil
		}
		watch := watchWrites(journal.New(), func() bool { return true })
		return status.Code(watch(context.WithValue(t.Context(), writeKey{}, &w), "", in, new(watershedv1.WriteResponse), nil, invoke))
	}
	in := &watershedv1.WriteRequest{Sequence: 7}
	if first, second := try(in), try(in); first != codes.Unavailable || second != codes.OK || made != 2 {
		t.Errorf("%v, then %v, after %d calls", first, second, made)
	}
	if w.Tries != 2 || w.Region != "eu-west" || w.ID.Sequence != 7 {
		t.Errorf("%#v", w)
	}
	ahead := &watershedv1.WriteRequest{Time: uint64(time.Now().Add(time.Hour).UnixMilli()) << 16}
	if code := try(ahead); code != codes.FailedPrecondition || made != 2 {
		t.Errorf("a timestamp that is ahead: %v after %d calls", code, made)
	}
}

func TestDifferencesNameWhatEitherSideLacks(t *testing.T) {
	got := differences(map[string]time.Duration{"a": 1, "b": 2, "c": 3}, map[string]time.Duration{"b": 2, "c": 4, "d": 5})
	if want := []string{"a: 1ns against nothing", "c: 3ns against 4ns", "d: nothing against 5ns"}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}
