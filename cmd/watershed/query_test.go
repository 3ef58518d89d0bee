package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// leaders has two windows whose rows are in the order of their keys, as a scan sends them. Their surges differ beyond a float's digits.
func leaders() *fakeNode {
	row := func(second int64, cell string, units int64) *watershedv1.Row {
		return &watershedv1.Row{
			WindowStartMs: proto.Int64(1000 * second), WindowEndMs: proto.Int64(1000 * (second + 1)), Key: []*watershedv1.Value{text(cell), {}},
			Values: []*watershedv1.Value{integer(1), apivalue.Of(crdt.DecimalOf(1e18+units, 2))}, Revision: 1,
		}
	}
	return &fakeNode{rows: []*watershedv1.Row{row(0, "a", 10), row(0, "b", 30), row(0, "c", 30), row(1, "=d", 0), row(1, "e", 1)}}
}

func TestTheTopIsInRankOrderExceptForProgramsThatDoNotAsk(t *testing.T) {
	t.Setenv(cli.EndpointVariable, leaders().serve(t))
	top := func(flags ...string) string {
		out, stderr, code := watershed(t, append([]string{"query", "surge", "--top", "3", "--by", "surge"}, flags...)...)
		if code != 0 {
			t.Fatalf("%s: status %d: %s", flags, code, stderr)
		}
		return string(out)
	}
	const csv = `window_start,window_end,rank,cell,vip,requests,surge,revision,complete
1970-01-01T00:00:00Z,1970-01-01T00:00:01Z,1,b,,1,10000000000000000.30,1,false
1970-01-01T00:00:00Z,1970-01-01T00:00:01Z,1,c,,1,10000000000000000.30,1,false
1970-01-01T00:00:00Z,1970-01-01T00:00:01Z,3,a,,1,10000000000000000.10,1,false
1970-01-01T00:00:01Z,1970-01-01T00:00:02Z,1,e,,1,10000000000000000.01,1,false
1970-01-01T00:00:01Z,1970-01-01T00:00:02Z,2,'=d,,1,10000000000000000.00,1,false
`
	if got := top("--output", "csv"); got != csv {
		t.Errorf("CSV:\n%s", got)
	}
	const window = `{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:01Z",`
	for flags, want := range map[string]string{
		"--output jsonl": window + `"key":{"cell":"a","vip":null},"requests":1,"surge":10000000000000000.10,"revision":1,"complete":false}`,
		"--rank":         window + `"key":{"cell":"b","vip":null},"requests":1,"surge":10000000000000000.30,"revision":1,"complete":false,"rank":1}`,
		"--output table": `WINDOW_START          WINDOW_END            cell  vip   requests  surge                 REVISION  COMPLETE
1970-01-01T00:00:00Z  1970-01-01T00:00:01Z  a     null  1         10000000000000000.10  1         no`,
		"--output table --rank": `WINDOW_START          WINDOW_END            RANK  cell  vip   requests  surge                 REVISION  COMPLETE
1970-01-01T00:00:00Z  1970-01-01T00:00:01Z  1     b     null  1         10000000000000000.30  1         no`,
	} {
		if got := top(strings.Fields(flags + " --limit 1")...); got != want+"\n" {
			t.Errorf("%s:\n%s", flags, got)
		}
	}
}

func TestALimitEndsTheRowsAndATableSaysSo(t *testing.T) {
	t.Setenv(cli.EndpointVariable, leaders().serve(t))
	for limit, want := range map[string]string{"4": "the first 4 rows; there are more\n", "5": "5 rows, watermark"} {
		if _, stderr, code := watershed(t, "query", "surge", "--limit", limit, "--output", "table"); code != 0 || !strings.HasPrefix(stderr, want) {
			t.Errorf("--limit %s: status %d: %s", limit, code, stderr)
		}
	}
	out, stderr, code := watershed(t, "query", "surge", "--limit", "2", "--output", "json")
	var envelope struct {
		Rows      []any
		Watermark string
	}
	if err := json.Unmarshal(out, &envelope); err != nil || code != 0 || len(envelope.Rows) != 2 || envelope.Watermark == "" {
		t.Errorf("status %d, %v: %s%s", code, err, out, stderr)
	}
}

func TestAQueryAsksToBeCompleteAndPrintsNoRowsOfANodeThatIgnoresThat(t *testing.T) {
	n := &fakeNode{}
	t.Setenv(cli.EndpointVariable, n.serve(t))
	out, stderr, code := watershed(t, "query", "surge", "--complete-to", "1970-01-01T00:01:00Z", "--regions", "a,b")
	n.mu.Lock()
	asked := n.scanned.GetSelection().GetComplete()
	n.mu.Unlock()
	if asked.GetToMs() != 60_000 || len(asked.GetRegions()) != 2 || code != 1 || len(out) > 0 || !strings.Contains(stderr, "does not support waiting") {
		t.Errorf("asked for %v; status %d, %s%s", asked, code, out, stderr)
	}
	for _, flags := range []string{"--regions a", "--complete-to now --consistency local", "--complete-to soon"} {
		if _, stderr, code := watershed(t, strings.Fields("query surge "+flags)...); code != 2 {
			t.Errorf("%s: status %d, %s", flags, code, stderr)
		}
	}
}

func TestAWatchPrintsTheColumnsThatItGetsAfterASwitch(t *testing.T) {
	n := &fakeNode{watching: func(out watershedv1.StateService_WatchServer) error {
		_ = out.Send(&watershedv1.WatchResponse{
			Columns: &watershedv1.Columns{Values: []string{"tips"}}, Rows: []*watershedv1.Row{{Values: []*watershedv1.Value{integer(7)}}},
		})
		return status.Error(codes.NotFound, "the job was deleted")
	}}
	if out, stderr, _ := watershed(t, "watch", "surge", "--snapshot=false", "--endpoint", n.serve(t)); !bytes.Contains(out, []byte(`"key":{},"tips":7`)) {
		t.Errorf("%s%s", out, stderr)
	}
}
