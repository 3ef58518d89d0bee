package peer

import (
	"fmt"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/tables"
)

const (
	// flowWindow is how many bytes of a flow may be unacknowledged before its commands are announced instead of sent.
	flowWindow = 64 << 10
	// rangeWindow widens that for each range of an Advance. With many sources, even a job without records has large commands.
	rangeWindow = 4 * packedShare
	// resumeShare divides the window for commands from before a stream began. After an outage, all flows of all shards fill theirs at once.
	resumeShare = 8
	// flowCreditAfter is how many bytes of a flow a puller takes before it acknowledges them.
	flowCreditAfter = flowWindow / 4
	// maxFlows bounds the flows of which a stream keeps count.
	maxFlows = 1 << 16
)

// flowKey names a flow: the commands of one origin of a generation, or one member's writes to tables. Order matters only within a flow.
type flowKey struct {
	originKey
	member uint16
}

func (k flowKey) isTables() bool { return k.generation == crdt.GenerationID{} }

// isFrom reports whether the flow begins in a region.
func (k flowKey) isFrom(m Member) bool {
	if k.isTables() {
		return k.member == m.Number
	}
	return k.origin == m.Region
}

// flowOf returns the flow of a command that travels between regions.
func flowOf(c shard.Command) (key flowKey, ok bool) {
	switch c := c.(type) {
	case *shard.Advance:
		return flowKey{originKey: originKey{c.Generation, c.Origin}}, true
	case *shard.AddSources:
		return flowKey{originKey: originKey{c.Generation, c.Origin}}, true
	case *tables.Forward:
		return flowKey{member: c.Actor.Member()}, true
	}
	return flowKey{}, false
}

func (h commandHead) flow() flowKey {
	if h.tip != nil {
		return flowKey{member: h.tip.Actor.Member()}
	}
	return flowKey{originKey: originKey{h.generation, h.origin}}
}

func (k flowKey) encode() *peerv1.Flow {
	if k.isTables() {
		return &peerv1.Flow{Member: uint32(k.member)}
	}
	return &peerv1.Flow{Generation: k.generation[:], Origin: string(k.origin)}
}

// decodeFlow fails with ErrProtocol.
func decodeFlow(m *peerv1.Flow) (flowKey, error) {
	switch origin := crdt.RegionID(m.GetOrigin()); {
	case len(m.GetGeneration()) == 0 && m.GetMember() <= math.MaxUint16:
		return flowKey{member: uint16(m.GetMember())}, nil
	case len(m.GetGeneration()) == len(crdt.GenerationID{}) && origin.Validate() == nil:
		return flowKey{originKey: originKey{crdt.GenerationID(m.GetGeneration()), origin}}, nil
	}
	return flowKey{}, fmt.Errorf("%w: a message names an invalid job version (%.32x), region (%.64q) or member (%d). If this repeats, report a bug",
		ErrProtocol, m.GetGeneration(), m.GetOrigin(), m.GetMember())
}

// flowControl decides which commands a Pull stream carries, and which it only announces. A nil flowControl lets it carry all: the puller
// imports what a removed region has left, and fetches nothing.
type flowControl struct {
	began          uint64 // the shard's index when the stream began
	unacknowledged map[flowKey]int64
	elsewhere      []Member // whose commands the puller expects from another region
}

// announces reports whether the puller has to fetch a command.
func (c *flowControl) announces(r readyCommand) bool {
	if c == nil || r.Kind == shard.PeerSources {
		return false
	}
	for _, m := range c.elsewhere {
		if r.flow.isFrom(m) {
			return true
		}
	}
	window := flowWindow + r.ranges*rangeWindow
	if r.Index <= c.began {
		window /= resumeShare
	}
	return c.unacknowledged[r.flow]+int64(r.bytes) > int64(window)
}

// add counts bytes that were sent or announced, or with a negative number acknowledged.
func (c *flowControl) add(key flowKey, bytes int64) {
	if c == nil {
		return
	}
	if len(c.unacknowledged) >= maxFlows { // most are of deleted jobs, and the others only get a new window
		clear(c.unacknowledged)
	}
	c.unacknowledged[key] = max(c.unacknowledged[key]+bytes, 0)
}

// take applies a puller's request. It fails with ErrProtocol.
func (c *flowControl) take(m *peerv1.PullRequest, id *Identity) error {
	if c == nil {
		return nil
	}
	for _, credit := range m.FlowCredits {
		key, err := decodeFlow(credit.GetFlow())
		if err != nil {
			return err
		}
		c.add(key, -credit.GetBytes())
	}
	if m.Elsewhere != nil {
		c.elsewhere = lists.Filter(id.Members, func(x Member) bool { return slices.Contains(m.Elsewhere.Regions, string(x.Region)) })
	}
	return nil
}

// announce adds a command to a message's entries. open holds each flow's last entry, if that is an announcement.
func announce(list []*peerv1.Entry, open map[flowKey]*peerv1.Entry, r readyCommand) []*peerv1.Entry {
	e := open[r.flow]
	if e == nil || r.Index < e.Index {
		e = &peerv1.Entry{Index: r.Index, Announced: &peerv1.Announced{Flow: r.flow.encode()}}
		list, open[r.flow] = append(list, e), e
	}
	e.Announced.Steps = append(e.Announced.Steps, r.Index-e.Index)
	e.Announced.Sizes = append(e.Announced.Sizes, uint32(r.bytes))
	return list
}
