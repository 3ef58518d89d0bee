// Package history is what a node remembers for OverviewService, in memory: its last events, and a quarter of an hour of figures. Time
// comes in as an argument, as Unix time in ms.
package history

import (
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/summary"
)

const (
	// MaxEvents is how many events a node keeps.
	MaxEvents = 1000
	// joinWithin is for how many ms after its last shard an event takes further ones.
	joinWithin = 10_000
	// joinAmong is how many of the newest events can take further shards.
	joinAmong = 4
)

// Kinds lists the kinds of events.
var Kinds = []string{"leader", "owner", "node", "link", "job", "table", "call", "access"}

// Change is something that has happened.
type Change struct {
	Kind string
	// Text is a sentence without its full stop. If Shards is set, their names continue it.
	Text   string
	Shards []uint32
	About  *watershedv1.Subject // without shards
	// Who, From, Method and Error are those of a call.
	Who, From, Method, Error string
}

// Events holds a node's last events. It is safe for concurrent use.
type Events struct {
	Region, Node string

	mu       sync.Mutex
	entries  []*entry // the oldest first
	lastCall *entry
}

type entry struct {
	Change
	last  int64              // when it took its last shard
	event *watershedv1.Event // never changed: answers share it
}

// Add records a change. The same change in further shards joins a recent event, so that a flip of 1,000 shards does not push out all others.
func (h *Events) Add(now int64, c Change) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.joins(now, c)
	if e == nil {
		e = &entry{Change: c, event: &watershedv1.Event{TimeMs: now}}
		h.entries = append(h.entries[max(len(h.entries)+1-MaxEvents, 0):], e)
	} else {
		e.Shards = slices.Concat(e.Shards, c.Shards)
	}
	slices.Sort(e.Shards)
	e.last, e.event = now, h.event(e.event.GetTimeMs(), e.Change)
	if c.Kind == "call" {
		h.lastCall = e
	}
}

// joins returns the event that a change continues, or nil. A shard that the event has already makes it a new change.
func (h *Events) joins(now int64, c Change) *entry {
	if len(c.Shards) == 0 {
		return nil
	}
	for _, e := range slices.Backward(h.entries[max(len(h.entries)-joinAmong, 0):]) {
		if e.Text != c.Text || e.Error != c.Error || now-e.last > joinWithin {
			continue
		}
		if slices.ContainsFunc(c.Shards, func(id uint32) bool { return slices.Contains(e.Shards, id) }) {
			return nil
		}
		return e
	}
	return nil
}

func (h *Events) event(time int64, c Change) *watershedv1.Event {
	text, about := c.Text, &watershedv1.Subject{}
	proto.Merge(about, c.About)
	if len(c.Shards) > 0 {
		text += " " + summary.Shards(c.Shards)
		summary.WithShards(about, c.Shards)
	}
	if c.Error != "" {
		text += ", which failed"
	}
	return &watershedv1.Event{
		TimeMs: time, Region: h.Region, Node: h.Node, Kind: c.Kind, Text: summary.Clip(text + "."), About: about,
		Who: summary.Clip(c.Who), From: c.From, Method: c.Method, Error: summary.Clip(c.Error),
	}
}

// List returns the events that a request asks for, the newest first, and the last call. It leaves since_ms to the caller.
func (h *Events) List(in *watershedv1.EventsRequest) (list []*watershedv1.Event, more bool, lastCall *watershedv1.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range slices.Backward(h.entries) {
		switch {
		case in.GetBeforeMs() != 0 && e.event.GetTimeMs() >= in.GetBeforeMs():
		case len(in.GetKinds()) > 0 && !slices.Contains(in.GetKinds(), e.Kind):
		case in.GetJob() != "" && e.About.GetJob() != in.GetJob():
		default:
			list = append(list, e.event)
		}
	}
	if h.lastCall != nil {
		lastCall = h.lastCall.event
	}
	list, more = summary.Page(list, int(in.GetLimit()))
	return list, more, lastCall
}
