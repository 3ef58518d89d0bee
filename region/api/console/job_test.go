package console

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func rideSource(partition int, watermark int64, counts ...uint64) *watershedv1.JobSource {
	return &watershedv1.JobSource{Worker: "east-1", LogEnd: 2000, Point: &watershedv1.SourcePoint{
		Region: "east", Topic: "rides", Partition: int32(partition), Offset: 1234, WatermarkMs: watermark, Counts: counts,
	}}
}

func TestJobsAreListedInPagesWithPipesAndTables(t *testing.T) {
	a, list := newJobAPI(t), &watershedv1.ListJobsResponse{}
	for i := range 1000 {
		list.Jobs = append(list.Jobs, &watershedv1.Job{Name: fmt.Sprintf("j%03d", i)})
	}
	a.answer("JobService/List", list)
	a.answer("TableService/List", &watershedv1.ListTablesResponse{Tables: []*watershedv1.Table{{Name: "visits", Type: "counter"}}})
	a.answer("OverviewService/Overview", &watershedv1.OverviewResponse{Jobs: []*watershedv1.JobOverview{
		{Name: "j000", State: "running", Level: warning, Text: "It is late.", RecordsPerSecond: 1500}, {Name: "j001", State: "paused", Pipe: true},
	}})
	m := a.page(jobsPath).says("j000 It is late. In trouble Global – – 1.5k 0", "j049 Unknown", "Backpressure j001 Paused", "visits counter never").lacks("j050")
	if !strings.Contains(m.html, "?after=j049") {
		t.Error("no link leads to the next jobs")
	}

	a.fail("JobService/List", codes.Unavailable, "no majority")
	a.page(jobsPath).says("Jobs may be missing here: no majority", "j000 It is late.")
}

func TestTheListOfJobsShowsAReaderWithAnEarlierDefinition(t *testing.T) {
	a := newJobAPI(t)
	a.answer("JobService/List", &watershedv1.ListJobsResponse{Jobs: []*watershedv1.Job{
		{Name: "totals", Reads: []*watershedv1.Dependency{{Job: "orders", State: "changed"}, {Job: "shops", State: "current"}}},
	}})
	a.answer("TableService/List", &watershedv1.ListTablesResponse{})
	a.page(jobsPath).says("It keeps an earlier definition of orders.").lacks("shops")
}

func TestAJobsPageSaysWhatHoldsItAndWhatWasLeftOut(t *testing.T) {
	a := newJobAPI(t)
	a.job.Sources = []*watershedv1.JobSource{rideSource(0, 9000, 1200, 30, 0, 0, 4), rideSource(1, 2000)}
	a.job.LeftOut = []*watershedv1.LeftOut{{Outcome: "invalid", Source: "east/rides/0", Offset: 7, Reason: "no field ts"}}
	a.page(jobPath("fares")).says("the watermark waits for: east/rides/1", "Aggregates rides in tumbling windows", "kafka fares-out",
		"east/rides/1 Running 1,234 2,000 – 1970-01-01T00:00:02Z holds windows open east-1", "Unread records 1,532",
		"Counted 1,200 Filtered 30 Late 0 Implausible 0 Invalid 4 no field ts The latest: east/rides/0 at offset 7", "window: {tumbling: 1m}")

	a.answer("OverviewService/Overview", &watershedv1.OverviewResponse{Jobs: []*watershedv1.JobOverview{{Name: "fares", Level: critical,
		Text: "Its rows wait.", Waiting: []*watershedv1.WaitingRows{{Region: "west", Sink: "kafka", Error: "no broker", Shards: 2}}}}})
	a.page(jobPath("fares")).says("Its rows wait.", "fares-out Rows of 2 shards wait in west: no broker")
}

func TestAPipeAndAFoldHaveAPageWithoutRows(t *testing.T) {
	a := newJobAPI(t)
	a.job.Columns, a.job.File = nil, []byte("a file of a newer build")
	a.fold = &watershedv1.FoldState{Keys: 12}
	a.page(jobPath("fares")).says("Keys with a state 12", "a file of a newer build").lacks("Read in SQL")

	a.fail("JobService/Show", codes.NotFound, "no such job")
	a.answer("PipeService/Show", &watershedv1.ShowJobResponse{Job: &watershedv1.Job{Name: "cities", Pipe: true, State: "paused", File: []byte(citiesPipe)}})
	a.page(jobPath("cities")).says("A pipe", "Passes on the records of rides", "topic cities", "Written 0", "Resume…").lacks("Watermark")

	a.fail("PipeService/Show", codes.NotFound, "no such pipe")
	a.request(http.StatusNotFound, jobPath("gone")).says("no such job")
}

func TestOf2000SourcesThoseInTroubleComeFirst(t *testing.T) {
	a := newJobAPI(t)
	for i := range 2000 {
		a.job.Sources = append(a.job.Sources, rideSource(i, 9000))
	}
	a.job.Sources[1500].Stopped, a.job.Sources[1700].Point.WatermarkMs = "its log was cut", 1000
	a.page(jobPath("fares")).says("Worker east/rides/1500 Stopped its log was cut", "east-1 east/rides/1700 Running", "1 to 16 of 2,000").within(40 << 10)
	a.page(jobPath("fares")+"?sources=1990").says("1,991 to 2,000 of 2,000", "east/rides/1999").lacks("Next")
	a.page(jobPath("fares") + "?sources=-5").says("1 to 16 of")
}

func TestTheNewestRowsComeFirstAndCanBeFiltered(t *testing.T) {
	a := newJobAPI(t)
	a.rows, a.row = 2*101, func(i int) *watershedv1.Row {
		return fareRow(i/2+1, []string{"Lima", "Oslo"}[i%2], crdt.Float(float64(i)+1.0/3))
	}
	m := a.page(jobPath("fares")).says("State 1970-01-01 01:40:00 – 01:41:00 Lima 200.333 open", "Oslo 199.333 complete", "The newest 50 rows", "Lima 200.333 Oslo 201.333")
	if dots := strings.Count(m.html, "in the window up to"); dots != 2*chartedSteps {
		t.Errorf("the chart has %d dots", dots)
	}
	a.page(jobPath("fares") + "?key.city=Oslo").says("Oslo 201.333 open").lacks("Lima")
	a.page(jobPath("fares") + "?key.city=Rome").says("No row has this key.")

	a.rows = 1 // long before the watermark
	a.page(jobPath("fares")).says("00:01:00 Lima 0.333 complete")
}

func TestAJobThatHasFallenQuietShowsItsNewestRows(t *testing.T) {
	for _, last := range []int{90, 50, -700, -1_000_000} { // minutes; the watermark is at 100
		a := newJobAPI(t)
		a.rows = 3000
		a.row = func(i int) *watershedv1.Row {
			age := (a.rows - 1 - i) / 100
			return fareRow(last-age, fmt.Sprintf("age-%d-%d", age, i%100), crdt.Int(1))
		}
		a.page(jobPath("fares")).says("age-0-0", "The newest 50 rows")
	}
}

func TestAJobsPageReadsFewOfAMillionRows(t *testing.T) {
	a, row := newJobAPI(t), fareRow(100, "many", crdt.Int(1))
	a.job.Columns.Selected = true
	a.rows, a.row = 1_000_000, func(int) *watershedv1.Row { return row }
	a.page(jobPath("fares")).says("There are more rows than this page reads").within(60 << 10)
	if a.sent > scannedRows+1 {
		t.Errorf("it has read %d rows", a.sent)
	}
}

func TestOf1000ValuesTheChartedOneIsShown(t *testing.T) {
	a, values := newJobAPI(t), []crdt.Value{}
	a.job.Columns.Values = nil
	for i := range 1000 {
		a.job.Columns.Values, values = append(a.job.Columns.Values, "v"+strconv.Itoa(i)), append(values, crdt.Int(int64(7000+i)))
	}
	a.rows, a.row = 60, func(i int) *watershedv1.Row { return fareRow(100, strconv.Itoa(i), values...) }
	a.page(jobPath("fares")+"?chart=v900").says("v19 v900 State", "7019 7900 complete", "21 of 1,000 values").within(120 << 10)
}

func TestUsersTextStaysTextOnThePagesOfJobs(t *testing.T) {
	const evil = "</textarea></title>" + hostile
	a := newJobAPI(t)
	a.job.Name, a.job.File, a.job.Warnings = evil, []byte(evil), []string{evil}
	a.job.Columns = &watershedv1.Columns{Key: []string{evil}, Values: []string{evil, "n"}}
	a.job.Sources = []*watershedv1.JobSource{{Stopped: evil, Worker: evil, Point: &watershedv1.SourcePoint{Topic: evil}}}
	a.job.LeftOut = []*watershedv1.LeftOut{{Outcome: "late", Reason: evil, Source: evil}}
	a.job.Stalls = []*watershedv1.Stall{{Cause: evil}}
	a.job.Lineage = &watershedv1.Lineage{Job: evil, Generations: []*watershedv1.Generation{{Name: evil}}, Timeline: []*watershedv1.Segment{{}}}
	a.rows, a.row = 2, func(i int) *watershedv1.Row { return fareRow(99+i, evil, crdt.Int(1), crdt.Text(evil)) }
	a.job.Teams = []string{evil}
	a.answer("OverviewService/Costs", &watershedv1.CostsResponse{Unknown: []string{evil},
		Jobs: []*watershedv1.JobCost{{Name: evil, Stages: []*watershedv1.StageCost{{Stage: evil, BusyCores: map[string]float64{evil: 1}}}}}})
	for i, m := range []markup{
		a.page(jobsPath), a.page(link(jobPath(evil), "key."+evil, evil)), a.page(jobPath(evil)), a.page(link(actionPath("switch"), "name", evil, "to", evil)),
		a.page(link(sqlPath, "job", evil)), a.page(link(sqlPath, "from", evil)), a.page(sqlPath, "text", "SELECT "+evil), a.page(sqlPath, "text", `SELECT * FROM "<script>"`),
	} {
		expectOnlyText(t, fmt.Sprint("page ", i), m.reply)
	}
}

func TestAReplayShowsItsProgressAndCanBeSwitchedTo(t *testing.T) {
	a := newJobAPI(t)
	a.job.Sources, a.job.Progress = []*watershedv1.JobSource{rideSource(0, 0, 1000)}, &watershedv1.Progress{RecordsLeft: 3000}
	a.job.Lineage = &watershedv1.Lineage{Job: "fares", Generations: []*watershedv1.Generation{
		{Name: "fares-v1", State: "retired", Rate: new(int64(0))}, {Name: "fares-v2", State: "running"}, {Name: "fares-v3", State: "replaying", Rate: new(int64(5000))},
	}, Timeline: []*watershedv1.Segment{{AfterMs: math.MinInt64, Generation: "fares-v1"}, {AfterMs: 60_000, Generation: "fares-v2"}}}
	m := a.page(jobPath("fares")).says("fares-v1 Retired Up to 1970-01-01T00:01:00Z Resume… fares-v2 Running After 1970-01-01T00:01:00Z " +
		"fares-v3 Replaying At most 5,000 records/s None 3,000 records left Switch…")
	if !strings.Contains(m.html, `value="1000" max="4000"`) {
		t.Error("the bar is not at a quarter")
	}
	a.answer("OverviewService/Caller", &watershedv1.CallerResponse{Role: "reader"})
	a.page(jobPath("fares")).lacks("Switch…", "Pause…", "Resume…")
}

func TestAJobsButtonsDoWhatTheirCommandsDo(t *testing.T) {
	for _, c := range []struct {
		action, query, command string
		request                proto.Message
	}{
		{"pause", "name=fares", "job pause fares", &watershedv1.SetRateRequest{Name: "fares", Rate: new(int64(0))}},
		{"resume", "name=fares&kind=pipe", "pipe resume fares", &watershedv1.SetRateRequest{Name: "fares"}},
		{"resume", "name=fares&rate=50", "job resume fares --rate 50", &watershedv1.SetRateRequest{Name: "fares", Rate: new(int64(50))}},
		{"switch", "name=fares&to=v2", "job switch fares --to v2", &watershedv1.SwitchRequest{Name: "fares", To: "v2"}},
		{"switch", "name=fares&to=v2&at=earliest", "job switch fares --to v2 --at earliest", &watershedv1.SwitchRequest{Name: "fares", To: "v2", AfterMs: new(int64(math.MinInt64))}},
	} {
		a, path := newJobAPI(t), actionPath(c.action)+"?"+c.query
		method := strings.TrimPrefix(actions[c.action].method, "/watershed.v1.")
		if a.page(path).says("watershed " + c.command + " --endpoint"); a.called(method) != nil {
			t.Errorf("%s: the proposal has done it", c.command)
		}
		if a.page(path, "", ""); !proto.Equal(a.called(method)[0], c.request) {
			t.Errorf("%s: it asks for %v", c.command, a.called(method))
		}
	}
	a := newJobAPI(t)
	a.request(http.StatusBadRequest, actionPath("resume"), "name", "fares", "rate", "0").says(`The rate is "0"`)
	a.request(http.StatusBadRequest, actionPath("pause")+"?name=--help").says("is not a valid name")
	a.answer("LifecycleService/SetRate", &watershedv1.SetRateResponse{Missing: []string{"west"}, Warnings: []string{"records go in 7 days"}})
	a.page(actionPath("pause"), "name", "fares").says("fares is paused. Not yet in west", "Records go in 7 days.")
}

func TestRatesComeFromEarlierLoads(t *testing.T) {
	var m jobMemory
	for _, c := range []struct {
		second int64
		events uint64
		want   []float64
	}{{0, 100, nil}, {2, 120, []float64{10}}, {10, 300, []float64{20}}, {20, 310, []float64{1}}, {21, 5, []float64{0}}, {200, 900, nil}} {
		j := &watershedv1.Job{Sources: []*watershedv1.JobSource{rideSource(0, 0, c.events)}}
		if got := m.rates(j, time.Unix(c.second, 0)); !slices.Equal(got, c.want) {
			t.Errorf("at %d s: %v, want %v", c.second, got, c.want)
		}
	}
	for i := range 2 * rememberedJobs {
		m.outline(&watershedv1.Job{Generation: []byte{byte(i)}})
	}
	if len(m.jobs) != rememberedJobs {
		t.Errorf("it remembers %d jobs", len(m.jobs))
	}
}

func TestAChartHoldsAnyValuesWithinItsPlot(t *testing.T) {
	for _, values := range [][2]float64{{0, 0}, {3, 3}, {-5, 12}, {-7, -1}, {1e-320, 0}, {0.001, 0.004}, {-math.MaxFloat64, math.MaxFloat64}} {
		c := newChart("n", []series{{points: []point{{end: 0, value: values[0]}, {end: 10, value: values[1]}, {end: 90}}}}, 10)
		if len(c.Y) < 2 || len(c.Y) > 7 || strings.Count(c.Series[0].Open, "M") != 1 {
			t.Errorf("%v: the axis is %v, and the line %q", values, c.Y, c.Series[0].Open)
		}
		for _, d := range c.Series[0].Dots {
			if y, err := strconv.ParseFloat(d.Y, 64); err != nil || !(0 <= y && y <= 100) {
				t.Errorf("%v: a dot is at %s", values, d.Y)
			}
		}
	}
}
