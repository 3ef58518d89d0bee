package pulsar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

// showWithin bounds the wait for the broker to show an entry: it never answers for a chunk of a compressed message. The search that
// follows takes 47 requests, and would keep a slow broker slow for good. So the wait grows with the time of the requests before it.
func showWithin(before time.Duration) time.Duration { return time.Second + 4*before }

// show returns an entry as the HTTP API shows it, and its index.
func (c *Client) show(ctx context.Context, name string, at position) (h http.Header, body []byte, index int64, err error) {
	h, body, err = c.admin.call(ctx, http.MethodGet, fmt.Sprintf("%s/ledger/%d/entry/%d", c.admin.path(name), at.ledger, at.entry), nil)
	if err != nil {
		return nil, nil, 0, err
	}
	if index, err = strconv.ParseInt(h.Get("X-Pulsar-Broker-Entry-METADATA-index"), 10, 64); err != nil {
		return nil, nil, 0, errNoIndex
	}
	return h, body, index, nil
}

// extent returns the indexes of an entry: one for each message, but one in all for a batch of a transaction. The first of them
// is only right for the log's first entry.
func (c *Client) extent(ctx context.Context, b *bounds, at position, first bool) (extent, error) {
	name := b.name
	showing, cancel := context.WithTimeout(ctx, showWithin(b.took))
	defer cancel()
	h, _, index, err := c.show(showing, name, at)
	if err == nil {
		size, _ := strconv.ParseInt(h.Get("X-Pulsar-num-batch-message"), 10, 64) // none outside a batch
		if h.Get("X-Pulsar-txnid-most-bits") != "" {
			size = 1
		}
		return extent{max(index-max(size, 1)+1, 0), index}, nil
	}
	silent := errors.Is(err, context.DeadlineExceeded)
	_, malformed := errors.AsType[textproto.ProtocolError](err)                 // a key or property has a byte that no header may have
	if !silent && !malformed && status(err) != http.StatusInternalServerError { // as for long properties
		return extent{}, err
	}
	if index, err = c.search(ctx, name, at); err != nil || !first {
		return extent{index, index}, err
	}
	r, err := c.brokersOf(b).read(ctx, name, at)
	if err != nil {
		return extent{}, err
	}
	defer r.close()
	reading, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	var m message
	if err := r.next(reading, &m); err != nil || m.at != at {
		return extent{index, index}, err
	}
	if silent && m.size > 1 { // it is no chunk, and may be of a transaction
		return extent{}, errors.New("can't determine the offsets of a Pulsar message batch: the request to the Pulsar admin API timed out; check that the admin API responds")
	}
	return extent{max(index-m.size+1, 0), index}, nil
}

// locate returns the first entry whose index is at least the given one. It returns earliest if that is the log's first entry or
// a deleted one, and false if there is none yet.
func (c *Client) locate(ctx context.Context, name string, index int64) (_ position, found bool, err error) {
	var id struct{ LedgerID, EntryID int64 }
	err = c.admin.get(ctx, fmt.Sprintf("%s/getMessageIdByIndex?index=%d", c.admin.path(name), index), &id)
	switch {
	case status(err) == http.StatusNotFound:
		return earliest, false, nil
	case id.LedgerID < 0:
		return earliest, true, nil
	}
	return position{id.LedgerID, id.EntryID}, true, err
}

// search finds the index of an entry that the broker does not show.
func (c *Client) search(ctx context.Context, name string, at position) (int64, error) {
	low, hit := int64(-1), false
	for step := int64(1 << 46); step > 0; step /= 2 { // offsets have room for no more
		there, found, err := c.locate(ctx, name, low+step)
		if err != nil {
			return 0, err
		}
		if found && there.compare(at) <= 0 {
			low, hit = low+step, there == at
		}
	}
	if !hit {
		return 0, errors.New("can't determine the offset of a Pulsar message: the Pulsar admin API did not find the message by its index; check that the admin API responds")
	}
	return low, nil
}

// empty returns the message of an entry that the library has dropped. That is a message without bytes outside a batch, which the
// library takes for damaged, or else one that is damaged.
func (c *Client) empty(ctx context.Context, name string, d drop) (message, error) {
	at := d.at
	h, body, index, err := c.show(ctx, name, at)
	if err == nil && (len(body) > 0 || h.Get("X-Pulsar-num-batch-message") != "") {
		err = unsupported("it is damaged")
	}
	var properties map[string]string
	var stamp time.Time
	if err == nil {
		err = errors.Join(json.Unmarshal([]byte(h.Get("X-Pulsar-PROPERTY")), &properties),
			stamp.UnmarshalText([]byte(h.Get("X-Pulsar-Broker-Entry-METADATA-timestamp"))))
	}
	if err != nil {
		return message{}, fmt.Errorf("the Pulsar entry %s can't be decoded: %w", at, err)
	}
	m := message{at: at, index: index, size: 1, origin: h.Get("X-Pulsar-replicated-from"), version: d.frame.version, frame: d.frame}
	m.Timestamp, m.Value, m.Headers = stamp.UnixMilli(), []byte{}, headersOf(properties)
	if key := h.Get("X-Pulsar-partition-key"); key != "" {
		m.Key = []byte(key)
	}
	return m, nil
}

// headersOf sorts properties by name, since a record's hash depends on their order.
func headersOf(properties map[string]string) []crdt.Header {
	if len(properties) == 0 {
		return nil
	}
	headers := make([]crdt.Header, 0, len(properties))
	for name, value := range properties {
		headers = append(headers, crdt.Header{Key: name, Value: []byte(value)})
	}
	slices.SortFunc(headers, func(a, b crdt.Header) int { return strings.Compare(a.Key, b.Key) })
	return headers
}
