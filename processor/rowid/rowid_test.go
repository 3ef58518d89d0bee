package rowid_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
)

func byAddressAndCountry(t testing.TB) *plan.Stage {
	j, err := job.LoadJob("j.yaml", []byte(`{name: j, sources: [{topic: t, format: json, time: ts, key: [email, country], aggregates: {n: count()}}],
  window: {tumbling: 1m}, hide: [email]}`))
	if err != nil {
		t.Fatal(err)
	}
	return j.Last()
}

func rowOf(email string) *rows.Row {
	values := []crdt.Value{crdt.Text(email), crdt.Text("CH")}
	return &rows.Row{End: 1, Key: encoded(values), KeyValues: values}
}

func encoded(values []crdt.Value) (key []byte) {
	for _, v := range values {
		key = v.AppendKey(key)
	}
	return key
}

// These bytes never change: sinks have their rows under them.
func TestAnIDDependsOnTheKeyAndTheSecretAlone(t *testing.T) {
	stage := byAddressAndCountry(t)
	keyOf := func(secret rowid.Secret, email string) string {
		return rowid.NewMask(stage, secret).Key(rowOf(email))[1].Text()
	}
	const want = "i-P2temm67VKRXczGMUA_B1KU4AK5bZIhP7cWIzQtg-m8Kdb7_x-L6qyKdg"
	if got := keyOf(rowid.Secret{1, 16: 2}, "ann@example.org"); got != want {
		t.Errorf("the id is %s", got)
	}
	for _, other := range []string{keyOf(rowid.Secret{1, 16: 3}, "ann@example.org"), keyOf(rowid.Secret{1, 16: 2}, "amy@example.org")} {
		if other[:8] == want[:8] || other[len(other)-8:] == want[len(want)-8:] {
			t.Errorf("%s resembles %s", other, want)
		}
	}
}

func TestOnlyTheSecretRevealsAKey(t *testing.T) {
	stage := byAddressAndCountry(t)
	mask, stranger := rowid.NewMask(stage, rowid.Secret{1, 16: 2}), rowid.NewMask(stage, rowid.Secret{})
	var rows []*rows.Row
	var keys [][]crdt.Value
	for length := range 100 {
		row := rowOf(strings.Repeat("\x80", length/2) + strings.Repeat("\x00", length%2))
		rows, keys = append(rows, row), append(keys, mask.Key(row))
	}
	for i, row := range rows {
		public := encoded(keys[i])
		if len(keys[i]) != 2 || keys[i][0].Text() != "CH" || !bytes.Equal(mask.Reveal(public), row.Key) {
			t.Fatalf("%q has the public key %v, which reveals %q", row.Key, keys[i], mask.Reveal(public))
		}
		if !bytes.Equal(stranger.Reveal(public), public) || !bytes.Equal(mask.Reveal(row.Key), row.Key) {
			t.Fatalf("%q is revealed without its secret, or without an id", row.Key)
		}
		public[len(public)-10] ^= 1
		if !bytes.Equal(mask.Reveal(public), public) {
			t.Fatalf("a forged id of %q is accepted", row.Key)
		}
	}
}

func TestASweepKeepsItsKeyOfNulls(t *testing.T) {
	sweep := rows.Row{Start: 5, End: 5, Hidden: true, KeyValues: make([]crdt.Value, 2)}
	if key := rowid.NewMask(byAddressAndCountry(t), rowid.Secret{}).Key(&sweep); len(key) != 2 || !key[0].IsNull() || !key[1].IsNull() {
		t.Error(key)
	}
}

func BenchmarkKey(b *testing.B) {
	mask, row := rowid.NewMask(byAddressAndCountry(b), rowid.Secret{}), rowOf("ann@example.org")
	b.ReportAllocs()
	for b.Loop() {
		mask.Key(row)
	}
}
