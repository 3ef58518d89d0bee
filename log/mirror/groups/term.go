package groups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// ownGroups matches the groups in which Watershed keeps its cursors and publishes its lag.
var ownGroups = []string{"watershed-*"}

// drillGroups matches the consumers of drills, which need not be named.
var drillGroups = []string{"drill-*"}

func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return name == pattern || (open && strings.HasPrefix(name, prefix))
	})
}

// watches reports whether a group must be able to move, unless somebody says otherwise.
func (c *Config) watches(group string) bool {
	return !matches(c.Except, group) && !matches(ownGroups, group)
}

// translates reports whether a group is known to be one application in all regions. A second application with its name would skip rows.
func (c *Config) translates(group string) bool {
	return c.watches(group) && (matches(c.Groups, group) || matches(c.Overwrite, group) || matches(drillGroups, group))
}

// term is the time for which one mirror translates. It finds sinks and groups, and runs a goroutine for each topic.
type term struct {
	*Translator
	scanFailed bool // findUntranslated did

	mu       sync.Mutex
	pairings map[string]pairing  // by topic, as of its last round
	records  map[string][]record // the same
	topics   map[string][]string // by group: those on which it has commits in the origin. Replaced, never changed
	found    time.Time           // when sinks and groups were last listed
	err      error               // why they could not be since

	untranslated []Status // replaced, never changed
}

func newTerm(t *Translator, records []record, pairings []pairing) *term {
	m := &term{Translator: t, pairings: map[string]pairing{}, records: map[string][]record{}, found: time.Now()}
	for _, p := range pairings {
		m.pairings[p.Topic] = p
	}
	for _, r := range records {
		if t.c.translates(r.Group) {
			m.records[r.Topic] = append(m.records[r.Topic], r)
		}
	}
	return m
}

func (m *term) run(ctx context.Context) {
	running := map[Sink]func(){}
	defer m.follow(ctx, running, nil)
	m.follow(ctx, running, lists.Map(slices.Collect(maps.Values(m.pairings)), func(p pairing) Sink { return p.Sink })) // the nodes may be down
	for round := range clock.Rounds(ctx, m.c.Interval) {
		rescan := round%rescanRounds == 0
		outputs, err := m.findOutputs(ctx)
		known := err == nil
		if known {
			m.follow(ctx, running, outputs.Sinks)
			m.keepOnly(outputs.Sinks)
		}
		if len(running) > 0 || len(outputs.Others) > 0 {
			err = cmp.Or(err, m.findGroups(ctx, rescan))
		}
		if known && (rescan || m.scanFailed) {
			failure := m.findUntranslated(ctx, outputs, time.Now())
			err, m.scanFailed = cmp.Or(err, failure), failure != nil
		}
		m.mu.Lock()
		m.err = err
		if err == nil {
			m.found = time.Now()
		}
		m.mu.Unlock()
	}
}

func (m *term) findOutputs(ctx context.Context) (Outputs, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	outputs, err := m.c.Nodes.Outputs(ctx)
	if err != nil {
		return Outputs{}, fmt.Errorf("ask the nodes for the jobs' sinks: %w", err)
	}
	return outputs, nil
}

// follow starts and stops goroutines until there is one for each sink.
func (m *term) follow(ctx context.Context, running map[Sink]func(), sinks []Sink) {
	for sink, stop := range running {
		if !slices.Contains(sinks, sink) {
			stop()
			delete(running, sink)
		}
	}
	for _, sink := range sinks {
		if running[sink] == nil {
			running[sink] = clock.Beside(ctx, func(ctx context.Context) { m.runTopic(ctx, sink) })
		}
	}
}

func (m *term) keepOnly(sinks []Sink) {
	gone := func(topic string) bool {
		return !slices.ContainsFunc(sinks, func(s Sink) bool { return s.Topic == topic })
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.pairings, func(topic string, _ pairing) bool { return gone(topic) })
	maps.DeleteFunc(m.records, func(topic string, _ []record) bool { return gone(topic) })
}

// findGroups learns which topics the origin's groups read. Unless all is set, it asks only about those without any known commit.
func (m *term) findGroups(ctx context.Context, all bool) error {
	listing, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := m.c.Remote()
	if err != nil {
		return err
	}
	names, err := c.Groups(listing)
	for _, name := range m.c.Groups { // the list silently leaves out a group that the mirror may not describe
		if !strings.HasSuffix(name, "*") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	topics := map[string][]string{}
	var ask []string
	for _, name := range lists.Filter(names, m.c.watches) {
		if known := m.topics[name]; len(known) > 0 && !all {
			topics[name] = known
		} else {
			ask = append(ask, name)
		}
	}
	for name, group := range commitsIn(ctx, m.c.Remote, ask) {
		err = cmp.Or(err, group.Err)
		for p := range group.Commits {
			if !slices.Contains(topics[name], p.Topic) {
				topics[name] = append(topics[name], p.Topic)
			}
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.topics = topics
	return err
}

func (m *term) runTopic(ctx context.Context, sink Sink) {
	t := m.open(sink)
	for range clock.Rounds(ctx, m.c.Interval) {
		t.round(ctx, lists.Filter(m.readersOf(sink.Topic), m.c.translates), time.Now())
		m.publish(t)
	}
	for _, g := range t.groups {
		t.forget(g)
	}
}

func (m *term) open(sink Sink) *topic {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := &topic{Translator: m.Translator, pairing: m.pairings[sink.Topic], groups: map[string]*group{}}
	t.Sink = sink
	for _, r := range m.records[sink.Topic] {
		t.groups[r.Group] = &group{record: r}
	}
	return t
}

func (m *term) readersOf(topic string) (groups []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, topics := range m.topics {
		if slices.Contains(topics, topic) {
			groups = append(groups, name)
		}
	}
	return groups
}

func (m *term) publish(t *topic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pairings[t.Topic] = t.pairing
	m.records[t.Topic] = lists.Map(lists.SortedKeys(t.groups), func(name string) record { return t.groups[name].record })
}

// snapshot returns the state to store.
func (m *term) snapshot(now time.Time) (*report, []pairing) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := &report{Writer: m.id, Written: now, Untranslated: m.untranslated, Decodes: true, Encodes: true}
	if m.err != nil && now.Sub(m.found) > StaleAfter {
		r.Error = m.err.Error()
		m.warn("new consumer groups can't be found", m.err)
	}
	for _, topic := range lists.SortedKeys(m.records) {
		r.Groups = append(r.Groups, m.records[topic]...)
	}
	return r, lists.Map(lists.SortedKeys(m.pairings), func(topic string) pairing { return m.pairings[topic] })
}
