package batcher_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/log"
)

// ruledJob counts each id in a row of its own. The filter stands for a rule that an upgrade changes.
func ruledJob(filter string) string {
	source := `{topic: %s, format: json, time: {field: ts, unit: ms}, where: %s, key: [id], aggregates: {%[1]s: count()}}`
	return fmt.Sprintf("{name: j, window: {global: true}, sources: ["+source, "rides", filter) + "," + fmt.Sprintf(source, "pings", filter) + "]}"
}

// ruledRecord says by which rules a record counts.
type ruledRecord struct{ byOld, byNew bool }

func TestEachRecordCountsOnceAcrossAChangeOfRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, file: ruledJob("old"), logs: map[crdt.Source][]log.Record{}}
		rules := map[crdt.Source][]ruledRecord{}
		for _, src := range feedSources {
			for offset := range int64(30) {
				r := ruledRecord{rapid.Bool().Draw(t, "old"), rapid.Bool().Draw(t, "new")}
				value := fmt.Appendf(nil, `{"ts":%d,"id":"%v/%d","old":%t,"new":%t}`, offset, src, offset, r.byOld, r.byNew)
				rules[src], w.logs[src] = append(rules[src], r), append(w.logs[src], log.Record{Offset: offset, Timestamp: offset, Value: value})
			}
		}
		for range 3 {
			w.shards = append(w.shards, newShardModel(feedSources))
		}
		steps := func() {
			w.restart()
			for range rapid.IntRange(0, 60).Draw(t, "steps") {
				w.step()
			}
		}
		steps()

		// The old workers' Advances may still arrive, so the cutover is at most where those workers were.
		furthest := map[crdt.Source]int64{}
		for _, m := range append(w.net[:len(w.net):len(w.net)], w.old...) {
			for _, r := range m.adv.Ranges {
				furthest[r.Source] = max(furthest[r.Source], r.To.Offset)
			}
		}
		w.file, w.rules = ruledJob("new"), format.Newest
		steps()

		w.net = nil
		w.restart()
		for _, src := range feedSources { // one more record, which all shards get from one worker
			w.logs[src] = append(w.logs[src], log.Record{Offset: 30, Value: []byte(`{"ts":30,"old":false,"new":false}`)})
			w.read(src, 1<<30)
		}
		for i := range w.shards {
			w.send(i)
			w.deliver(w.net[i])
		}

		for _, src := range feedSources {
			p := w.shards[0].points[src]
			if w.shards[1].points[src] != p || w.shards[2].points[src] != p || p.Offset != 31 || p.Cutover.Offset > furthest[src] {
				t.Fatalf("%v: the shards are at %v, %v and %v", src, p, w.shards[1].points[src], w.shards[2].points[src])
			}
			for offset, r := range rules[src] {
				n := w.timesCounted(fmt.Sprintf("%v/%d", src, offset))
				mayBeOld := int64(offset) < furthest[src]
				if n > 1 || ((n == 1) != r.byNew && !(mayBeOld && (n == 1) == r.byOld)) {
					t.Fatalf("%v: the record at %d, %+v, has counted %d times", src, offset, r, n)
				}
			}
		}
	})
}

func TestTheCutoverIsWhereTheFurthestShardWas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		src := feedSources[0]
		w := &world{t: t, file: ruledJob("old"), logs: map[crdt.Source][]log.Record{}}
		w.shards = []*shardModel{newShardModel(feedSources), newShardModel(feedSources)}
		for offset := range int64(9) {
			w.logs[src] = append(w.logs[src], log.Record{Offset: offset, Value: []byte(`{"ts":0,"id":1,"old":false,"new":true}`)})
		}
		advance := func(records int, shards ...int) {
			w.read(src, records)
			for _, shard := range shards {
				w.send(shard)
			}
			for ; len(w.net) > 0; w.net = w.net[1:] {
				w.deliver(w.net[0])
			}
		}
		w.restart()
		advance(2, 0)
		advance(3, 1)
		w.file, w.rules = ruledJob("new"), format.Newest
		w.restart()
		advance(3, 0, 1)
		if p, q := w.shards[0].points[src], w.shards[1].points[src]; p != q {
			t.Errorf("at the cutover the shards are at %v and %v", p, q)
		}
		advance(4, 0, 1)
		if p := w.shards[0].points[src]; p.Cutover != (crdt.Cutover{Format: format.Newest, Offset: 5}) || p.Counts != (crdt.Counts{4, 5}) {
			t.Errorf("after the cutover a shard is at %v", p)
		}
	})
}

func (w *world) timesCounted(id string) (n uint64) {
	for _, s := range w.shards {
		for slot, c := range s.cells {
			if strings.Contains(slot, fmt.Sprintf("/%x/", crdt.Text(id).AppendKey(nil))) {
				records, _, _, err := crdt.CellHead(c.AppendTo(nil))
				w.must(err)
				n += records
			}
		}
	}
	return n
}
