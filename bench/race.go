package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/bench/peers"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/nexmark"
)

const (
	// countedRounds are the last ones, which make a system's figure.
	countedRounds = 2
	// The first system's turn ends when it has sent no row for restFor, and has used less than restCores. A backlog's last rows
	// come within 4 s of its end.
	restFor   = 4 * time.Second
	restCores = 0.4
	// restSamples are taken in each restFor, so that a rest is noticed soon after it is complete.
	restSamples = 16
	// regionMiB is the memory of all nodes together: about what a Flink's JVM has.
	regionMiB = 4608
)

// system runs one query, on topics of its own.
type system struct {
	name    string
	prefix  string // of its topics
	form    peers.Form
	cpu     func() (time.Duration, error)
	failure func() error // why it has ended, or nil
	rounds  []time.Duration
	nodes   *deployment // nil for Flink

	mu     sync.Mutex
	digest peers.Digest
	used   time.Duration // its processor time when its last row came
	err    error
}

// sink is the topic of a system's rows, without its prefix.
const sink = "rows"

// cost returns the mean processor time of the rounds that count.
func (s *system) cost() (sum time.Duration) {
	for _, d := range s.rounds[len(s.rounds)-countedRounds:] {
		sum += d
	}
	return sum / countedRounds
}

// warming reports whether the last round was over 5% cheaper than all before it.
func (s *system) warming() bool {
	last := len(s.rounds) - 1
	return last == 0 || s.rounds[last] < slices.Min(s.rounds[:last])*95/100
}

// race is one query in all systems.
type race struct {
	*comparison
	query   nexmark.Query
	systems []*system
	columns []string
	stops   []func()
}

// race returns each build and then each Flink, with the cost of their rounds.
func (c *comparison) race(ctx context.Context, q nexmark.Query) ([]*system, error) {
	r := &race{comparison: c, query: q}
	defer func() {
		for _, stop := range slices.Backward(r.stops) {
			stop()
		}
	}()
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.broker), kgo.TransactionalID(q.Name+"-events"), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(20*time.Millisecond))
	if err != nil {
		return nil, err
	}
	r.stops = append(r.stops, producer.Close)
	if err := r.start(ctx, kadm.NewClient(producer)); err != nil {
		return nil, err
	}
	stopReading := r.read(ctx, kgo.ReadUncommitted())
	r.stops = append(r.stops, stopReading)
	events := eventsOf(q)
	for n := 0; n < c.leastRounds || (n < c.mostRounds && slices.ContainsFunc(r.systems[len(c.builds):], (*system).warming)); n++ {
		if err := r.round(ctx, r.turns(n), producer, nextRound(events, c.records)); err != nil {
			return nil, fmt.Errorf("round %d: %w", n+1, err)
		}
		fmt.Fprintln(os.Stderr, q.Name, "round", n+1, lists.Map(r.systems, func(s *system) string { return fmt.Sprintf("%s: %.0f", s.name, c.rate(s.rounds[n])) }))
	}
	stopReading()
	last := r.systems[0].digest
	r.stops = append(r.stops, r.read(ctx, kgo.ReadCommitted()))
	if err := r.await(ctx, func(d peers.Digest) bool { return d == last }, r.systems...); err != nil {
		return nil, fmt.Errorf("committed rows: %w", err)
	}
	return r.systems, nil
}

// start makes the topics, and starts all systems.
func (r *race) start(ctx context.Context, admin *kadm.Client) error {
	settings := lists.Filter(r.settings, func(s peers.Setting) bool { return s.Matters(r.query.Name) })
	if len(settings) == 0 && len(r.settings) > 0 {
		return errors.New("none of the settings of --flink is for this query")
	}
	var topics []string
	names := lists.Map(r.builds, func(b build) string { return b.name })
	for _, name := range append(names, lists.Map(settings, func(s peers.Setting) string { return s.Name })...) {
		for _, topic := range append(r.query.Topics(), sink) {
			topics = append(topics, r.prefix(name)+topic)
		}
	}
	made, err := admin.CreateTopics(ctx, partitions, 1, nil, topics...)
	if err = errors.Join(err, made.Error()); err != nil {
		return fmt.Errorf("make topics: %w", err)
	}
	r.stops = append(r.stops, func() { _, _ = admin.DeleteTopics(ctx, topics...) }) // only to save space
	for _, b := range r.builds {
		if err := r.startWatershed(ctx, b); err != nil {
			return err
		}
	}
	for _, setting := range settings {
		prefix := r.prefix(setting.Name)
		job := peers.FlinkJob{Flink: r.flink, Dir: filepath.Join(r.dir, prefix), Broker: r.broker, Query: r.query.Name,
			Topics: r.query.Topics(), Prefix: prefix, Sink: prefix + sink, Setting: setting}
		f, err := job.Start()
		if err != nil {
			return err
		}
		s := &system{name: setting.Name, prefix: prefix, cpu: func() (time.Duration, error) { return processTime(f.Pid()) }, failure: func() error {
			if f.Ended() {
				return fmt.Errorf("has ended: %s", &f.Log)
			}
			return nil
		}}
		if f.Updates {
			s.form = peers.Upserts
		}
		r.systems, r.columns = append(r.systems, s), f.Columns
		r.stops = append(r.stops, func() { f.Kill(); _ = os.RemoveAll(job.Dir) }) // the rest goes with the run's folder
	}
	return nil
}

// prefix returns how the topics of a system begin.
func (r *race) prefix(system string) string { return r.query.Name + "-" + system + "-" }

var sourceOptions = regexp.MustCompile(`(?s)CREATE (?:SOURCE|TABLE) (\w+).*?WITH \(`)

func (r *race) startWatershed(ctx context.Context, b build) error {
	d, err := deployOn(ctx, b.binary, b.nodes, usualShards, "--kafka", region+"="+r.broker, "--memory", fmt.Sprint(regionMiB/b.nodes, "MiB"))
	if err != nil {
		return err
	}
	r.stops = append(r.stops, d.stop)
	s, noun := &system{name: b.name, prefix: r.prefix(b.name), form: peers.Versions, nodes: d, cpu: d.cpu, failure: func() error { return nil }}, "job"
	if r.query.Pipe() {
		s.form, noun = peers.Appends, "pipe"
	}
	r.systems = append(r.systems, s)
	sql := sourceOptions.ReplaceAllString(r.query.SQL, "${0}topic = '"+s.prefix+"${1}', ")
	sql = strings.Replace(sql, "kafka.topic = '"+r.query.Name, "kafka.topic = '"+s.prefix+sink, 1)
	sql = strings.Replace(sql, "VIEW "+r.query.Name+" AS", "VIEW "+r.query.Name+" WITH (parallelism = 'all') AS", 1)
	sql = strings.Replace(sql, "VIEW "+r.query.Name+" WITH (retention", "VIEW "+r.query.Name+" WITH (parallelism = 'all', retention", 1)
	file := filepath.Join(d.dir, "query.sql")
	if err := os.WriteFile(file, []byte(sql), 0o644); err != nil {
		return err
	}
	_, err = measure(ctx, true, b.binary, noun, "apply", file, "--endpoint", strings.Join(d.grpc, ","))
	return err
}

// read follows the topics of all systems from their beginnings, until stop is called.
func (r *race) read(ctx context.Context, level kgo.IsolationLevel) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var readers sync.WaitGroup
	for _, s := range r.systems {
		s.digest = peers.Digest{}
		readers.Go(func() {
			err := s.read(ctx, peers.NewTally(s.form, r.columns), kgo.SeedBrokers(r.broker), kgo.ConsumeTopics(s.prefix+sink), kgo.FetchIsolationLevel(level))
			s.mu.Lock()
			defer s.mu.Unlock()
			if ctx.Err() == nil {
				s.err = err
			}
		})
	}
	return func() { cancel(); readers.Wait() }
}

func (s *system) read(ctx context.Context, tally *peers.Tally, options ...kgo.Opt) error {
	k, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer k.Close()
	for {
		fetches := k.PollFetches(ctx)
		used, err := s.cpu()
		if err = errors.Join(err, fetches.Err()); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			if err := tally.Add(record.Key, record.Value); err != nil {
				return err
			}
		}
		s.mu.Lock()
		s.digest, s.used = tally.Digest, used
		s.mu.Unlock()
	}
}

// turns returns the systems in the order of a round. Builds and their baselines swap places in every other round, because the turns
// are not alike: the first follows the generation of the events, and the second follows a rest.
func (r *race) turns(round int) []*system {
	if !r.hasBaseline || round%2 == 0 {
		return r.systems
	}
	builds, flinks := r.systems[:len(r.builds)], r.systems[len(r.builds):]
	half := len(builds) / 2
	return slices.Concat(builds[half:], builds[:half], flinks)
}

// round gives each system the same events in its turn, in one transaction. It measures from the commit to the system's last row.
func (r *race) round(ctx context.Context, systems []*system, producer *kgo.Client, records []kgo.Record) error {
	first := systems[0]
	old, _ := first.look()
	agrees := func(d peers.Digest) bool {
		want, _ := first.look() // await reports a failure
		return d == want
	}
	before := make([]time.Duration, len(systems))
	for i, s := range systems {
		err := errors.Join(producer.BeginTransaction(), produceRound(ctx, producer, records, s.prefix))
		if err != nil {
			return err
		}
		awaitProfiles := r.profile(ctx, s)
		before[i], err = s.cpu()
		if err = errors.Join(err, producer.EndTransaction(ctx, kgo.TryCommit)); err != nil {
			return err
		}
		if s == first {
			err = r.awaitRest(ctx, s, old)
		} else {
			err = r.await(ctx, agrees, systems[:i+1]...)
		}
		if err = errors.Join(err, awaitProfiles()); err != nil {
			return err
		}
	}
	for i, s := range systems {
		s.mu.Lock()
		s.rounds = append(s.rounds, s.used-before[i])
		s.mu.Unlock()
	}
	return nil
}

// profile starts the CPU profiles of a system's turn, if they are wanted in this round.
func (r *race) profile(ctx context.Context, s *system) (await func() error) {
	if s.nodes == nil || len(s.rounds)+1 != r.leastRounds {
		return noProfiles
	}
	return s.nodes.startProfiles(ctx, subfolder(r.profiles, r.query.Name+"-"+s.name), r.profileFor)
}

// look returns a system's rows.
func (s *system) look() (peers.Digest, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.digest, errors.Join(s.failure(), s.err)
}

// awaitRest waits until a system has other rows than the old ones, and rests.
func (r *race) awaitRest(ctx context.Context, s *system, old peers.Digest) error {
	ctx, cancel := context.WithTimeout(ctx, r.within)
	defer cancel()
	var samples []sample
	for range clock.Rounds(ctx, restFor/restSamples) {
		now, err := s.sample()
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if n := len(samples); n >= restSamples && now.digest != old && now.restsSince(samples[n-restSamples]) {
			return nil
		}
		samples = append(samples, now)
	}
	return fmt.Errorf("%s has not come to rest with new rows within %s", s.name, r.within)
}

// sample is a system's rows and processor time at one moment.
type sample struct {
	digest peers.Digest
	used   time.Duration
}

func (s *system) sample() (sample, error) {
	digest, failure := s.look()
	used, err := s.cpu()
	return sample{digest, used}, errors.Join(failure, err)
}

// restsSince reports whether a system has rested since a sample that was taken restFor earlier.
func (s sample) restsSince(earlier sample) bool {
	return s.digest == earlier.digest && (s.used-earlier.used).Seconds() < restCores*restFor.Seconds()
}

// await waits until each of the systems has the wanted rows.
func (r *race) await(ctx context.Context, wanted func(peers.Digest) bool, systems ...*system) error {
	ctx, cancel := context.WithTimeout(ctx, r.within)
	defer cancel()
	digests := map[string]peers.Digest{}
	for range clock.Rounds(ctx, 100*time.Millisecond) {
		done := true
		for _, s := range systems {
			digest, err := s.look()
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			digests[s.name] = digest
			done = done && wanted(digest)
		}
		if done {
			return nil
		}
	}
	return fmt.Errorf("no agreement within %s: the numbers of rows and their hashes are %v", r.within, digests)
}
