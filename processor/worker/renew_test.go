package worker

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/long"
)

func TestAnIdlePipeCommitsItsCursorAgain(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	defer func(d time.Duration) { renewEvery = d }(renewEvery)
	renewEvery = time.Millisecond
	b, _ := newPipeBench(t, 2)
	var commits atomic.Int64
	b.broker.ControlKey(int16(kmsg.TxnOffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.broker.KeepControl()
		commits.Add(1)
		return nil, nil, false
	})
	b.start()
	defer b.stop()
	b.await("cursors are committed beyond those of the start", func() bool { return commits.Load() > 2*int64(len(b.sources)) })
}
