package topiccmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/log"
)

func TestProduceKeepsTheChangesOfARowInOnePartition(t *testing.T) {
	changes := []string{`{"op":"c","after":{"id":"\u0061","n":1}}`, `{"schema":{},"payload":{"op":"d","before":{"id":"a"},"after":null}}`}
	upserts := []string{`{"id":9007199254740993,"at":{"shop":2}}`, `{"id":1}`}
	for _, test := range []struct {
		to      spreader
		records []string
		want    string
	}{
		{spreader{}, upserts, "0 1"},
		{spreader{table: true}, upserts, "0 0"},
		{spreader{}, changes, "0 0"},
		{spreader{key: []string{"id"}}, changes, `-1{"id":"a"} -1{"id":"a"}`},
		{spreader{key: []string{"id", "at.shop"}}, upserts, `-1{"id":9007199254740993,"shop":2} --key names the field at.shop, which is null or absent in the record`},
		{spreader{key: []string{"id"}}, []string{"1,a"}, "--key needs records that are JSON objects"},
	} {
		test.to.partitions = 4
		var got []string
		for _, record := range test.records {
			var m log.Message
			if err := test.to.place(&m, func() []byte { return []byte(record) }); err != nil {
				got = append(got, err.Error())
			} else {
				got = append(got, fmt.Sprintf("%d%s", m.Partition, m.Key))
			}
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("got %q, want %s", got, test.want)
		}
	}
}
