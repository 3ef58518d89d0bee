package coordinator

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/base/overload"
)

func TestAnOverloadedCoordinatorWaitsLongerForAWorkerToReconnect(t *testing.T) {
	f := newFixture(t)
	f.c.o.Slack = new(overload.Slack)
	f.c.o.Slack.Set(time.Hour)
	f.run()
	f.await("leading", f.c.Leading)
	f.work("w1", "d")
	f.work("w2", "d")
	f.await("both workers", func() bool {
		f.c.mu.Lock()
		defer f.c.mu.Unlock()
		return f.c.mu.settled
	})
	f.c.mu.Lock()
	f.c.mu.members["w1"].gone = time.Now().Add(-time.Minute)
	f.c.mu.Unlock()
	keeps := func() bool {
		f.c.assign()
		f.c.mu.Lock()
		defer f.c.mu.Unlock()
		return f.c.mu.members["w1"] != nil
	}
	if !keeps() {
		t.Error("the worker is dropped within the slack")
	}
	f.c.o.Slack.Set(time.Second)
	if keeps() {
		t.Error("the worker is kept after the slack")
	}
}
