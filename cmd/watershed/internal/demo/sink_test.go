package demo

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Of a row's versions, the one with the highest rank wins, whatever their order in the topic.
func TestSinkKeepsWhatRanksHighest(t *testing.T) {
	const head = `{"window_start":"2023-11-14T22:13:20Z","window_end":"2023-11-14T22:13:25Z","key":{"cell":"dr5reg"},`
	rec := func(epoch, tail string) *kgo.Record {
		return &kgo.Record{Value: []byte(head + tail), Headers: []kgo.RecordHeader{{Key: "generation", Value: []byte("01")},
			{Key: "epoch", Value: []byte(epoch)}}}
	}
	l := newSinkLog()
	stands := func(want string, records ...*kgo.Record) {
		t.Helper()
		for _, r := range records {
			if err := l.take(r); err != nil {
				t.Fatal(err)
			}
		}
		rows := l.final()
		for _, got := range rows {
			if got != head+want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		if (len(rows) == 0) != (want == "") {
			t.Errorf("%d rows stand", len(rows))
		}
	}
	full := `"requests":2,"revision":2,"complete":true}`
	stands(full, rec("65537", full), rec("65537", `"requests":2,"revision":2,"complete":false}`),
		rec("65537", `"requests":1,"revision":1,"complete":true}`))
	stands("", rec("65537", `"revision":3,"retracted":true}`))
	later := `"requests":1,"revision":1,"complete":true}`
	stands(later, rec("65538", later))
	if l.records != 5 {
		t.Errorf("%d records", l.records)
	}
	if err := l.take(rec("x", full)); err == nil {
		t.Error("an epoch that is no number")
	}
}
