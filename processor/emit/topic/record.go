package topic

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

// messageBuffer is the memory of one Write.
type messageBuffer struct {
	messages []log.Message
	bytes    []byte        // of their keys and values
	flat     arena         // the same for flat topics, with the values of the headers
	headers  []crdt.Header // of those
}

// messages makes a record of each row for each topic that is not flat. Its key is the JSON of the row's key; see keyMembers. That or the shard chooses
// the partition, so the rows of one identity keep their order. Its value is the row, its headers are job, generation (hexadecimal) and epoch.
func (o *outlet) messages(ctx context.Context, in *messageBuffer, rows []rows.Row) []log.Message {
	messages := in.messages[:0]
	if o.ranked == nil {
		return messages
	}
	common, homes := o.headers(), o.homes()
	ofDuplicates := lists.Map(o.ranked, func(to sinks.KafkaSink) []crdt.Header { return append(slices.Clip(common), o.duplicateHeader(to)) })
	messages = slices.Grow(messages, len(rows)*len(o.sinks))
	printer, staged := o.spec.Printer(), o.spec.Staged()
	b := borrowed.Release(in.bytes)
	for i := range rows {
		var value, key []byte
		from := len(b)
		if b, value, key = printer.Append(b, &rows[i]); staged {
			b = o.spec.AppendShard(b, &rows[i])
			value = b[from:len(b):len(b)]
		}
		if o.keyMembers > 0 {
			from = len(b)
			b = printer.AppendKey(b, rows[i].KeyValues[:o.keyMembers])
			key = b[from:len(b):len(b)]
		}
		duplicate := homes.IsDuplicate(&o.spec, &rows[i])
		for k, to := range o.ranked {
			if rows[i].IntactIn(o.places[k]) {
				continue
			}
			headers := common
			if duplicate {
				headers = ofDuplicates[k]
			}
			m := log.Message{Topic: to.Topic, Key: key, Value: value, Headers: headers}
			var why error
			if to.HasSchema() {
				m, why = o.formats.message(k, to, key, &rows[i], headers)
			}
			m.Partition = o.partition(to)
			if why == nil && !rows[i].Hidden && !emit.IsSweep(&rows[i]) {
				why = deadletter.CheckSize(ctx, o.opener.cluster, m)
			}
			if why != nil {
				m = o.reject(to.Topic, &rows[i], why)
			}
			messages = append(messages, m)
		}
	}
	in.bytes = b
	return messages
}

// headers returns those of every row.
func (o *outlet) headers() []crdt.Header { return o.headersUnder(o.spec.Epoch) }

func (o *outlet) headersUnder(epoch uint64) []crdt.Header {
	return []crdt.Header{
		{Key: rowheader.Job, Value: []byte(o.spec.Stage.Plan.Name)},
		{Key: rowheader.Generation, Value: []byte(o.generation())},
		{Key: rowheader.Epoch, Value: strconv.AppendUint(nil, epoch, 10)},
	}
}

// homes returns nil unless other regions write the same rows.
func (o *outlet) homes() emit.Homes {
	if o.spec.Homes == nil {
		return nil
	}
	return o.spec.Homes()
}

// duplicateHeader returns the header of the rows whose home is another region.
func (o *outlet) duplicateHeader(to sinks.KafkaSink) crdt.Header {
	return crdt.Header{Key: rowheader.Duplicate, Value: rowheader.Address(o.spec.Deployment, crdt.RegionID(o.spec.Region), to.Topic)}
}

func (o *outlet) partition(to sinks.KafkaSink) int32 {
	if to.ByShard() {
		return int32(o.spec.Shard)
	}
	return log.AnyPartition
}

// writeSweep writes a sweep to every partition that may have rows of the shard, so that the reader of any one sees it. Its key names
// its windows: compaction keeps it until a higher sweep of the same ones comes. A flat topic gets none.
func (o *outlet) writeSweep(ctx context.Context, sweep rows.Row) error {
	var messages []log.Message
	for k, m := range o.messages(ctx, new(messageBuffer), []rows.Row{sweep}) {
		_, end := sweep.Bounds()
		m.Key = fmt.Appendf(nil, `{"shard":%q,"sweep":%q,"window_end":%q}`, o.spec.ShardName(), emit.SweepTime(&sweep), end.Format(time.RFC3339Nano))
		if o.ranked[k].ByShard() {
			messages = append(messages, m)
			continue
		}
		found, err := o.opener.cluster.Describe(ctx, m.Topic)
		if err != nil || found[m.Topic].Partitions == 0 {
			return fmt.Errorf("count the partitions of topic %s: %w", m.Topic, cmp.Or(err, found[m.Topic].Refused, emit.ErrShape))
		}
		for m.Partition = range int32(found[m.Topic].Partitions) {
			messages = append(messages, m)
		}
	}
	return o.t.Write(ctx, messages)
}

// generation returns the value of the header of that name.
func (o *outlet) generation() string {
	id, _ := o.spec.Named()
	return hex.EncodeToString(id[:])
}
