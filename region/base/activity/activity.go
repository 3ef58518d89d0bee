// Package activity lists the reads that a node has begun and not ended.
package activity

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const (
	// MaxListed bounds a list of queries.
	MaxListed = 200
	// maxText bounds each text of a query, in bytes.
	maxText = 1000
)

// Board holds a node's running queries. The limits on connections and streams bound their number. It is safe for concurrent use, and a nil
// Board lists nothing.
type Board struct {
	Node string

	mu      sync.Mutex
	last    uint64
	queries map[uint64]*watershedv1.RunningQuery
}

// Begin lists a query until end is called. It completes the query, which nobody may change afterwards.
func (b *Board) Begin(q *watershedv1.RunningQuery) (end func()) {
	if b == nil {
		return func() {}
	}
	for _, text := range []*string{&q.Who, &q.Job, &q.Table, &q.Sql} {
		*text = strings.ToValidUTF8((*text)[:min(len(*text), maxText)], "")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.queries == nil {
		b.queries = map[uint64]*watershedv1.RunningQuery{}
	}
	b.last++
	q.Node, q.Id, q.StartedMs = b.Node, b.last, time.Now().UnixMilli()
	b.queries[q.Id] = q
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.queries, q.Id)
	}
}

// BeginSQL is Begin for a statement in SQL.
func (b *Board) BeginSQL(who, from, text string) (end func()) {
	return b.Begin(&watershedv1.RunningQuery{Kind: "sql", Who: who, From: from, Sql: text})
}

// List returns the running queries.
func (b *Board) List() []*watershedv1.RunningQuery {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Values(b.queries))
}

// Oldest sorts queries, and returns the first MaxListed. Watches come last, since they are meant to run for long.
func Oldest(all []*watershedv1.RunningQuery) (oldest []*watershedv1.RunningQuery, more bool) {
	rank := func(q *watershedv1.RunningQuery) int {
		if q.GetKind() == "watch" {
			return 1
		}
		return 0
	}
	slices.SortFunc(all, func(a, b *watershedv1.RunningQuery) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.GetStartedMs(), b.GetStartedMs()), cmp.Compare(a.GetNode(), b.GetNode()), cmp.Compare(a.GetId(), b.GetId()))
	})
	return all[:min(len(all), MaxListed)], len(all) > MaxListed
}
