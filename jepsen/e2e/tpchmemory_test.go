package e2e

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/watershed-db/watershed/jepsen/child"
)

var (
	tpchFor    = flag.Duration("tpch.for", 0, "how long the tables change under all 22 queries of TPC-H")
	tpchRate   = flag.Int("tpch.rate", 4, "changes a second, in both regions together")
	tpchMemory = flag.Int("tpch.memory", 512, "the nodes' memory in MiB")
	tpchShards = flag.Int("tpch.shards", 4, "of each region")
)

// tpchFeed writes the changes of tables to PostgreSQL and to two regions. All changes of a row go to one region, so they have an order.
type tpchFeed struct {
	*differential
	tables  []tpchTable
	brokers [2]*kgo.Client

	records [2][]*kgo.Record // not sent yet
	script  strings.Builder
}

func (f *tpchFeed) change(table tpchTable, id int, mayDelete bool) {
	record, script := table.change(f.randomizer, id, mayDelete)
	f.records[id%2] = append(f.records[id%2], &kgo.Record{Topic: table.name, Value: []byte(record)})
	f.script.WriteString(script)
}

// changeAny changes one of all rows. So now and then it is a nation or a region, on which most results depend.
func (f *tpchFeed) changeAny() {
	rows := 0
	for _, table := range f.tables {
		rows += table.rows
	}
	id := f.IntN(rows)
	for _, table := range f.tables {
		if id < table.rows {
			f.change(table, id, true)
			return
		}
		id -= table.rows
	}
}

func (f *tpchFeed) send() {
	for i, broker := range f.brokers {
		noError(f.t, broker.ProduceSync(f.t.Context(), f.records[i]...).FirstErr())
		f.records[i] = nil
	}
	f.server.Query(f.t, f.script.String())
	f.script.Reset()
}

// residentMiB returns the memory that a process has resident, and the most that it has had.
func residentMiB(t *testing.T, pid int) (now, most int) {
	now, most, err := child.ResidentMiB(pid)
	noError(t, err)
	return now, most
}

// bench/RESULTS.md has the command for an hour.
func TestAllQueriesOfTPCHStayWithinMemoryInTwoRegions(t *testing.T) {
	if *tpchFor == 0 {
		t.Skip("-tpch.for says how long it runs")
	}
	tables, regions := tpchTables(1500), []string{east, west}
	feed := &tpchFeed{differential: newTPCH(t, tables), tables: tables}
	flags := []string{"--nodes", "1", "--shards", fmt.Sprint(*tpchShards), "--memory", fmt.Sprint(*tpchMemory, "MiB")}
	live := startDev(t, filepath.Join(feed.dir, "data"), flags...)
	for i, region := range regions {
		broker, err := kgo.NewClient(kgo.SeedBrokers(live.Regions[region].Kafka...))
		noError(t, err)
		defer broker.Close()
		feed.brokers[i] = broker
		for _, table := range tables {
			_, err := kadm.NewClient(broker).CreateTopic(t.Context(), 1, 1, nil, table.name)
			noError(t, err)
		}
	}
	var jobs []*tpchJob
	for i := range 22 {
		jobs = append(jobs, feed.tpchJob(fmt.Sprint("q", i+1), tables))
		live.apply(east, jobs[i].file)
	}
	checkMemory := func(when string) {
		for _, region := range regions {
			now, most := residentMiB(t, live.Regions[region].PIDs[0])
			t.Logf("%s: %s has %d MiB resident, and had at most %d", when, region, now, most)
			if most > *tpchMemory {
				t.Errorf("that is more than its memory of %d MiB", *tpchMemory)
			}
		}
	}
	compare := func(when string) {
		rows := 0
		for _, j := range jobs {
			want := feed.tpchRows(j)
			rows += strings.Count(want, "\n")
			for _, region := range regions {
				await(t, settleWithin, fmt.Sprintf("%s in %s %s", j.name, region, when), func() (bool, string) {
					return feed.gives(want, append([]string{"query", j.name}, live.endpoint(region)...)...)
				})
			}
		}
		t.Logf("%s: both regions have PostgreSQL's %d rows", when, rows)
		checkMemory(when)
	}

	for _, table := range tables {
		for id := range table.rows {
			feed.change(table, id, false)
		}
	}
	feed.send()
	compare("after the first rows")

	seconds := time.NewTicker(time.Second)
	defer seconds.Stop()
	changes := 0
	for began, minutes := time.Now(), 1; time.Since(began) < *tpchFor; <-seconds.C {
		for range *tpchRate {
			feed.changeAny()
			changes++
		}
		feed.send()
		if time.Since(began) >= time.Duration(minutes)*time.Minute {
			checkMemory(fmt.Sprint("minute ", minutes))
			minutes++
		}
	}
	compare(fmt.Sprintf("after %d changes", changes))
}
