package pulsar

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/log"
)

// brokers is what the client library does. Only the files library*.go import it, so that a build can leave it out. Names are
// those of partitions within the namespace.
type brokers interface {
	// read returns a reader that begins with an entry, or with the next one that the log holds.
	read(ctx context.Context, name string, from position) (reader, error)
	// lastMessage returns the last entry that readers get now.
	lastMessage(ctx context.Context, name string) (position, error)
	// partitions returns the names of a topic's partitions.
	partitions(ctx context.Context, topic string) ([]string, error)
	// produce returns a producer. An exclusive one fails with log.ErrFenced while there is another.
	produce(ctx context.Context, name string, how writing) (producer, error)
	// succeed returns a producer with the name of another, which was made by other brokers and writes single messages. The broker
	// refuses that while the other's connection responds, and otherwise closes it. The new one has sent the unconfirmed messages again.
	succeed(ctx context.Context, name string, former producer, confirmed func()) (producer, error)
	// terminated returns the same brokers for topics that are terminated, over other connections. When a reader reaches the end of
	// such a topic, the library closes the connection, with all readers and producers on it.
	terminated() brokers
	close()
}

// writing is how a producer writes.
type writing int

const (
	batched   writing = iota
	single            // each message is an entry
	exclusive         // so too, and it is the only producer
	local             // as single, without sequence ids, and not geo-replicated
)

// readAhead is how many messages a reader asks for before they are needed.
const readAhead = 1000

// reader returns messages as long as its first connection lasts. The broker may skip some without a word.
type reader interface {
	// next waits for a message. It fails with errBroken when the connection has ended, or with the error of ctx.
	next(ctx context.Context, m *message) error
	// dropped returns the entries that the library has left out so far. It holds all that precede the last message.
	dropped() []drop
	close()
}

// producer writes to one partition, in order.
type producer interface {
	// send does not keep m. It fails if ctx has ended before there was room for m, and a later flush reports other failures. confirmed is
	// called once the message is durable.
	send(ctx context.Context, m *log.Message, confirmed func()) error
	// flush returns nil when all messages are durable. After an error other than that of ctx, the producer is of no use.
	flush(ctx context.Context) error
	// isIdle reports whether all messages are durable.
	isIdle() bool
	close()
}

var errBroken = errors.New("the connection to the Pulsar broker was closed")

// position names an entry. Ledgers are numbered across the cluster, and entries within their ledger.
type position struct{ ledger, entry int64 }

var earliest = position{-1, -1}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.ledger, q.ledger), cmp.Compare(p.entry, q.entry))
}

func (p position) String() string { return fmt.Sprintf("%d:%d", p.ledger, p.entry) }

// UnmarshalText reads what String writes.
func (p *position) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "%d:%d", &p.ledger, &p.entry)
	return err
}

// message is one of the size messages of an entry. Its Record has no offset yet.
type message struct {
	log.Record
	at          position
	index       int64 // of the entry
	place, size int64
	origin      string // the cluster that it was replicated from, or ""
	version     []byte // of its schema
	frame       frame
}

// drop is an entry that the library has not passed on.
type drop struct {
	at    position
	chunk bool // it continues a message whose beginning the reader has not seen; otherwise the library can't decode it
	frame frame
}
