package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

// A leader that answers a read asks the other members which term they are at. All groups of a node that ask another node
// at about the same time share one round trip. The answer comes beside Raft, whose main loops may be writing to the log. After the
// first frame, numbers big-endian:
//
//	asks:     2 bytes, 1 to maxAsked: how many groups; for each, 4 bytes: its shard
//	answers:  for each, 8 bytes: the term; 0 where the group doesn't run there
//
// The first frame names a shard that does not exist. If a node refuses that, Raft's own check is used.
// To a question about that shard a node answers what it has counted of the one that asks: how often it has started.
const (
	// NodeWide is that shard.
	NodeWide = math.MaxUint32
	maxAsked = 1 << 10
	// termsWithin bounds one round trip, and termsPause is the pause before a node that did not answer is asked again.
	termsWithin = time.Second
	termsPause  = 100 * time.Millisecond
)

// ErrNotAsked says that a question was not sent: the node has just failed to answer, too many wait, or this one is closing.
var ErrNotAsked = errors.New("can't ask another node right now whether this node's data directory is an outdated copy; the check is retried automatically")

// TermQueries asks other nodes for the terms of groups, and answers them.
type TermQueries struct {
	stream  *stream
	termOf  func(node string, shard uint32) (term uint64)
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		peers  map[raft.ServerID]*termClient
		closed bool
	}
}

// TermAnswer is a node's answer for one group.
type TermAnswer struct {
	From raft.ServerID
	Term uint64
	Err  error
}

type termQuestion struct {
	shard uint32
	to    chan<- TermAnswer
}

// NewTermQueries begins to answer at the node's listener, with what here returns for the node that asks.
func NewTermQueries(l *Listener, here func(node string, shard uint32) uint64) (*TermQueries, error) {
	s, err := newStream(l, NodeWide, func(conn net.Conn) { conn.Close() })
	if err != nil {
		return nil, err
	}
	t := &TermQueries{stream: s, termOf: here}
	t.mu.peers = map[raft.ServerID]*termClient{}
	t.running.Go(func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			t.running.Go(func() {
				defer conn.Close()
				_ = t.answer(conn, conn.(*streamConn).from) // the caller finds out by itself
			})
		}
	})
	return t, nil
}

// Close ends all connections, and waits. Questions that come later are answered with errors.
func (t *TermQueries) Close() error {
	t.mu.Lock()
	t.mu.closed = true
	t.mu.Unlock()
	err := t.stream.Close()
	t.running.Wait()
	return err
}

// answer answers a node until its connection ends.
func (t *TermQueries) answer(conn io.ReadWriter, node string) error {
	for {
		shards, err := readTermQuestions(conn)
		if err != nil {
			return err
		}
		out := make([]byte, 0, 8*len(shards))
		for _, s := range shards {
			out = binary.BigEndian.AppendUint64(out, t.termOf(node, s))
		}
		if _, err := conn.Write(out); err != nil {
			return err
		}
	}
}

func readTermQuestions(r io.Reader) ([]uint32, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(head[:]))
	if n == 0 || n > maxAsked {
		return nil, fmt.Errorf("%w request from another node for this node's current Raft terms: it names %d Raft groups, expected 1 to %d", codec.ErrCorrupt, n, maxAsked)
	}
	body := make([]byte, 4*n)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, codec.NoEOF(err)
	}
	shards := make([]uint32, n)
	for i := range shards {
		shards[i] = binary.BigEndian.Uint32(body[4*i:])
	}
	return shards, nil
}

// Ask asks a node for its term in a group, as of some time after the call. The answer goes to a channel, which must have
// room for it.
func (t *TermQueries) Ask(id raft.ServerID, shard uint32, to chan<- TermAnswer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.mu.peers[id]
	if q == nil {
		q = &termClient{terms: t, id: id}
		t.mu.peers[id] = q
	}
	if t.mu.closed || len(q.next) == maxAsked {
		to <- TermAnswer{From: id, Err: ErrNotAsked}
		return
	}
	q.next = append(q.next, termQuestion{shard, to})
	if !q.running {
		q.running = true
		t.running.Go(q.run)
	}
}

// termClient asks one node. What comes while it waits for an answer is asked together, next.
type termClient struct {
	terms *TermQueries
	id    raft.ServerID

	next    []termQuestion // of terms.mu
	running bool           // of terms.mu

	conn   *streamConn // only run uses this and the next
	failed time.Time
}

// run makes one round trip after the other, for as long as there are questions.
func (q *termClient) run() {
	for {
		q.terms.mu.Lock()
		asked := q.next
		q.next, q.running = nil, len(asked) > 0
		q.terms.mu.Unlock()
		if len(asked) == 0 {
			return
		}
		answers, err := q.exchange(asked)
		for i, a := range asked {
			answer := TermAnswer{From: q.id, Err: err}
			if err == nil {
				answer.Term = binary.BigEndian.Uint64(answers[8*i:])
			}
			a.to <- answer
		}
	}
}

// exchange makes one round trip, on a new connection where there is none or the last one turns out to be dead.
func (q *termClient) exchange(asked []termQuestion) (answers []byte, err error) {
	if q.conn != nil {
		if answers, err = q.trip(asked); err == nil {
			return answers, nil
		}
	}
	if time.Since(q.failed) < termsPause {
		return nil, ErrNotAsked
	}
	to, err := q.terms.stream.listener.addresses.endpointOf(q.id)
	if err == nil {
		q.conn, err = q.terms.stream.connect(to, termsWithin)
		if err == nil {
			answers, err = q.trip(asked)
		}
	}
	if err != nil {
		q.failed = time.Now()
	}
	return answers, err
}

func (q *termClient) trip(asked []termQuestion) (answers []byte, err error) {
	defer func() {
		if err != nil {
			q.conn.Close()
			q.conn = nil
		}
	}()
	q.conn.SetDeadline(time.Now().Add(termsWithin))
	out := binary.BigEndian.AppendUint16(make([]byte, 0, 2+4*len(asked)), uint16(len(asked)))
	for _, a := range asked {
		out = binary.BigEndian.AppendUint32(out, a.shard)
	}
	if _, err := q.conn.Write(out); err != nil {
		return nil, err
	}
	answers = make([]byte, 8*len(asked))
	_, err = io.ReadFull(q.conn, answers)
	return answers, err
}
