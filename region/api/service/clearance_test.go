package service

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/region/api/redact"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
)

func TestTheErrorOfAFailingStoreKeepsItsCodeAndLosesItsKey(t *testing.T) {
	for _, test := range []struct {
		err      error
		withheld bool
	}{
		{errors.New("read key 4111: input/output error"), true},
		{fmt.Errorf("%w: slot 4111", replica.ErrDamaged), true},
		{status.Error(codes.InvalidArgument, `"4111" is not part of the key`), false},
		{status.Error(codes.FailedPrecondition, redact.Quote("the sink out", errors.New("row 4111 has another type"))), true},
	} {
		err := router.Status(test.err, nil)
		got := redactError(redact.Clearance{Level: redact.Results}, err)
		if strings.Contains(got.Error(), "4111") == test.withheld || status.Code(got) != status.Code(err) ||
			router.Detail(got).GetReason() != router.Detail(err).GetReason() {
			t.Errorf("%v becomes %v", err, got)
		}
		if got := redactError(everything, err); !errors.Is(got, err) {
			t.Errorf("a reader of the topics gets %v", got)
		}
	}
}
