//go:build !nopulsar

package pulsar

import (
	"net/http"
	"strings"
	"testing"

	"github.com/apache/pulsar-client-go/pulsar"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/internal/logtest"
)

func TestEachMessageHasItsOwnSchemaAndKey(t *testing.T) {
	f := withRides(t)
	send := func(schema pulsar.Schema, m pulsar.ProducerMessage) {
		_, err := f.producer(t, rides.Topic, pulsar.ProducerOptions{Schema: schema, DisableBatching: schema == nil}).Send(t.Context(), &m)
		must(t, err)
	}
	for _, field := range []string{"fare", "tip"} {
		schema := pulsar.NewAvroSchema(`{"type":"record","name":"Ride","fields":[{"name":"`+field+`","type":"int","default":0}]}`, nil)
		send(schema, pulsar.ProducerMessage{Payload: []byte{2}, Properties: map[string]string{"no header may have": "\x7f"}})
	}
	send(nil, pulsar.ProducerMessage{Key: "東京 Zürich", Payload: []byte{}})
	got := logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 3)
	for i, field := range []string{"fare", "tip"} {
		if schema := string(got[i].Meant().Schema); !strings.Contains(schema, field) {
			t.Errorf("record %d has the schema %q", i, schema)
		}
	}
	if m := got[2].Meant(); string(m.Key) != "東京 Zürich" || !m.Deletes {
		t.Errorf("the empty message has the key %q, and deletes it: %t", m.Key, m.Deletes)
	}

	f.broker.Do(t, http.MethodDelete, "schemas/"+f.namespace+"/"+rides.Topic+"/schema?force=true", "")
	r, err := f.At(t.Context(), rides, got[0].Offset)
	if schema := r.Meant().Schema; err != nil || schema == nil || len(schema) > 0 {
		t.Errorf("after its schema is deleted, a record has %q: %v", schema, err)
	}
}

func TestATerminatedTopicIsReadToItsEndAndLeftAlone(t *testing.T) {
	f := withRides(t)
	w, err := f.NewWriter(t.Context(), rides.Topic)
	must(t, err)
	w.KeepKeysApart()
	must(t, w.Produce(t.Context(), []log.Message{{Key: []byte("a"), Value: []byte("0")}, {Key: []byte("b"), Value: []byte("1")}}))
	w.Close()
	f.do(t, http.MethodPost, rides.Topic+"/terminate/partitions", "")
	got := logtest.Read(t, follow(t, f, log.Position{Partition: rides}), 2)
	wantValues(t, got, 0, 2)
	if got[1].Offset == got[0].Offset+1 {
		t.Error("two keys are in one batch")
	}
	s, err := f.begin(t.Context(), log.Position{Partition: rides, Offset: f.lastSeen(rides).written})
	must(t, err)
	if err := s.open(t.Context()); err != nil || s.reader != nil {
		t.Errorf("at the end there is the reader %v: %v", s.reader, err)
	}
}
