// Package beat paces the rounds of a node's feeders and the batches of its sinks. Work begins as soon as there is some, for as long as
// the node's budget lasts. Under load the beats grow longer, and each carries more rows. It has no clock: times are arguments.
package beat

import (
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/income"
)

const (
	// commandPrice is how long the budget takes to earn one command on one replica. A node then spends about a third of a core on
	// commands that only make rows fresher, its own and those of other leaders. It is not measured, or one slow shard would slow every job.
	commandPrice = time.Millisecond
	// maxRest bounds the rest after work that was slow by itself.
	maxRest = time.Second
	// cheapest is the number of commands that work takes at least.
	cheapest = 2
)

// Budget is what all feeders and sinks of a node may spend. It is safe for concurrent use. A nil Budget never runs out.
type Budget struct {
	mu       sync.Mutex
	account  income.Account
	replicas int
}

// SetReplicas says how many replicas apply each command. That is one at first.
func (b *Budget) SetReplicas(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.replicas = n
}

func (b *Budget) pay(now time.Time, job income.Job, commands int) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	price := time.Duration(commands*max(b.replicas, 1)) * commandPrice
	b.account.Pay(now, income.Payment{Job: job, Weight: 1, Price: price, MaxDebt: 2 * maxRest}) // nobody waits for longer
}

// debt returns for how long after a time a job has nothing to spend.
func (b *Budget) debt(job income.Job, at time.Time) time.Duration {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.account.Debt(job, at)
}

// Pace is the beat of one feeder or sink. Set Budget and Job before the first use. It is not safe for concurrent use.
type Pace struct {
	Budget *Budget
	Job    income.Job

	ended    time.Time // the last work
	took     time.Duration
	commands int
	follows  bool // it began within SteadyWithin of the work before
}

// Worked notes work that has taken some commands.
func (p *Pace) Worked(began, ended time.Time, commands int) {
	p.follows = began.Sub(p.ended) <= SteadyWithin
	p.ended, p.took = ended, ended.Sub(began)
	p.commands = commands
	p.Budget.pay(ended, p.Job, commands)
}

// Next returns when the next work may begin. Work rests for as long as it has taken, so a hot key keeps no core busy.
//
// The budget may go into debt for work that has waited as long as the debt lasts, or as many times longer as it is dearer than the
// cheapest. So no queue is needed. A job within an equal part of the income has no debt, however many feeders others have.
func (p *Pace) Next() time.Time {
	weight := float64(max(p.commands, cheapest)) / cheapest
	wait := time.Duration(float64(p.Budget.debt(p.Job, p.ended)) * weight / (1 + weight))
	return p.ended.Add(min(max(wait, p.took), maxRest))
}

// brief bounds work that may follow the last without a rest.
const brief = 50 * time.Millisecond

// Free reports whether the next work may begin whenever it is due, even at once.
func (p *Pace) Free() bool { return p.took <= brief && p.Budget.debt(p.Job, p.ended) == 0 }

// SteadyWithin is the longest pause in steady work. It outlasts two of the workers' default flush intervals.
const SteadyWithin = 100 * time.Millisecond

// Steady reports whether brief work keeps coming, so that more is likely to begin within SteadyWithin.
func (p *Pace) Steady() bool {
	return p.follows && p.took <= brief && p.Next().Sub(p.ended) <= SteadyWithin
}
