package changes

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// Only snapshots write the keys from busyKeys on, so a trimmed topic lacks them until the next one.
const busyKeys, keys = 24, 30

// input is the topic that a job reads. It is safe for concurrent use.
type input struct {
	*stream.Topic
	shape shape
	stage *stage.Stage

	mu     sync.Mutex
	random *rand.Rand
	lastID int64
}

// value returns a new record of a key. Some events are far behind the watermark.
func (in *input) value(key int, op string) []byte {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.lastID++
	now := time.Now().UnixMilli()
	r := row{"id": in.lastID, "k": int64(key), "ts": now - []int64{0, 0, 700, 20_000}[in.random.IntN(4)]}
	for number := range maxVersions + 1 {
		r[field(number)] = 1 + in.random.Int64N(1000)
	}
	text, _ := json.Marshal(r) // it has only numbers
	switch {
	case in.shape != table:
		return text
	case op == "u" && in.random.IntN(6) == 0:
		return fmt.Appendf(nil, `{"op":"d","ts_ms":%d,"before":%s,"after":null}`, now, text)
	}
	return fmt.Appendf(nil, `{"op":%q,"ts_ms":%d,"before":null,"after":%s}`, op, now, text)
}

// write writes a record to one of the partitions of all regions. The changes of a table's row stay in one.
func (in *input) write(key, place int, op string) {
	if in.shape == table {
		place = key
	}
	regions := in.stage.Cluster.LogRegions()
	in.Produce(regions[place%len(regions)].Name, place/len(regions)%in.stage.Schedule.Size.Partitions, in.value(key, op), time.Time{})
}

// snapshot writes every key.
func (in *input) snapshot() {
	for key := range keys {
		in.write(key, key, "r")
	}
}

// run writes records until ctx ends.
func (in *input) run(ctx context.Context) {
	random := in.stage.Random(in.Name + " traffic")
	mean := time.Second / time.Duration(in.stage.Schedule.Size.Rate*len(in.stage.Cluster.LogRegions()))
	for clock.Sleep(ctx, time.Duration(random.Int64N(int64(2*mean)))) {
		in.write(random.IntN(busyKeys), random.Int(), "u")
	}
}

// end writes a new key to each partition, and waits until all records are known. It fails as stream.Topic.EndWith does.
func (in *input) end(ctx context.Context) (ok bool) {
	key := keys
	return in.EndWith(ctx, func(string, int) []byte {
		key++
		return in.value(key, "c")
	}, time.Time{})
}

// trim deletes all records so far.
func (in *input) trim(ctx context.Context) error {
	for source, end := range in.Ends() {
		if err := in.Trim(ctx, source.Region, source.Partition, end); err != nil {
			return fmt.Errorf("trim %s in %s: %w", in.Name, source.Region, err)
		}
	}
	return nil
}
