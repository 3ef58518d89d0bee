// Package income divides a steady income among jobs. A job that stays within its part never waits, and the others share what is left.
// It has no clock: times are arguments, and a price is how long the whole income takes to earn it.
package income

import "time"

// savedFor is how much unused income is kept, so that bursts cost no time.
const savedFor = time.Second

// Job names who pays.
type Job [16]byte

// Payment is one piece of a job's work.
type Payment struct {
	Job    Job
	Weight float64 // of the job's part; above 0
	Price  time.Duration
	// MaxDebt bounds debts, which would otherwise outlast their cause. A job that has paid nothing for as long loses its part.
	MaxDebt time.Duration
}

// Account is an income and the jobs' parts of it. Its zero value has no debt. It is not safe for concurrent use.
type Account struct {
	spent   time.Time // up to when the income is spent
	parts   map[Job]part
	weights float64 // of all parts
	swept   time.Time
}

type part struct {
	spent, paid time.Time
	weight      float64
}

// Pay charges the whole income, and the job's part.
func (a *Account) Pay(now time.Time, p Payment) {
	if a.parts == nil || now.Sub(a.swept) >= p.MaxDebt {
		a.sweep(now, p.MaxDebt)
	}
	spend := func(spent time.Time, price time.Duration) time.Time {
		return now.Add(min(max(spent.Sub(now), -savedFor)+price, p.MaxDebt))
	}
	own := a.parts[p.Job]
	a.weights += p.Weight - own.weight
	own.weight, own.paid = p.Weight, now
	own.spent = spend(own.spent, a.dilute(p.Price, own))
	a.parts[p.Job] = own
	a.spent = spend(a.spent, p.Price)
}

// dilute returns how long a part takes to earn a price.
func (a *Account) dilute(price time.Duration, own part) time.Duration {
	return time.Duration(float64(price) * a.weights / own.weight)
}

// sweep forgets the jobs that have not paid for some time.
func (a *Account) sweep(now time.Time, idle time.Duration) {
	active := map[Job]part{}
	a.weights, a.swept = 0, now
	for job, own := range a.parts {
		if now.Sub(own.paid) < idle {
			active[job] = own
			a.weights += own.weight
		}
	}
	a.parts = active
}

// Earn takes back a price from what a job has paid lately.
func (a *Account) Earn(job Job, price time.Duration) {
	if own, ok := a.parts[job]; ok {
		own.spent = own.spent.Add(-a.dilute(price, own))
		a.parts[job] = own
		a.spent = a.spent.Add(-price)
	}
}

// Debt returns for how long after a time a job has nothing to spend: neither of the whole income, nor of its own part.
func (a *Account) Debt(job Job, at time.Time) time.Duration {
	return max(min(a.spent.Sub(at), a.parts[job].spent.Sub(at)), 0)
}
