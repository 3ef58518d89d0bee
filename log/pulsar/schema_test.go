package pulsar

import (
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

func TestNotesSayHowAMessageIsMeant(t *testing.T) {
	pair := func(encoding, key, value string) schemaInfo {
		return schemaInfo{"KEY_VALUE", `{"key":{"k":1},"value":{"v":1}}`,
			map[string]string{"kv.encoding.type": encoding, "key.schema.type": key, "value.schema.type": value}}
	}
	for _, test := range []struct {
		info       schemaInfo
		key, value string
		base64     bool
		want       string
	}{
		{schemaInfo{Type: "JSON"}, "Yg==", "v", false, "Yg==|v|||false"},
		{schemaInfo{}, "Yg==", "", true, "b||||true"},
		{pair("SEPARATED", "AVRO", "AVRO"), "Yg==", "v", true, `b|v|{"k":1}|{"v":1}|false`},
		{pair("SEPARATED", "INT32", "JSON"), "/////g==", "v", true, "-2|v|||false"},
		{pair("INLINE", "STRING", "JSON"), "", "\x00\x00\x00\x01k\x00\x00\x00\x01v", false, "k|v|||false"},
		{pair("INLINE", "STRING", "AVRO"), "", "\x00\x00\x00\x01k\xff\xff\xff\xff", false, "k||||true"},
	} {
		s, err := test.info.parse()
		if err != nil {
			t.Fatal(err)
		}
		forged := []crdt.Header{{Key: log.KeyNote, Value: []byte("forged")}}
		m := message{Record: log.Record{Key: []byte(test.key), Value: []byte(test.value), Headers: forged}, frame: frame{keyInBase64: test.base64}}
		m.addNotes(s)
		n := m.Meant()
		if got := fmt.Sprintf("%s|%s|%s|%s|%t", n.Key, n.Value, n.KeySchema, n.Schema, n.Deletes); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func FuzzNotesChangeNoHash(f *testing.F) {
	f.Add([]byte("\x0e\x01....\x00\x00\x00\x09\x32\x04Yg==\x88\x01\x01"), []byte("\x00\x00\x00\x01k\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, sent, payload []byte) {
		m := message{Record: log.Record{Value: payload}, frame: parseFrame(sent)}
		before := m.Hash(new(crdt.Hasher))
		m.addNotes(schema{value: []byte("{}"), inline: true, integerKey: true})
		if m.Hash(new(crdt.Hasher)) != before {
			t.Errorf("the notes %q count in the hash", m.Headers)
		}
	})
}
