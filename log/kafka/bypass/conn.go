package bypass

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Responses below minResponse bytes and batches below minBatch go to the client as they are: a placeholder would save nothing.
	minResponse, minBatch = 16 << 10, 1 << 10
	// MaxResponse is the size of the largest response that is read. The client must be set to refuse larger ones.
	MaxResponse = 100 << 20
)

// conn replaces the large batches in fetch responses. The client writes on one goroutine and reads on another.
type conn struct {
	net.Conn
	bypass *Bypass
	broker string                  // its address, or its id once the client has told it
	fetch  atomic.Pointer[request] // the last fetch that was sent

	in    *bufio.Reader
	plain int    // bytes of the current response that pass unchanged
	ready []byte // what is left of a rewritten response
}

// request is what is needed to recognize and parse a response.
type request struct {
	version     int16
	correlation uint32
}

// Wrap returns the connection that the client is to use for a broker. The client must have the Bypass as a hook.
func (b *Bypass) Wrap(c net.Conn, address string) net.Conn {
	return &conn{Conn: c, bypass: b, broker: address, in: bufio.NewReader(c)}
}

var _ kgo.HookBrokerConnect = (*Bypass)(nil)

// OnBrokerConnect implements kgo.HookBrokerConnect. The client fetches from each broker id by itself, also where several have one address, as
// behind a load balancer. It calls this hook before it fetches on the connection.
func (b *Bypass) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, c net.Conn, _ error) {
	if own, ok := c.(*conn); ok {
		own.broker = strconv.Itoa(int(broker.NodeID))
	}
}

// Write sends one whole request. That begins with its length, key, version and correlation id.
func (c *conn) Write(p []byte) (int, error) {
	if len(p) >= 12 && kmsg.Key(binary.BigEndian.Uint16(p[4:])) == kmsg.Fetch {
		c.fetch.Store(&request{int16(binary.BigEndian.Uint16(p[6:])), binary.BigEndian.Uint32(p[8:])})
		c.bypass.fetches(c.broker)
	}
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	if c.plain == 0 && len(c.ready) == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	if len(c.ready) > 0 {
		n := copy(p, c.ready)
		c.ready = c.ready[n:]
		if len(c.ready) == 0 {
			c.ready = nil
		}
		return n, nil
	}
	n, err := c.in.Read(p[:min(len(p), c.plain)])
	c.plain -= n
	return n, err
}

// next begins a response. That begins with its length and the correlation id of its request.
func (c *conn) next() error {
	head, err := c.in.Peek(4)
	if err != nil {
		return err
	}
	size, fetch := 4+int(binary.BigEndian.Uint32(head)), c.fetch.Load()
	if fetch == nil || size < minResponse || size > MaxResponse {
		c.plain = size
		return nil
	}
	if head, err = c.in.Peek(8); err != nil {
		return err
	}
	if binary.BigEndian.Uint32(head[4:]) != fetch.correlation {
		c.plain = size
		return nil
	}
	r := &response{buffer: Buffer(size), broker: c.broker}
	if _, err := io.ReadFull(c.in, r.buffer); err != nil {
		return err // the client closes the connection
	}
	c.ready = c.bypass.rewrite(r, fetch.version)
	return nil
}

// rewrite returns the response that the client gets. What is not understood here stays as it is, for the client to judge.
func (b *Bypass) rewrite(r *response, version int16) []byte {
	raw, fetched, head := r.buffer, kmsg.FetchResponse{Version: version}, 8
	if fetched.IsFlexible() {
		if head++; raw[8] != 0 { // tagged fields in the header
			return raw
		}
	}
	if fetched.ReadFrom(raw[head:]) != nil {
		return raw
	}
	n := b.number()
	for i := range fetched.Topics {
		for j := range fetched.Topics[i].Partitions {
			p := &fetched.Topics[i].Partitions[j]
			p.RecordBatches = b.replace(p.RecordBatches, r, n)
		}
	}
	out := fetched.AppendTo(append([]byte(nil), raw[:head]...))
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	b.hold(n, r)
	return out
}

// replace returns a partition's batches with placeholders for the large ones, which it adds to response number n. It leaves out the
// incomplete batch that a broker's limit on bytes cuts off at the end.
func (b *Bypass) replace(batches []byte, r *response, n uint64) []byte {
	out := batches[:0:0]
	for len(batches) >= atEpoch {
		size := atEpoch + int64(int32(binary.BigEndian.Uint32(batches[atLength:])))
		if size < atChecksum+4 { // too short for any format
			return append(out, batches...)
		}
		if size > int64(len(batches)) {
			break
		}
		batch := Batch(batches[:size:size])
		if batches = batches[size:]; size < minBatch || !batch.isData() {
			out = append(out, batch...)
			continue
		}
		var key [keySize]byte
		out = batch.appendPlaceholder(out, b.appendKey(key[:0], n, len(r.batches)))
		r.batches = append(r.batches, batch)
	}
	return out
}
