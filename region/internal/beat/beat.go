// Package beat paces the rounds of a node's feeders and the batches of its sinks. Work begins as soon as there is some, for as long as
// the node's budget lasts. Under load the beats grow longer, and each carries more rows. It has no clock: times are arguments.
package beat

import (
	"sync"
	"time"
)

const (
	// commandPrice is how long the budget takes to earn one command on one replica. A node then spends about a third of a core on
	// commands that only make rows fresher, its own and those of other leaders. It is not measured, or one slow shard would slow every job.
	commandPrice = time.Millisecond
	// savedFor is how much unused income the budget keeps, so that bursts cost no time.
	savedFor = time.Second
	// maxRest bounds the rest after work that was slow by itself.
	maxRest = time.Second
	// cheapest is the number of commands that work takes at least.
	cheapest = 2
)

// Budget is what all feeders and sinks of a node may spend. It is safe for concurrent use. A nil Budget never runs out.
type Budget struct {
	mu       sync.Mutex
	spent    time.Time // up to when the income is spent
	replicas int
}

// SetReplicas says how many replicas apply each command. That is one at first.
func (b *Budget) SetReplicas(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replicas = n
}

func (b *Budget) pay(now time.Time, commands int) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if saved := now.Add(-savedFor); b.spent.Before(saved) {
		b.spent = saved
	}
	b.spent = b.spent.Add(time.Duration(commands*max(b.replicas, 1)) * commandPrice)
	if most := now.Add(2 * maxRest); b.spent.After(most) { // nobody waits for longer, so more debt would only outlast its cause
		b.spent = most
	}
}

// debt returns for how long after a time the income is spent.
func (b *Budget) debt(at time.Time) time.Duration {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return max(b.spent.Sub(at), 0)
}

// Pace is the beat of one feeder or sink. Set Budget before the first use. It is not safe for concurrent use.
type Pace struct {
	Budget *Budget

	ended    time.Time // the last work
	took     time.Duration
	commands int
}

// Worked notes work that has taken some commands.
func (p *Pace) Worked(began, ended time.Time, commands int) {
	p.ended, p.took = ended, ended.Sub(began)
	p.commands = commands
	p.Budget.pay(ended, commands)
}

// Next returns when the next work may begin. Work rests for as long as it has taken, so a hot key keeps no core busy.
//
// The budget may go into debt for work that has waited as long as the debt lasts, or as many times longer as it is dearer than the
// cheapest. So cheap jobs get all that they ask for beside a dear one, and no queue is needed.
func (p *Pace) Next() time.Time {
	weight := float64(max(p.commands, cheapest)) / cheapest
	wait := time.Duration(float64(p.Budget.debt(p.ended)) * weight / (1 + weight))
	return p.ended.Add(min(max(wait, p.took), maxRest))
}

// brief bounds work that may follow the last without a rest.
const brief = 50 * time.Millisecond

// Free reports whether the next work may begin whenever it is due, even at once.
func (p *Pace) Free() bool { return p.took <= brief && p.Budget.debt(p.ended) == 0 }
