package history

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Recorder keeps the operations of several clients. It is safe for concurrent use.
type Recorder struct {
	began time.Time

	mu  sync.Mutex
	ops []Operation
}

// NewRecorder returns a recorder whose times count from began, and which has some operations already.
func NewRecorder(began time.Time, earlier ...Operation) *Recorder {
	return &Recorder{began: began, ops: earlier}
}

// Operations returns the finished operations, in the order in which they finished.
func (r *Recorder) Operations() []Operation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ops)
}

// Client calls one table, one at a time, and records them under its number.
type Client struct {
	r      *Recorder
	number int
	table  *client.Table
	seen   map[string]*watershedv1.Version // at which it last saw a key
}

// Client returns a client of a table.
func (r *Recorder) Client(number int, table *client.Table) *Client {
	return &Client{r, number, table, map[string]*watershedv1.Version{}}
}

// acks has the names that histories give to what a client was told.
var acks = [...]Ack{drill.Acknowledged: Done, drill.Differs: Differs, drill.Unknown: Unknown, drill.Refused: Refused}

// Do performs an operation whose Key, Kind and, for writes, Value are set. A Swap expects the version at which the client
// last saw the key. Do returns the operation as recorded.
func (c *Client) Do(ctx context.Context, o Operation) Operation {
	o.Client = c.number
	var version *watershedv1.Version
	var err error
	o.Call = time.Since(c.r.began).Nanoseconds()
	switch o.Kind {
	case Put:
		version, err = c.table.Put(ctx, o.Key, []byte(o.Value))
	case Swap:
		expect := c.seen[o.Key]
		o.Expect = name(expect)
		version, err = c.table.CompareAndSet(ctx, o.Key, client.Expect{Version: expect}, []byte(o.Value))
	case Delete:
		err = c.table.Delete(ctx, o.Key)
	case Get:
		var v *watershedv1.TableValue
		v, err = c.table.Get(ctx, o.Key)
		o.Value, version = string(v.GetBytes()), v.GetVersion()
	}
	o.Return = time.Since(c.r.began).Nanoseconds()
	o.Ack = acks[workload.AckOf(err)]
	if o.Ack == Done || o.Ack == Differs {
		o.Version = name(version)
	} else {
		o.Error = err.Error()
	}
	if o.Ack == Done { // else it is a version whose value the client has not seen
		c.seen[o.Key] = version
	}
	c.r.mu.Lock()
	defer c.r.mu.Unlock()
	c.r.ops = append(c.r.ops, o)
	return o
}

// name returns a version as text, "" for none.
func name(v *watershedv1.Version) string {
	if v == nil {
		return ""
	}
	return fmt.Sprintf("%d/%d", v.GetEpoch(), v.GetPosition())
}

// Epoch returns the epoch of the operation's version, 0 for none.
func (o Operation) Epoch() uint64 {
	text, _, _ := strings.Cut(o.Version, "/")
	epoch, _ := strconv.ParseUint(text, 10, 64) // "" is none
	return epoch
}
