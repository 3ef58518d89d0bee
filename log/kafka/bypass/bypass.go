// Package bypass takes large record batches past the Kafka client.
//
// The client allocates each response anew, and a large struct for each record in it. A node that reads a backlog spends a quarter
// of its time on that. So the connection reads a large fetch response into a reused buffer, and gives the client a placeholder for
// each large batch: a batch with the same producer and offsets, and one record. The client still does all of the protocol: sessions,
// leaders, epochs, quotas, and dropping aborted transactions. When it returns a placeholder, the caller reads the real batch.
package bypass

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrReleased is a placeholder whose batch is no longer held. The records must be fetched again.
var ErrReleased = errors.New("a fetched record batch was released from memory before it was read, and must be fetched again; this is automatic, and no records are lost")

// Bypass holds the batches that one client has placeholders for. Find and Release belong to the goroutine that polls the client.
type Bypass struct {
	secret [16]byte // begins the key of a placeholder, so that no producer can write one

	mu        sync.Mutex
	responses map[uint64]*response
	newest    map[string]uint64 // by broker: its response, until the client fetches from there again
	last      uint64
}

// response is a fetch response whose batches have placeholders.
type response struct {
	buffer  []byte
	broker  string
	batches [][]byte
}

// New returns a Bypass without connections.
func New() *Bypass {
	b := &Bypass{responses: make(map[uint64]*response), newest: make(map[string]uint64)}
	_, _ = rand.Read(b.secret[:]) // it never fails
	return b
}

// keySize is the length of a placeholder's key: the secret, the number of the response, and that of the batch in it.
const keySize = 16 + 8 + 4

func (b *Bypass) appendKey(key []byte, response uint64, batch int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(key, b.secret[:]...), response), uint32(batch))
}

// IsPlaceholder reports whether a record of the client stands for a batch.
func (b *Bypass) IsPlaceholder(r *kgo.Record) bool {
	return len(r.Key) == keySize && bytes.HasPrefix(r.Key, b.secret[:])
}

// Find returns the batch that a placeholder stands for. It is valid until Release.
func (b *Bypass) Find(placeholder *kgo.Record) (Batch, error) {
	key := placeholder.Key[len(b.secret):]
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.responses[binary.BigEndian.Uint64(key)]
	if r == nil {
		return nil, ErrReleased
	}
	return r.batches[binary.BigEndian.Uint32(key[8:])], nil
}

// Release frees the buffers of responses that the client is done with. The caller must be done with all that it has polled.
//
// The client fetches from a broker again only when the last response was polled or discarded. So all but each broker's newest can go.
func (b *Bypass) Release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for n, r := range b.responses {
		if b.newest[r.broker] != n {
			delete(b.responses, n)
			Recycle(r.buffer)
		}
	}
}

// Claimed is a response whose buffer the caller has taken over.
type Claimed struct {
	// Buffer holds the response's large batches. It is nil for a response that has passed unchanged.
	Buffer []byte

	number  uint64
	batches [][]byte
}

// Claim takes over the response that a broker has just sent. It is for a caller that sends its own requests, one at a time to each broker,
// and never calls Release. It also drops what earlier requests have left.
func (b *Bypass) Claim(broker int32) (c Claimed) {
	name := strconv.Itoa(int(broker))
	b.mu.Lock()
	defer b.mu.Unlock()
	for n, r := range b.responses {
		if r.broker != name {
			continue
		}
		if delete(b.responses, n); b.newest[name] == n {
			c = Claimed{r.buffer, n, r.batches}
		}
	}
	return c
}

// Find returns the batch that a placeholder stands for.
func (c Claimed) Find(placeholder *kgo.Record) (Batch, error) {
	key := placeholder.Key[keySize-8-4:]
	if binary.BigEndian.Uint64(key) != c.number {
		return nil, ErrReleased
	}
	return c.batches[binary.BigEndian.Uint32(key[8:])], nil
}

// Held returns the bytes of the responses that are held.
func (b *Bypass) Held() (n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.responses {
		n += int64(len(r.buffer))
	}
	return n
}

// number returns a number for a response.
func (b *Bypass) number() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	return b.last
}

func (b *Bypass) hold(n uint64, r *response) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.responses[n], b.newest[r.broker] = r, n
}

// fetches notes that the client fetches from a broker again.
func (b *Bypass) fetches(broker string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.newest, broker)
}
