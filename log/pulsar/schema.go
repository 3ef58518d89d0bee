package pulsar

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// maxSchemas bounds the versions that a stream remembers.
const maxSchemas = 64

// schema is what one version of a topic's schema says of its messages. The zero schema says nothing.
type schema struct {
	value, key []byte // in Avro; nil for other types
	inline     bool   // a payload has the key before the value
	integerKey bool
}

// schemaInfo is a version as the HTTP API shows it.
type schemaInfo struct {
	Type, Data string
	Properties map[string]string
}

func (i schemaInfo) parse() (s schema, err error) {
	if i.Type == "AVRO" {
		s.value = []byte(i.Data)
	}
	if i.Type != "KEY_VALUE" {
		return s, nil
	}
	var parts struct{ Key, Value json.RawMessage }
	if err := json.Unmarshal([]byte(i.Data), &parts); err != nil {
		return s, err
	}
	s.inline = i.Properties["kv.encoding.type"] != "SEPARATED"
	if i.Properties["value.schema.type"] == "AVRO" {
		s.value = parts.Value
	}
	switch i.Properties["key.schema.type"] {
	case "AVRO":
		s.key = parts.Key
	case "INT8", "INT16", "INT32", "INT64":
		s.integerKey = true
	}
	return s, nil
}

// schemaOf returns the schema that a message was written with.
func (s *stream) schemaOf(ctx context.Context, m *message) (schema, error) {
	if len(m.version) != 8 {
		return schema{}, nil
	}
	version := int64(binary.BigEndian.Uint64(m.version))
	found, ok := s.schemas[version]
	if ok || version < 0 {
		return found, nil
	}
	var info schemaInfo
	err := s.c.admin.get(ctx, fmt.Sprintf("/admin/v2/schemas/%s/%s/schema/%d", s.c.admin.namespace, url.PathEscape(s.Topic), version), &info)
	if err == nil {
		found, err = info.parse()
	}
	if status(err) == http.StatusNotFound { // it was deleted, which must not stop jobs that need none
		found.value = []byte{}
	} else if err != nil {
		return found, fmt.Errorf("fetch version %d of the topic's schema from Pulsar: %w", version, err)
	}
	if s.schemas == nil || len(s.schemas) == maxSchemas {
		s.schemas = map[int64]schema{}
	}
	s.schemas[version] = found
	return found, nil
}

// addNotes says in a message's headers how its producer meant it. Key and value stay as they are, since points have their hashes.
func (m *message) addNotes(s schema) {
	m.Headers = slices.DeleteFunc(m.Headers, log.IsNote)
	note := func(name string, value []byte) { m.Headers = append(m.Headers, crdt.Header{Key: name, Value: value}) }
	key, value := m.sentKey(), m.Value
	if s.inline {
		if k, v, ok := cutPair(m.Value); ok {
			key, value = k, v
			note(log.ValueNote, strconv.AppendInt(nil, int64(len(m.Value)-len(v)), 10))
		}
	}
	if s.integerKey && len(key) > 0 && len(key) <= 8 {
		n := int64(int8(key[0]))
		for _, b := range key[1:] {
			n = n<<8 | int64(b)
		}
		key = strconv.AppendInt(nil, n, 10)
	}
	if !bytes.Equal(key, m.Key) {
		note(log.KeyNote, key)
	}
	if key != nil && s.key != nil {
		note(log.KeySchemaNote, s.key)
	}
	if key != nil && m.Value != nil && len(value) == 0 { // as for Pulsar's compaction and its TableView
		note(log.DeleteNote, []byte{})
	}
	if len(value) > 0 && s.value != nil {
		note(log.SchemaNote, s.value)
	}
}

// sentKey returns the key that the producer has given the message.
func (m *message) sentKey() []byte {
	key := m.Key
	if m.frame.key != nil {
		key = m.frame.key
	}
	if m.frame.keyInBase64 && key != nil {
		if plain, err := base64.StdEncoding.AppendDecode(nil, key); err == nil {
			return plain
		}
	}
	return key
}

// cutPair splits the payload of an inline KeyValue.
func cutPair(payload []byte) (key, value []byte, ok bool) {
	key, rest, hasKey := cutSized(payload)
	value, rest, hasValue := cutSized(rest)
	return key, value, hasKey && hasValue && len(rest) == 0
}

// cutSized cuts off bytes that follow their number, which is -1 for null.
func cutSized(b []byte) (part, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	size, b := int(int32(binary.BigEndian.Uint32(b))), b[4:]
	if size < 0 || size > len(b) {
		return nil, b, size == -1
	}
	return b[:size:size], b[size:], true
}
