package datum

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// In binary an array has its dimensions, whether it has nulls, and the type of its items. Then come the length and the first index of each
// dimension, and each item after its size.

// nullSize is the size of null.
const nullSize = math.MaxUint32

// maxItems bounds an array that a client sends.
const maxItems = 100_000

var arrayEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func appendArray(b []byte, v crdt.Value, of pgcatalog.Type, f Form) ([]byte, error) {
	kind := parameters[of.OID].Type
	var items [][]byte
	for item := range v.Items() {
		var written []byte
		if !item.IsNull() {
			item, _ = query.Conform(item, kind) // Append reports what does not fit
			var err error
			if written, err = Append([]byte{}, item, of, f); err != nil {
				return b, err
			}
		}
		items = append(items, written)
	}
	if f.Binary {
		return appendBinaryArray(b, items, of.OID), nil
	}
	return append(b, "{"+strings.Join(lists.Map(items, itemText), ",")+"}"...), nil
}

func itemText(item []byte) string {
	switch s := string(item); {
	case item == nil:
		return "NULL"
	case s == "" || strings.EqualFold(s, "null") || strings.ContainsAny(s, "{},\"\\ \t\n\r\v\f"):
		return `"` + arrayEscapes.Replace(s) + `"`
	default:
		return s
	}
}

func appendBinaryArray(b []byte, items [][]byte, oid uint32) []byte {
	head := []uint32{1, 0, oid, uint32(len(items)), 1}
	if len(items) == 0 {
		head = []uint32{0, 0, oid}
	}
	if slices.ContainsFunc(items, func(item []byte) bool { return item == nil }) {
		head[1] = 1
	}
	for _, n := range head {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	for _, item := range items {
		size := uint32(len(item))
		if item == nil {
			size = nullSize
		}
		b = append(binary.BigEndian.AppendUint32(b, size), item...)
	}
	return b
}

// array returns the reader of arrays of one dimension.
func (p Parameter) array() Parameter {
	return Parameter{sqltype.ArrayOf(p.Type.Widened()), p.parseArray, p.decodeArray}
}

func (p Parameter) parseArray(s string) (crdt.Value, bool) {
	items, ok := scalar.ArrayItems(s)
	for i := 0; i < len(items) && ok; i++ {
		if !items[i].IsNull() {
			items[i], ok = p.Read([]byte(items[i].Text()), false)
		}
	}
	if !ok || len(items) > maxItems {
		return crdt.Null(), false
	}
	return crdt.ListOf(items...), true
}

func (p Parameter) decodeArray(b []byte) (crdt.Value, bool) {
	const empty, head = 12, 20
	if len(b) == empty && binary.BigEndian.Uint32(b) == 0 {
		return crdt.ListOf(), true
	}
	if len(b) < head || binary.BigEndian.Uint32(b) != 1 {
		return crdt.Null(), false
	}
	var items []crdt.Value
	rest := b[head:]
	for len(rest) >= 4 && len(items) < maxItems {
		size := binary.BigEndian.Uint32(rest)
		rest = rest[4:]
		item, ok := crdt.Null(), size == nullSize
		if int64(size) <= int64(len(rest)) {
			item, ok = p.binary(rest[:size])
			rest = rest[size:]
		}
		if !ok {
			return crdt.Null(), false
		}
		items = append(items, item)
	}
	return crdt.ListOf(items...), len(rest) == 0 && len(items) == int(binary.BigEndian.Uint32(b[empty:]))
}
