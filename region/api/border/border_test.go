package border

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
)

func TestOnlyTheTextsOfRegionalJobsAreWithheld(t *testing.T) {
	const job = `name: "sales" SCOPE warnings: ["anke", "anke"] doubts: "anke" left_out {reason: "anke" offset: 77} stalls {due: "anke" cause: "anke"}
		repairs {detail: "anke" examples: "anke"} sources {waits: "anke" stopped: "anke" point {last: "anke" chain: "anke"}}`
	for text, answer := range map[string]proto.Message{
		`job {` + job + `} shards {points {last: "anke"}}`: &watershedv1.ShowJobResponse{},
		`jobs {` + job + `}`:           &watershedv1.ListJobsResponse{},
		`regions {jobs {` + job + `}}`: &watershedv1.SourcesResponse{},
		`nodes {status {damaged {what: "anke"} jobs {job {name: "sales" SCOPE holder {why: "anke"} changed_rows: 77}
			waits {error: "anke"} stopped {reason: "anke"} stalls {cause: "anke"}}}}`: &reportv1.RegionReport{},
	} {
		for _, scope := range []string{"", "regional {}"} {
			if err := prototext.Unmarshal([]byte(strings.ReplaceAll(text, "SCOPE", scope)), answer); err != nil {
				t.Fatal(err)
			}
			before := proto.Clone(answer)
			passed := Border{Region: "eu", Guarded: scope != ""}.Pass(answer)
			has := func(s string) bool { return strings.Contains(prototext.Format(passed), s) }
			switch {
			case !proto.Equal(answer, before):
				t.Errorf("the answer for the own region has changed: %v", answer)
			case scope == "" && !proto.Equal(passed, before):
				t.Errorf("of a global job this passes: %v", passed)
			case scope != "" && (has("anke") || !has("sales") || !has("77") || !has("details stay in eu")):
				t.Errorf("of a regional job this passes: %v", passed)
			}
		}
	}
}

func TestEveryCallBetweenRegionsHasItsGuardNamed(t *testing.T) {
	page, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	for method, row := range access.Methods {
		name := method[strings.LastIndexByte(method, '.')+1:]
		if listed := regexp.MustCompile(` ` + name + `[, ]`).Match(page); listed != (row.From != 0) {
			t.Errorf("%s: other regions may call it: %t; DESIGN.md says what keeps a regional job's records out of it: %t", name, row.From != 0, listed)
		}
	}
}
