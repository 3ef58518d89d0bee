package outlet

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestEverythingIsSentWhenAllNodesHaveLongHadNothingToDo(t *testing.T) {
	for name, c := range map[string]struct {
		line  string // N is the number of the look
		every time.Duration
		want  bool
	}{
		"nothing stalls":           {`watershed_stalled_seconds{job_name="j",kind="rows"} 0`, 5 * time.Second, true},
		"too soon for a stall":     {`watershed_stalled_seconds{job_name="j",kind="rows"} 0`, 2 * time.Second, false},
		"rows stall":               {`watershed_stalled_seconds{job_name="j",kind="rows"} 30`, 5 * time.Second, false},
		"another job stalls":       {`watershed_stalled_seconds{job_name="j2",kind="rows"} 30`, 5 * time.Second, true},
		"rows are being sent":      {`watershed_job_sent_rows_total{job_name="j"} N`, 5 * time.Second, false},
		"leaders change":           {`watershed_shard_term{shard="0"} N`, 5 * time.Second, false},
		"a repair runs":            {`watershed_sink_repairs_owed{job_name="j",sink="s",state="running"} 1`, 5 * time.Second, false},
		"the sink can not be read": {`watershed_sink_repairs_owed{job_name="j",sink="s",state="unreadable"} 1`, 5 * time.Second, true},
	} {
		var q quiet
		var sent bool
		for i := range 10 {
			progress, idle := readMetrics(strings.Replace(c.line, "N", strconv.Itoa(i), 1)+"\n", "j")
			sent = q.look(time.Duration(i)*c.every, progress, idle)
		}
		if sent != c.want {
			t.Errorf("%s: everything is sent: %t", name, sent)
		}
	}
}

func TestAMachineThatStoodStillHasNotSentEverything(t *testing.T) {
	var q quiet
	if q.look(0, "", true) || q.look(time.Hour, "", true) {
		t.Error("two looks are enough")
	}
}
