//go:build !nopulsar

package pulsar

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// The broker's connections to itself go silent too, so no reader could check a topic. Its index counts the messages.
func TestAHangingWriteIsRetriedOnANewConnectionAndStoredOnce(t *testing.T) {
	realpulsar.Need(t)
	b, err := realpulsar.New("connectionLivenessCheckTimeoutMillis=3000")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	relay := emittest.NewRelay(t, strings.TrimPrefix(b.URL(), "pulsar://"))
	b.Advertise(relay.Address)
	if err := b.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	cases := []struct {
		name         string
		fault        emittest.Fault
		deduplicates bool
		rows         int // more than the library queues, or 0 for Relay.Hangs
	}{
		{name: "a slow broker", fault: emittest.Stalls},
		{name: "a slow broker and a full queue", fault: emittest.Stalls, rows: 2500},
		{name: "a dead connection", fault: emittest.Swallows},
		{name: "lost receipts", fault: emittest.SwallowsResponses, deduplicates: true},
		{name: "lost receipts and a full queue", fault: emittest.SwallowsResponses, deduplicates: true, rows: 2500},
	}
	newNode := func(namespace string) *Opener {
		return opener(t, sinks.Target{"url": secret(t, "pulsar://"+relay.Address+"/"+namespace)})
	}
	var namespaces []string
	for _, c := range cases { // the broker needs its own connections to load a topic
		namespace := b.Namespace(t)
		b.Do(t, http.MethodPost, "namespaces/"+namespace+"/deduplication", fmt.Sprint(c.deduplicates))
		b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows/partitions", "1")
		if err := send(t, newNode(namespace), "first"); err != nil {
			t.Fatal(err)
		}
		namespaces = append(namespaces, namespace)
	}
	row := emittest.Typed(0, 1, crdt.Text("k"), crdt.Int(1), crdt.Text("note"))
	for i, c := range cases {
		node := newNode(namespaces[i])
		relay.Fault = c.fault
		want := int64(1 + 3)
		if c.rows == 0 {
			err = relay.Hangs(t, node, specOf(t), row)
		} else {
			want, err = int64(2+c.rows), hangsWithin(t, relay, node, slices.Repeat([]rows.Row{row}, c.rows))
		}
		if err != nil {
			t.Errorf("%s: the batch ends with %v", c.name, err)
		}
		if got, err := b.End(t.Context(), namespaces[i]+"/rows-partition-0"); err != nil || got != want {
			t.Errorf("%s: the topic has %d messages, want %d: %v", c.name, got, want, err)
		}
	}
}

// hangsWithin commits the first of some rows, silences the connection, and commits them all.
func hangsWithin(t *testing.T, relay *emittest.Relay, node *Opener, rows []rows.Row) error {
	out, err := node.Open(t.Context(), specOf(t))
	if err != nil {
		return err
	}
	defer out.Close()
	if err := errors.Join(out.Write(t.Context(), rows[:1]), out.Commit(t.Context(), "1")); err != nil {
		return err
	}
	relay.Silence(t)
	return errors.Join(out.Write(t.Context(), rows), out.Commit(t.Context(), "2"))
}
