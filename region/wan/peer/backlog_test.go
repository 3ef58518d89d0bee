package peer

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
)

func TestAFlowReturnsToTheStreamOnceItsBacklogIsTaken(t *testing.T) {
	b, next := newBacklog(nil), readyCommand{flow: flowKey{member: 1}, bytes: 1000}
	next.Index = 500
	for i := range uint64(200) {
		b.push(next.flow, Member{}, pending{index: i + 1, bytes: 1000, cost: entryExtra})
	}
	credit, debts := b.resume(100)
	server := &flowControl{unacknowledged: map[flowKey]int64{}}
	if err := server.take(&peerv1.PullRequest{FlowCredits: debts}, nil); err != nil || !server.announces(next) || credit != Window-100*entryExtra {
		t.Fatalf("a new stream ignores the backlog: credit %d, %v, %v", credit, server.unacknowledged, err)
	}
	b.drop(b.flows[next.flow], func(pending) bool { return true })
	if err := server.take(&peerv1.PullRequest{FlowCredits: b.flowCredits}, nil); err != nil || server.announces(next) || credit+b.credit != Window {
		t.Errorf("credit is lost: %d, %v, %v", credit+b.credit, server.unacknowledged, err)
	}
}

func TestFetchesPauseWhileAWindowWaitsToBeApplied(t *testing.T) {
	s, fetched := &session{puller: &puller{backlog: newBacklog(nil)}}, flowKey{member: 1}
	s.backlog.push(fetched, Member{}, pending{index: 1, raw: make([]byte, Window/2), arrived: true})
	if !s.mayFetch() {
		t.Error("half a window stops the fetches")
	}
	s.backlog.push(fetched, Member{}, pending{index: 2, raw: make([]byte, Window/2), arrived: true})
	if s.mayFetch() {
		t.Errorf("fetches go on while %d bytes wait to be applied", s.backlog.held)
	}
	s.replacing = &fetched.originKey
	if !s.mayFetch() {
		t.Error("commands that wait for a state transfer stop the fetches of other flows")
	}
}

func FuzzABacklogReleasesWhateverAPeerSends(f *testing.F) {
	entry, _ := proto.Marshal(&peerv1.Announced{Steps: []uint64{1, 2}, Sizes: []uint32{2, 9}})
	part := &peerv1.Entry{Index: 1, Command: []byte("x")}
	pieces, _ := proto.Marshal(&peerv1.FetchResponse{Pieces: []*peerv1.Piece{{Entry: part, More: true}, {Entry: part}, {Entry: part, More: true}}})
	f.Add(entry, pieces)
	f.Fuzz(func(t *testing.T, entry, pieces []byte) {
		a, m := new(peerv1.Announced), new(peerv1.FetchResponse)
		if proto.Unmarshal(entry, a) != nil || proto.Unmarshal(pieces, m) != nil {
			return
		}
		key, list, err := announced(&peerv1.Entry{Announced: a})
		if err != nil {
			return
		}
		b := newBacklog(nil)
		for _, x := range list {
			b.push(key, Member{}, x)
		}
		flow := b.flows[key]
		for _, p := range m.Pieces {
			_ = b.add(flow, p)
		}
		b.pop(flow, flow.arrivedCount())
		b.drop(flow, func(pending) bool { return true })
		if b.held != 0 || flow.missing != 0 || b.credit != uint64(len(list)*entryExtra) {
			t.Errorf("%d bytes are held and %d missing, with a credit of %d", b.held, flow.missing, b.credit)
		}
	})
}

func TestAnOfferWaitsOnlyForASupplierThatDelivers(t *testing.T) {
	const grace = 3 * time.Second
	now := time.Now()
	old, one, other := now.Add(-grace), map[history]bool{{actor: 1}: true}, map[history]bool{{actor: 2}: true}
	up, down := Contact{Connected: true, Heard: now}, Contact{Heard: old}
	for name, c := range map[string]struct {
		offer  offer
		better supplier
		waits  bool
	}{
		"it is delivering":       {offer{one, old, old}, supplier{up, one, true}, true},
		"it is about to":         {offer{one, now, old}, supplier{up, one, false}, true},
		"it never does":          {offer{one, old, old}, supplier{up, one, false}, false},
		"it has something else":  {offer{one, now, old}, supplier{up, other, true}, false},
		"it is lost":             {offer{one, now, old}, supplier{down, one, true}, false},
		"the stream is flapping": {offer{one, old, now}, supplier{down, nil, false}, false},
		"it may reconnect too":   {offer{one, now, now}, supplier{down, nil, false}, true},
	} {
		if got := c.offer.canWait(now, grace, []supplier{c.better}); got != c.waits {
			t.Errorf("%s: the offer waits: %t", name, got)
		}
	}
}

func TestOnlyAShrinkingBacklogHasATimeLeft(t *testing.T) {
	for change, want := range map[int64]time.Duration{-10: 80 * time.Second, 0: -1, 10: -1} {
		var backlog trend
		for second := range int64(21) {
			backlog.add(time.Unix(second, 0), 1000+second*change)
		}
		if got := backlog.timeLeft(); got != want {
			t.Errorf("at %+d bytes a second, %v are left, want %v", change, got, want)
		}
	}
}

func TestAThrottleKeepsToItsRate(t *testing.T) {
	const rate, seconds = 1 << 17, 10
	limit, read := throttle{rate: rate}, 0
	for now := time.Unix(0, 0); now.Unix() < seconds; {
		n := limit.allow(1 << 20)
		read, now = read+n, now.Add(max(limit.pay(now, n), 0))
	}
	if read < rate*seconds || read > rate*seconds*102/100 {
		t.Errorf("%d bytes were read, want %d", read, rate*seconds)
	}
}
