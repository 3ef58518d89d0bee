package topiccmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/log"
)

// spreader chooses the partitions of a file's records. Only a partition keeps an order, so the changes of a row must share one.
type spreader struct {
	partitions int32
	key        []string // the fields of --key
	table      bool     // the records are changes of rows
	count      int64
}

// place gives a record its partition, and its key. asJSON returns the record's fields.
func (s *spreader) place(m *log.Message, asJSON func() []byte) (err error) {
	if s.count == 0 && !s.table {
		_, s.table = rowOf(asJSON())
	}
	switch {
	case s.key != nil:
		m.Partition = log.AnyPartition
		m.Key, err = keyOf(asJSON(), s.key)
	case !s.table:
		m.Partition = int32(s.count % int64(s.partitions))
	}
	s.count++
	return err
}

// readAsTable reports whether a job of the running dev is known to read a topic as a table.
func (o *clusterFlags) readAsTable(ctx context.Context, topic string) bool {
	if !o.inDev() {
		return false
	}
	topics, _ := dev.TableTopics(ctx, o.data) // its nodes may be down on purpose
	return slices.Contains(topics, topic)
}

// membersOf returns those of a JSON object, and none for anything else.
func membersOf(object []byte) (members map[string]json.RawMessage) {
	_ = json.Unmarshal(object, &members)
	return members
}

// rowOf returns the row of a record, and whether that lies in Debezium's envelope.
func rowOf(record []byte) (row []byte, change bool) {
	members := membersOf(record)
	if members["schema"] != nil && members["payload"] != nil { // Kafka Connect's
		record = members["payload"]
		members = membersOf(record)
	}
	for _, image := range []string{"after", "before"} {
		if members["op"] != nil && bytes.HasPrefix(members[image], []byte("{")) {
			return members[image], true
		}
	}
	return record, false
}

// keyOf returns a JSON object of some fields of a record's row. Each has the last part of its path for a name.
func keyOf(record []byte, fields []string) ([]byte, error) {
	row, _ := rowOf(record)
	if membersOf(row) == nil {
		return nil, errors.New("--key needs records that are JSON objects")
	}
	key := []byte{'{'}
	for _, field := range fields {
		path, text := strings.Split(field, "."), row
		for _, name := range path {
			text = membersOf(text)[name]
		}
		// It is written anew, since a text has several spellings.
		var value any
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&value) != nil || value == nil {
			return nil, fmt.Errorf("--key names the field %s, which is null or absent in the record", field)
		}
		member, err := json.Marshal(map[string]any{path[len(path)-1]: value})
		if err != nil {
			return nil, err
		}
		key = append(append(key, member[1:len(member)-1]...), ',')
	}
	key[len(key)-1] = '}'
	return key, nil
}
