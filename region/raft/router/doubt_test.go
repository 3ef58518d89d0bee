package router

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/raft/group"
)

// A command of which one try may have applied is never told as refused, whatever a later try says.
func TestACommandThatMayHaveAppliedIsNeverReportedAsRefused(t *testing.T) {
	busy := &limit.Exhausted{What: "busy", Wait: time.Second}
	owner := status.Error(codes.FailedPrecondition, "another region owns it")
	for name, x := range map[string]struct {
		tries []error
		maybe bool
	}{
		"refused":                    {[]error{busy}, false},
		"refused elsewhere":          {[]error{&group.NotLeaderError{}, Status(&group.NotLeaderError{}, address), owner}, false},
		"outcome unknown, then busy": {[]error{fmt.Errorf("shard 1: %w", group.ErrIndefinite), busy}, true},
		"unknown elsewhere":          {[]error{Status(group.ErrIndefinite, address), owner}, true},
		"the connection broke":       {[]error{status.Error(codes.Unavailable, "reset"), owner}, true},
		"no answer in time":          {[]error{status.Error(codes.DeadlineExceeded, "late"), &group.NotLeaderError{}}, true},
		"the node has a bug":         {[]error{status.Error(codes.Internal, "a panic"), busy}, true},
		"taken in the end":           {[]error{group.ErrIndefinite, nil}, false},
	} {
		var d Ambiguity
		var last error
		for _, err := range x.tries {
			if last = d.Record(err); !errors.Is(last, err) {
				t.Errorf("%s: %v became %v", name, err, last)
			}
		}
		err := d.Outcome(last)
		if errors.Is(err, group.ErrIndefinite) != x.maybe || (err == nil) != (last == nil) {
			t.Errorf("%s: %v", name, err)
		}
		if s := Status(err, address); x.maybe && (status.Code(s) != codes.Unavailable || Detail(s).GetReason() != indefinite) {
			t.Errorf("%s: told as %v", name, s)
		}
	}
}
