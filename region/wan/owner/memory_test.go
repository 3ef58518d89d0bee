package owner

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
)

func TestQueuedMessagesCountAsMemoryUntilTheyAreSentOrTheSenderEnds(t *testing.T) {
	memory, l := new(budgettest.Memory), newSender(nil, new(atomic.Uint64))
	l.held = budget.Open(memory)
	entries := [][]byte{make([]byte, 1<<20)}
	l.put(0, election.Message{Kind: election.Entries}, entries)
	l.take()
	memory.WantReleased(t, 1<<20)

	l.put(0, election.Message{Kind: election.Entries}, entries)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	l.run(ended)
	memory.WantReleased(t, 1<<20)
}
