package topic

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

func changed(row rows.Row, change rows.Change) rows.Row {
	row.Change = change
	return row
}

func TestATopicThatAppendsEachRowOnceRejectsItsCorrections(t *testing.T) {
	k, _ := newKafka(t)
	s := flat(t, "form: append, corrections: reject, columns: {k: text, n: int}")
	succeeds(t, emittest.Send(t, k, s, "1", version("x", 5), version("y", 1)))
	succeeds(t, emittest.Send(t, k, s, "2", changed(version("x", 12), rows.Corrected), changed(version("x", 12), rows.Completed),
		changed(retracted(version("y", 2)), rows.Corrected), version("z", 3)))
	read := func(topic string) (records []string) {
		succeeds(t, (&stored.Topic{Cluster: k.cluster, Name: topic}).Records(t.Context(), func(r *log.Record) error {
			records = append(records, fmt.Sprintf("%s %s", r.Value, r.Headers))
			return nil
		}))
		return records
	}
	appended, aside := read("out"), read(rejectedTopic)
	if len(appended) != 3 || slices.ContainsFunc(appended, func(r string) bool { return strings.Contains(r, `"n":12`) }) {
		t.Errorf("the topic has %q", appended)
	}
	all := strings.Join(aside, "\n")
	if len(aside) != 2 || !strings.Contains(all, errCorrection.Error()) || !strings.Contains(all, errRetraction.Error()) {
		t.Errorf("rejected are %q", aside)
	}
	if n := emittest.Rejected(t, k.Rejects, s); n != 2 {
		t.Errorf("%d rows are counted", n)
	}
}

func TestAppendsThatRetentionHasRemovedAreNotMissing(t *testing.T) {
	k, addrs := newKafka(t)
	s := flat(t, "form: append, partitioner: first, "+endAndCount)
	all := []rows.Row{counted(0, "x"), counted(1, "x"), counted(2, "x")}
	succeeds(t, emittest.Send(t, k, s, "1", all[:2]...))
	client, err := kgo.NewClient(kgo.SeedBrokers(addrs...))
	succeeds(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"out": {0: {Topic: "out", At: 1}}})
	succeeds(t, err)
	emittest.Compare(t, k, s, emittest.Verdicts{Excused: 1, Equal: 1, Missing: 1}, all...)
}
