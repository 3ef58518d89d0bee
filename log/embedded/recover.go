package embedded

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// How kfake keeps a partition: segments of Kafka's record batches, named by their first offset, each with an index of entries of a fixed size;
// and its other state as entries with a length, a checksum and a version before them.
const (
	indexEntry    = 15
	batchHead     = 61 // of a record batch, up to its records
	entryHead     = 10
	keptVersion   = 1
	transactional = 0x10
	control       = 0x20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// finish ends the transactions that were open when the broker of a folder was killed: the one that was decided is committed, all others are
// aborted, as their producers are told when they continue. Without that kfake takes them for aborted until the next kill, and then for committed.
func finish(dir string, decided *decision) error {
	if _, err := os.Stat(filepath.Join(dir, "session_state.json")); err == nil {
		return nil // it was shut down cleanly, and resumes them
	}
	epochs, err := producerEpochs(filepath.Join(dir, "pids.log"))
	if err != nil {
		return err
	}
	if decided != nil && epochs[decided.Producer] != decided.Epoch {
		decided = nil // it was carried out, or refused
	}
	partitions, err := filepath.Glob(filepath.Join(dir, "partitions", "*"))
	if err != nil {
		return err
	}
	aborted := map[int64]int16{}
	for _, p := range partitions {
		if err := finishPartition(p, decided, aborted); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	var offsets, producers []any
	if decided != nil {
		for _, o := range decided.Offsets {
			offsets = append(offsets, map[string]any{"type": "commit", "g": o.Group, "t": o.Topic, "p": o.Partition, "o": o.Offset, "e": o.Epoch,
				"m": o.Metadata, "lc": time.Now().UnixMilli()})
		}
		epoch := decided.Epoch
		if decided.Bumps {
			epoch++
		}
		producers = append(producers, map[string]any{"type": "endtx", "pid": decided.Producer, "epoch": epoch, "commit": true})
	}
	for id := range aborted {
		producers = append(producers, map[string]any{"type": "timeout", "pid": id, "epoch": epochs[id] + 1})
	}
	return errors.Join(appendEntries(filepath.Join(dir, "groups.log"), offsets), appendEntries(filepath.Join(dir, "pids.log"), producers))
}

// producerEpochs returns each producer's current epoch.
func producerEpochs(name string) (map[int64]int16, error) {
	out := map[int64]int16{}
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil
	}
	for len(b) >= entryHead {
		size := int(binary.LittleEndian.Uint32(b)) + entryHead - 2
		if size < entryHead || size > len(b) || crc32.Checksum(b[8:size], castagnoli) != binary.LittleEndian.Uint32(b[4:]) {
			break
		}
		var e struct {
			PID   int64 `json:"pid"`
			Epoch int16 `json:"epoch"`
		}
		if json.Unmarshal(b[entryHead:size], &e) == nil {
			out[e.PID] = e.Epoch
		}
		b = b[size:]
	}
	return out, err
}

func appendEntries(name string, entries []any) error {
	var out []byte
	for _, e := range entries {
		data, err := json.Marshal(e)
		if err != nil {
			return err
		}
		body := append(binary.LittleEndian.AppendUint16(nil, keptVersion), data...)
		out = binary.LittleEndian.AppendUint32(out, uint32(len(body)))
		out = append(binary.LittleEndian.AppendUint32(out, crc32.Checksum(body, castagnoli)), body...)
	}
	return appendTo(name, -1, out)
}

// appendTo writes at offset at of a file, or at its end if at is -1.
func appendTo(name string, at int64, content []byte) error {
	if len(content) == 0 {
		return nil
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	if at < 0 {
		at, err = f.Seek(0, 2)
	} else {
		err = f.Truncate(at)
	}
	if err == nil {
		_, err = f.WriteAt(content, at)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// finishPartition writes the markers that a partition lacks, and notes the producers whose transactions it aborts.
func finishPartition(dir string, decided *decision, aborted map[int64]int16) error {
	segments, err := filepath.Glob(filepath.Join(dir, "*.dat"))
	if err != nil || len(segments) == 0 {
		return err
	}
	base := func(name string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSuffix(filepath.Base(name), ".dat"), 10, 64)
		return n
	}
	slices.SortFunc(segments, func(a, b string) int { return int(min(max(base(a)-base(b), -1), 1)) })
	open := map[int64]int16{} // producers with a transaction, and its epoch
	var last segment
	for _, name := range segments {
		if last, err = scan(name, open); err != nil {
			return err
		}
	}
	if len(open) == 0 {
		return nil
	}
	name := strings.TrimSuffix(segments[len(segments)-1], ".dat")
	index, err := os.ReadFile(name + ".idx")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	index = index[:min(len(index)/indexEntry, len(last.batches))*indexEntry]
	known, epoch := len(index), uint32(0)
	if known > 0 {
		epoch = binary.LittleEndian.Uint32(index[known-indexEntry+2:])
	}
	for _, transactional := range last.batches[known/indexEntry:] { // it was killed between the two files
		index = appendIndex(index, epoch, transactional)
	}
	next := max(last.next, base(segments[len(segments)-1]))
	var markers []byte
	for id, producing := range open {
		commit := decided != nil && decided.Producer == id && decided.Epoch == producing
		if !commit {
			aborted[id] = producing
		}
		markers = append(markers, marker(id, producing, next, commit)...)
		index = appendIndex(index, epoch, false)
		next++
	}
	return errors.Join(appendTo(name+".idx", int64(known), index[known:]), appendTo(name+".dat", last.size, markers))
}

// segment is the intact part of a segment.
type segment struct {
	batches []bool // whether each is part of a transaction
	size    int64
	next    int64 // offset
}

// scan follows the transactions of a segment.
func scan(name string, open map[int64]int16) (s segment, err error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return s, err
	}
	for len(b) >= batchHead {
		size := int(binary.BigEndian.Uint32(b[8:])) + 12
		if size < batchHead || size > len(b) || crc32.Checksum(b[21:size], castagnoli) != binary.BigEndian.Uint32(b[17:]) {
			break
		}
		attributes, producer := binary.BigEndian.Uint16(b[21:]), int64(binary.BigEndian.Uint64(b[43:]))
		switch {
		case attributes&control != 0:
			delete(open, producer)
		case attributes&transactional != 0:
			open[producer] = int16(binary.BigEndian.Uint16(b[51:]))
		}
		s.batches = append(s.batches, attributes&(control|transactional) == transactional)
		s.size += int64(size)
		s.next = int64(binary.BigEndian.Uint64(b)) + int64(binary.BigEndian.Uint32(b[23:])) + 1
		b = b[size:]
	}
	return s, nil
}

// marker returns the batch that ends a producer's transaction.
func marker(producer int64, epoch int16, offset int64, commit bool) []byte {
	key := kmsg.ControlRecordKey{Type: kmsg.ControlRecordKeyTypeAbort}
	if commit {
		key.Type = kmsg.ControlRecordKeyTypeCommit
	}
	record := kmsg.Record{Key: key.AppendTo(nil), Value: (&kmsg.EndTxnMarker{}).AppendTo(nil)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{FirstOffset: offset, Magic: 2, Attributes: control | transactional, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: producer, ProducerEpoch: epoch, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], castagnoli))
	return b
}

// appendIndex appends the index entry of a batch.
func appendIndex(b []byte, epoch uint32, transactional bool) []byte {
	e := make([]byte, indexEntry)
	e[0] = keptVersion
	binary.LittleEndian.PutUint32(e[2:], epoch)
	if transactional {
		e[indexEntry-1] = 1
	}
	e[1] = byte(crc32.Checksum(e[2:], castagnoli))
	return append(b, e...)
}
