package e2e

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/browser"
)

const faresInSQL = `CREATE SOURCE rides (
  ts TIMESTAMP, city TEXT, fare DECIMAL(8,2),
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND
) WITH (topic = 'rides', format = 'json');

CREATE MATERIALIZED VIEW fares AS
SELECT window_start, city, count(*) AS rides, sum(fare) AS takings, max(fare) AS dearest
FROM TUMBLE(rides, ts, INTERVAL '10' SECOND)
GROUP BY window_start, city;

CREATE SINK fares_out FROM fares WITH (kafka.topic = 'fares', kafka.from = 'owner');
`

// produceRides writes the rides of four cities in the last seven minutes to two partitions, and a record that is invalid.
func produceRides(t *testing.T, cl *kgo.Client) {
	records := []*kgo.Record{{Topic: "rides", Value: []byte(`{"city":"Oslo","fare":12}`)}}
	now := time.Now()
	for ago := 420; ago >= 0; ago-- {
		for c, city := range []string{"Lima", "Oslo", "Pune", "Zürich"} {
			busy := float64(9-2*c) * (1 + 0.35*math.Sin(float64(ago)/float64(23+9*c)+float64(2*c)))
			for i := range int(busy + float64(ago*7%10)/10) {
				records = append(records, &kgo.Record{Topic: "rides", Partition: int32(len(records) % 2), Value: fmt.Appendf(nil,
					`{"ts":%q,"city":%q,"fare":%d.%02d}`, now.Add(-time.Duration(ago)*time.Second).UTC().Format(time.RFC3339), city, 6+(ago*i+c)%31, ago%100)})
			}
		}
	}
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestAJobIsWrittenReadAndChangedInTheConsole(t *testing.T) {
	t.Parallel()
	binary(t)
	kafka, cl := broker(t, "")
	bounded := map[string]*string{"message.timestamp.after.max.ms": new("3600000")} // or the job warns
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 2, 1, bounded, "rides"); err != nil {
		t.Fatal(err)
	}
	createTopic(t, cl, "fares", 2)
	c := newCluster(t, 2)
	c.More = "http: {api: true}\n"
	n := c.addSingle(east, kafka.ListenAddrs()[0])
	n.start()
	console := "http://" + n.HTTP + "/console/"

	p := browser.Open(t, console+"jobs")
	p.Click("#jobs a", "Write one in SQL")
	p.Type("#text", strings.Replace(faresInSQL, "sum(fare)", "sum(fair)", 1))
	p.PressWithControl(browser.Enter)
	p.Await(".excerpt", "Line 7, column 51")
	p.Until(`document.activeElement.value.slice(document.activeElement.selectionStart).startsWith("fair)")`)
	p.Audit("sql-error")
	p.Picture("console-sql")
	p.Type("#text", faresInSQL)
	p.Click("button", "Run")
	p.Await("#checked", "watershed job apply fares.sql")
	p.Audit("sql-checked")
	p.TabTo("button", "Apply fares")
	p.Press(browser.Enter)
	p.Click("#applied a", "Go to fares")

	produceRides(t, cl)
	p.Await("#records .why", "ts")
	p.Await("#rows td", "complete")
	p.Until(`document.querySelectorAll("#chart circle").length >= 4 * 39`)
	p.Await("#sources td", n.ID)
	p.Picture("console-job")
	p.Audit("job")
	p.Type("[name='key.city']", "Zürich")
	p.Press(browser.Enter)
	p.Await("#rows a", "All keys")
	p.Await("#rows td", "Zürich")
	if rows := p.Text("#rows td"); strings.Contains(rows, "Oslo") {
		t.Errorf("the rows of Zürich are\n%s", rows)
	}

	press := func(button, confirm, outcome string) {
		t.Helper()
		p.Click("a", button)
		p.Click("dialog button:not([data-copy])", confirm)
		p.Await(".toast.fine", outcome)
	}
	press("Pause…", "Pause", "fares is paused")
	p.Await("#summary", "Paused")
	press("Resume…", "Resume", "fares runs")
	must(t, "job", "replay", "fares", "--endpoint", n.GRPC)
	p.Await("#generation-fares-v2", "Caught up")
	press("Switch…", "Switch", "fares-v2 serves")
	p.Await("#generation-fares-v1", "Replaced")

	p.Click("a", "Read in SQL")
	p.Await("#result", "100 rows")
	p.Type("#text", "SELECT city, max(dearest) > 30 AS dear FROM fares GROUP BY 1 ORDER BY 1")
	p.Click("button", "Run")
	p.Await("#result h2", "4 rows")
	p.Await("#result tr", "Zürichtrue")
	p.Go(console + "jobs")
	p.Await("#job-fares", "Running")
}
