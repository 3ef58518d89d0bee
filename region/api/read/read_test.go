package read

import (
	"testing"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// A look at the state that outlasts the whole timeout stands for a wait for a command that is being stored.
func TestALongRoundDoesNotUseUpTheWaitForABusyShard(t *testing.T) {
	const within = 3 * busyAfter
	r := peertest.New(t, peertest.Options{}, "a").Region("a").Replica
	s := &Server{o: Options{Router: router.New(router.Options{Local: router.NewLocal(1)})}}
	looks := 0
	err := s.awaitBusy(t.Context(), r, within, nil, func(*shard.State) bool {
		if looks++; looks == 2 {
			clock.Sleep(t.Context(), within)
		}
		return looks > 2
	})
	if err != nil {
		t.Error(err)
	}
	if s.awaitBusy(t.Context(), r, within, nil, func(*shard.State) bool { return false }) == nil {
		t.Error("the wait succeeds for a state that never comes")
	}
}
