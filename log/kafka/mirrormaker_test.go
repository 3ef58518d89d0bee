package kafka

import (
	"maps"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
)

// notes are keys that MirrorMaker 2 (4.3.1) wrote, and what they say.
var notes = map[string]MirrorMakerCopy{
	`["MirrorSourceConnector",{"cluster":"us-east","partition":0,"topic":"rides"}]`:                {"us-east", "rides"},
	`["MirrorSourceConnector",{"cluster":"us-east","partition":1,"topic":"rides"}]`:                {"us-east", "rides"},
	`["MirrorSourceConnector",{"cluster":"us-east","partition":1,"topic":"rides2"}]`:               {"us-east", "rides2"},
	`["MirrorCheckpointConnector",{"group":"g","partition":0,"topic":"rides"}]`:                    {},
	`["MirrorHeartbeatConnector",{"sourceClusterAlias":"eu-west","targetClusterAlias":"us-east"}]`: {},
	`["file",{"filename":"/tmp/x"}]`: {},
	``:                               {},
	`[]`:                             {},
	`["a",{"cluster":"` + strings.Repeat("x", maxNoteKey) + `","partition":0,"topic":"t"}]`: {},
}

func TestOnlyWellFormedMirrorMakerOffsetKeysParse(t *testing.T) {
	for key, want := range notes {
		if got, ok := parseNoteKey([]byte(key)); got != want || ok != (want != MirrorMakerCopy{}) {
			t.Errorf("%.100s: %+v, %v", key, got, ok)
		}
	}
}

func FuzzNote(f *testing.F) {
	for key := range notes {
		f.Add([]byte(key))
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		if c, ok := parseNoteKey(key); ok && (c.From == "" || c.Topic == "") {
			t.Errorf("%q is %+v", key, c)
		}
	})
}

// Of what MirrorMaker has noted the topics that it still copies are told, by whatever partition, and others are not read.
func TestOnlyTopicsThatMirrorMakerStillCopiesAreListed(t *testing.T) {
	b, err := embedded.Start(embedded.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	client, err := Dial(t.Context(), Config{Brokers: b.Addrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	p, err := NewProducer(client, ProducerConfig{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	const topic = "mm2-offsets.us-east.internal"
	names := []string{"rides", topic}
	for _, name := range names {
		if _, err := client.CreateTopic(t.Context(), name, 1, 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	note := func(key, value string) log.Message {
		m := log.Message{Topic: topic, Key: []byte(key)}
		if value != "" {
			m.Value = []byte(value)
		}
		return m
	}
	var all []log.Message
	for key := range notes {
		all = append(all, note(key, `{"offset":5}`))
	}
	all = append(all, note(`["MirrorSourceConnector",{"cluster":"us-east","partition":1,"topic":"rides2"}]`, ""))
	if err := p.Produce(t.Context(), all); err != nil {
		t.Fatal(err)
	}
	got, whole, err := client.MirrorMakerCopies(t.Context(), names)
	if want := (map[MirrorMakerCopy]bool{{"us-east", "rides"}: true}); err != nil || !whole || !maps.Equal(got, want) {
		t.Errorf("%v, %v, %v; want %v", got, whole, err, want)
	}
	for range recentNotes / len(all) {
		if err := p.Produce(t.Context(), all); err != nil {
			t.Fatal(err)
		}
	}
	if _, whole, err := client.MirrorMakerCopies(t.Context(), names); err != nil || whole {
		t.Errorf("of many notes it says whole: %v, %v", whole, err)
	}
}
