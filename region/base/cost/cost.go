// Package cost says what each job and stage costs: busy time, state size and backpressure. A Book keeps a node's recent times, and Join
// makes a region's figures of those of its nodes. Neither has a timer or reads a clock.
package cost

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/meter"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// window is the time over which figures are averaged. Most windows of jobs close within it, which is when they cost most.
const window = time.Minute

// Job is a generation that a node knows.
type Job struct {
	ID     crdt.GenerationID
	Name   string
	Stages []string // their labels
	Bytes  []uint64 // by stage, in the shards that the node leads; nil if they were not asked for
}

// step has the times between two readings of a meter.
type step struct {
	length time.Duration
	cores  float64 // that the process has used
	times  map[meter.Key]*meter.Times
}

// Book keeps what a node's jobs have cost. It is safe for concurrent use.
type Book struct {
	mu    sync.Mutex
	steps []step                        // of the last window, the oldest first
	busy  map[string]map[series]float64 // seconds since the node started, by job
}

// series is one kind of work for one stage.
type series struct {
	stage string
	work  meter.State
}

// Add records a reading of the meter that covers length, and returns the jobs' costs in it. It forgets all other jobs. A name keeps its
// totals when it passes to another generation, so their rate has no jump.
func (b *Book) Add(length time.Duration, cores float64, times map[meter.Key]*meter.Times, jobs []Job) []*watershedv1.JobCost {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.steps = append(b.steps, step{length, cores, times})
	for lengthOf(b.steps[1:]) >= window {
		b.steps = slices.Delete(b.steps, 0, 1)
	}
	before := b.busy
	b.busy = make(map[string]map[series]float64, len(jobs))
	for _, j := range jobs {
		b.busy[j.Name] = before[j.Name]
		if b.busy[j.Name] == nil {
			b.busy[j.Name] = map[series]float64{}
		}
	}
	costs := average(b.steps[len(b.steps)-1:], jobs)
	for _, j := range costs {
		for _, s := range j.GetStages() {
			for work := meter.Read; work < meter.States; work++ {
				if cores := s.GetBusyCores()[work.String()]; cores > 0 {
					b.busy[j.GetName()][series{s.GetStage(), work}] += cores * length.Seconds()
				}
			}
		}
	}
	return costs
}

// Recent returns the jobs' costs over the last window.
func (b *Book) Recent(jobs []Job) []*watershedv1.JobCost {
	b.mu.Lock()
	defer b.mu.Unlock()
	return average(b.steps, jobs)
}

func lengthOf(steps []step) (length time.Duration) {
	for _, s := range steps {
		length += s.length
	}
	return length
}

func average(steps []step, jobs []Job) []*watershedv1.JobCost {
	byID := make(map[crdt.GenerationID]*watershedv1.JobCost, len(jobs))
	costs := lists.Map(jobs, func(j Job) *watershedv1.JobCost {
		byID[j.ID] = newCost(j)
		return byID[j.ID]
	})
	for key, shares := range sharesOf(steps) {
		if j := byID[key.Generation]; key.Stage < len(j.GetStages()) {
			charge(j, key, shares)
		}
	}
	for _, j := range costs {
		total(j)
	}
	return costs
}

// sharesOf returns the times of some steps as shares of their length.
func sharesOf(steps []step) map[meter.Key][meter.States]float64 {
	length, sums := lengthOf(steps).Seconds(), map[meter.Key][meter.States]float64{}
	for _, s := range steps {
		for key, times := range s.times {
			sum := sums[key]
			for state, d := range times {
				sum[state] += d.Seconds() / length
			}
			sums[key] = sum
		}
	}
	return sums
}

func newCost(j Job) *watershedv1.JobCost {
	out := &watershedv1.JobCost{Name: j.Name}
	for i, label := range j.Stages {
		stage := stageOf(out, i, label)
		if i < len(j.Bytes) {
			stage.Cost.StateBytes = j.Bytes[i]
		}
	}
	return out
}

// stageOf returns a job's stage of a number, and adds it if it is the next one.
func stageOf(j *watershedv1.JobCost, number int, label string) *watershedv1.StageCost {
	if number == len(j.Stages) {
		j.Stages = append(j.Stages, &watershedv1.StageCost{Stage: label, Cost: &watershedv1.Cost{}, BusyCores: map[string]float64{}})
	}
	return j.Stages[number]
}

func charge(j *watershedv1.JobCost, key meter.Key, shares [meter.States]float64) {
	stage, blocked := j.Stages[key.Stage], min(shares[meter.Blocked], 1)
	for work := meter.Read; work < meter.States; work++ {
		if shares[work] > 0 {
			stage.BusyCores[work.String()] += shares[work]
			stage.Cost.BusyCores += shares[work]
		}
	}
	stage.Cost.Backpressure = max(stage.Cost.Backpressure, blocked)
	if key.Sink != "" {
		addSink(j, key.Sink, blocked)
	}
}

func addSink(j *watershedv1.JobCost, name string, backpressure float64) {
	sink, found := lists.Find(j.Sinks, func(s *watershedv1.SinkCost) bool { return s.GetSink() == name })
	if !found {
		sink = &watershedv1.SinkCost{Sink: name}
		j.Sinks = append(j.Sinks, sink)
	}
	sink.Backpressure = max(sink.Backpressure, backpressure)
}

// total gives a job the cost of all its stages.
func total(j *watershedv1.JobCost) {
	j.Cost = &watershedv1.Cost{}
	for _, s := range j.GetStages() {
		add(j.Cost, s.GetCost())
	}
	slices.SortFunc(j.Sinks, func(a, b *watershedv1.SinkCost) int { return cmp.Compare(a.GetSink(), b.GetSink()) })
}

func add(sum, part *watershedv1.Cost) {
	sum.BusyCores += part.GetBusyCores()
	sum.StateBytes += part.GetStateBytes()
	sum.Backpressure = max(sum.Backpressure, part.GetBackpressure())
}

// Join makes a region's costs of those of its nodes, the busiest job first. It leaves the parts as they are.
func Join(parts []*watershedv1.JobCost) (jobs []*watershedv1.JobCost) {
	byName := map[string]*watershedv1.JobCost{}
	for _, part := range parts {
		j := byName[part.GetName()]
		if j == nil {
			j = &watershedv1.JobCost{Name: part.GetName()}
			byName[j.Name], jobs = j, append(jobs, j)
		}
		for i, s := range part.GetStages() {
			stage := stageOf(j, i, s.GetStage())
			add(stage.Cost, s.GetCost())
			for work, cores := range s.GetBusyCores() {
				stage.BusyCores[work] += cores
			}
		}
		for _, s := range part.GetSinks() {
			addSink(j, s.GetSink(), s.GetBackpressure())
		}
		joinHistory(j, part)
	}
	for _, j := range jobs {
		total(j)
	}
	slices.SortFunc(jobs, func(a, b *watershedv1.JobCost) int {
		return cmp.Or(cmp.Compare(b.GetCost().GetBusyCores(), a.GetCost().GetBusyCores()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return jobs
}
