//go:build !nopulsar

package pulsar

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/sinks"
	realpulsar "github.com/watershed-db/watershed/jepsen/pulsar"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestMain(m *testing.M) {
	defer realpulsar.CloseShared()
	m.Run()
}

const sink = "{pulsar: {target: bus, topic: rows}}"

func secret(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "file:" + name
}

func opener(t *testing.T, target sinks.Target) *Opener {
	o := New(sinks.Targets{"bus": target}, hclog.NewNullLogger())
	t.Cleanup(o.Close)
	return o
}

func TestTheSinkKeepsTheContract(t *testing.T) {
	b := realpulsar.Shared(t)
	emittest.Run(t, "pulsar", emittest.Sink{AtLeastOnce: true, New: func(t *testing.T) emittest.Target {
		namespace := b.Namespace(t)
		b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows/partitions", "2")
		return emittest.Target{
			Sink: sink,
			Opener: func() emit.Opener {
				return opener(t, sinks.Target{"url": secret(t, b.URL()+"/"+namespace), "admin_url": secret(t, b.AdminURL())})
			},
			Read: func() (rows []emittest.Row) {
				for _, m := range b.Messages(t, namespace+"/rows") {
					var rank struct{ Epoch uint64 }
					if err := json.Unmarshal(m.Payload(), &rank); err != nil || m.Properties()["job"] == "" {
						t.Fatalf("%s has the properties %v: %v", m.Payload(), m.Properties(), err)
					}
					rows = append(rows, emittest.FromJSON(t, m.Payload(), rank.Epoch))
				}
				return rows
			},
		}
	}})
}

func specOf(t *testing.T) emit.Spec {
	j, err := job.LoadJob("job.yaml", fmt.Appendf(nil, emittest.File, sink))
	if err != nil {
		t.Fatal(err)
	}
	return emit.Spec{Stage: j.Last(), Epoch: 1, Sinks: j.Emit.Sinks}
}

func send(t *testing.T, o *Opener, note string) error { return sendKeyed(t, o, "k", note) }

func sendKeyed(t *testing.T, o *Opener, key, note string) error {
	out, err := o.Open(t.Context(), specOf(t))
	if err != nil {
		return err
	}
	defer out.Close()
	k := crdt.Text(key)
	if err := out.Write(t.Context(), []rows.Row{{End: 60_000, Key: k.AppendKey(nil), KeyValues: []crdt.Value{k},
		Values: []crdt.Value{crdt.Int(1), crdt.Text(note)}, Complete: true}}); err != nil {
		return err
	}
	return out.Commit(t.Context(), "1")
}

func TestTheRightToProduceIsEnoughOverTLS(t *testing.T) {
	b := realpulsar.Shared(t)
	namespace := b.Namespace(t)
	b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows", "")
	b.Do(t, http.MethodPost, "namespaces/"+namespace+"/permissions/writer", `["produce"]`)
	url, _, ca := b.Secure()
	target := sinks.Target{"url": secret(t, url+"/"+namespace), "ca": "file:" + ca, "token": secret(t, b.Token("writer"))}
	if err := send(t, opener(t, target), "note"); err != nil {
		t.Fatal(err)
	}
	if got := b.Messages(t, namespace+"/rows"); len(got) != 1 || got[0].Key() != `{"k":"k"}` {
		t.Errorf("the topic holds %v", got)
	}
}

func TestARowThatTheBrokerRefusesFailsTheCommit(t *testing.T) {
	b := realpulsar.Shared(t)
	namespace := b.Namespace(t)
	b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows", "")
	var note strings.Builder
	// The message has the key twice, and must stay below maxUnconfirmed, or Write already waits for the broker.
	for n := uint64(1); note.Len() < 6<<20; n *= 6364136223846793005 { // compression gains nothing
		fmt.Fprintf(&note, "%x", n)
	}
	if err := sendKeyed(t, opener(t, sinks.Target{"url": secret(t, b.URL()+"/"+namespace)}), note.String(), ""); err == nil {
		t.Error("a row with a key above the size of a message counts as sent")
	}
}

func TestAWrongTargetIsToldWithoutItsURL(t *testing.T) {
	err := opener(t, sinks.Target{"url": secret(t, "pulsar://user:hush@127.0.0.1")}).Check(specOf(t).Sinks[0])
	if err == nil || !strings.Contains(err.Error(), "target bus: the Pulsar URL must be pulsar://") || strings.Contains(err.Error(), "hush") {
		t.Errorf("the error is %v", err)
	}
}

func TestUnconfirmedMessagesCountAsMemoryAndAreFlushedWithoutRoom(t *testing.T) {
	b := realpulsar.Shared(t)
	namespace := b.Namespace(t)
	b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows", "")
	o := opener(t, sinks.Target{"url": secret(t, b.URL()+"/"+namespace)})
	rows := slices.Repeat([]rows.Row{emittest.Typed(0, 1, crdt.Text("k"), crdt.Int(1), crdt.Text(strings.Repeat("x", 100_000)))}, 25)
	for limit, want := range map[int64]int64{64 << 20: 2 << 20, 1 << 20: 0} {
		spec, memory := specOf(t), &budgettest.Memory{Limit: limit}
		spec.Memory = memory
		out, err := o.Open(t.Context(), spec)
		if err != nil {
			t.Fatal(err)
		}
		if err := out.Write(t.Context(), rows); err != nil || memory.Used() != want {
			t.Errorf("in %d bytes it holds %d, want %d: %v", limit, memory.Used(), want, err)
		}
		if err := out.Commit(t.Context(), "1"); err != nil || memory.Used() != 0 {
			t.Errorf("it holds %d bytes after a commit: %v", memory.Used(), err)
		}
		if err := out.Write(t.Context(), rows); err != nil {
			t.Error(err)
		}
		out.Close()
		memory.WantReleased(t, 1<<20)
	}
}

func TestARowBeyondTheBrokersLimitIsWrittenInChunks(t *testing.T) {
	b := realpulsar.Shared(t)
	namespace := b.Namespace(t)
	b.Do(t, http.MethodPut, "persistent/"+namespace+"/rows/partitions", "1")
	var note strings.Builder
	for note.Len() < 6<<20 {
		note.WriteString(rand.Text())
	}
	if err := send(t, opener(t, sinks.Target{"url": secret(t, b.URL()+"/"+namespace)}), note.String()); err != nil {
		t.Fatal(err)
	}
	if got := b.Messages(t, namespace+"/rows"); len(got) != 1 || !strings.Contains(string(got[0].Payload()), note.String()) {
		t.Errorf("the topic has %d messages, and not the row", len(got))
	}
}
