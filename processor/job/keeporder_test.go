package job

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
)

func TestKeepOrderNamesColumnsOfRowsThatMayMove(t *testing.T) {
	const file = "{name: v, sources: [{topic: t, format: json, time: ts%s}], select: {a: a, b: b}, keep_order: %s}"
	for _, c := range []struct{ source, order, want string }{
		{"", "[b]", "<nil>"},
		{"", "[]", "<nil>"},
		{", key: [k]", "[]", "<nil>"},
		{", key: [k]", "[a]", "the key of a topic's rows determines their shards"},
		{"", "[c]", `unknown name "c"`},
		{"", "a", "expected a list of selected values: a, b"},
		{", unique: a", "[b]", "can't move the records"},
	} {
		if _, err := LoadJob("v.yaml", fmt.Appendf(nil, file, c.source, c.order)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s%s: %v, want %s", c.order, c.source, err, c.want)
		}
	}
}

func TestAggregatesLieOnTheShardOfTheMembersThatKeepOrderNames(t *testing.T) {
	const file = "{name: v, sources: [{topic: t, format: json, time: ts, key: [a, b, c], aggregates: {n: count()}}], window: {tumbling: 1s}, keep_order: %s}"
	a, b, c := crdt.Text("a\x00").AppendKey(nil), crdt.Int(7).AppendKey(nil), crdt.Null().AppendKey(nil)
	for order, want := range map[string][][]byte{"[a]": {a}, "[b]": {b}, "[c, b]": {b, c}, "[a, n, c]": {a, c}, "[a, b, c]": {a, b, c}, "[]": {a, b, c}} {
		p, err := LoadJob("v.yaml", fmt.Appendf(nil, file, order))
		if err != nil {
			t.Fatal(err)
		}
		key := bytes.Join([][]byte{a, b, c}, nil)
		if got := p.Last().Keys().ShardKey(key); !bytes.Equal(got, bytes.Join(want, nil)) || !bytes.HasSuffix(key, append(b, c...)) {
			t.Errorf("%s: the key %x has the shard of %x", order, key, got)
		}
	}
}
