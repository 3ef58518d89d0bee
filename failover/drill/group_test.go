package drill

import (
	"strings"
	"testing"
	"time"
)

// replay passes records such as "a=1" to apply. "a" is a tombstone.
func replay(records string, apply func(key, value []byte)) {
	for record := range strings.FieldsSeq(records) {
		if key, value, ok := strings.Cut(record, "="); ok {
			apply([]byte(key), []byte(value))
		} else {
			apply([]byte(key), nil)
		}
	}
}

func TestAMovedGroupIsJudgedByItsLostAndRepeatedRows(t *testing.T) {
	for _, c := range []struct {
		name, before, after, topic string
		failure                    string
	}{
		{name: "exact", before: "a=1 b=1", after: "c=1", topic: "b=1 a=1 c=1"},
		{name: "repeats within one topic", before: "a=1 a=1 a=1", after: "b=1", topic: "a=1 b=1"},
		{name: "an allowed repeat", before: "a=1 b=1", after: "b=1 a", topic: "a=1 b=1 a"},
		{"too many repeats", "a=1 a=2", "a=1 a=2", "a=1 a=2", "repeated for the group: 2, wanted at most 1"},
		{"a skipped row", "a=1", "c=1", "a=1 b=1 c=1", "lost by the group: 1, wanted none"},
		{"a skipped update", "a=1", "b=1", "a=2 b=1", "lost by the group: 1, wanted none"},
		{"a skipped tombstone", "a=1", "b=1", "a=1 a b=1", "lost by the group: 1, wanted none"},
		{"nothing read", "", "", "", "read by the group: 0, wanted some"},
	} {
		g, topic := NewGroup(), Copy{}
		g.Enter("us-east")
		replay(c.before, g.Read)
		g.Enter("eu-west")
		replay(c.after, g.Read)
		replay(c.topic, topic.Apply)
		d := &Drill{Expect: Expect{GroupRepeats: new(1)}}
		r := d.Judge(time.Time{}, &History{}, Findings{Group: new(g.Compare(topic))})
		if r.FirstFailure() != c.failure || r.OK != (c.failure == "") {
			t.Errorf("%s: failure %q, want %q", c.name, r.FirstFailure(), c.failure)
		}
	}
}
