package coordinator

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

func TestALargeAssignmentComesInParts(t *testing.T) {
	whole := &regionv1.Assignment{Revision: 7, LeaseMs: 900}
	for i := range byte(5) {
		whole.Jobs = append(whole.Jobs, &regionv1.JobAssignment{Generation: []byte{i}, File: make([]byte, partBytes*2/3)})
	}
	s := &fakeSession{ctx: t.Context(), got: make(chan *regionv1.Assignment, len(whole.Jobs))}
	if err := sendAssignment(s, whole); err != nil {
		t.Fatal(err)
	}
	var jobs []int
	sum := &regionv1.Assignment{}
	for len(s.got) > 0 {
		part := <-s.got
		if part.GetMore() != (len(s.got) > 0) {
			t.Errorf("%d parts follow one that says more: %t", len(s.got), part.GetMore())
		}
		part.More, jobs = false, append(jobs, len(part.GetJobs()))
		proto.Merge(sum, part)
	}
	if want := []int{2, 2, 1}; !slices.Equal(jobs, want) || !proto.Equal(sum, whole) {
		t.Errorf("parts of %v jobs, want %v; together they are the whole: %t", jobs, want, proto.Equal(sum, whole))
	}
}
