package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	// tutorialStep matches a block of commands, and the block of their output if one follows.
	tutorialStep = regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:\n```text\n(.*?)```)?")
	rowOrigin    = regexp.MustCompile(`"epoch":(\d+),"generation":"[^"]+"`)
)

func TestTheTutorialPrintsWhatItShows(t *testing.T) {
	t.Parallel()
	needPsql(t, "the tutorial")
	followPage(t, "tutorial.md")
}

func TestTheGuideToChangingAJobPrintsWhatItShows(t *testing.T) {
	t.Parallel()
	followPage(t, "guides/change-a-job.md")
}

func TestTheGuideToAFirstJobPrintsWhatItShows(t *testing.T) {
	t.Parallel()
	followPage(t, "guides/first-job.md")
}

func TestTheGuidesWithDataPrintWhatTheyShow(t *testing.T) {
	t.Parallel()
	for guide, file := range map[string]string{"attribution": "attribution", "leaderboard": "leaderboard", "enrichment": "priced-orders", "balances": "balances",
		"alerts": "alerts", "billing": "billing", "star": "revenue", "moving-average": "trend", "ttl": "shoppers", "from-flink": "sales", "deduplication": "first-orders"} {
		t.Run(guide, func(t *testing.T) {
			t.Parallel()
			page := "guides/" + guide + ".md"
			sql, err := os.ReadFile("../../examples/" + guide + "/" + file + ".sql")
			if err != nil || !strings.Contains(openPage(t, page, "").page, "```sql\n"+string(sql)+"```") {
				t.Errorf("the page does not show its file: %v", err)
			}
			followPage(t, page)
		})
	}
}

// followPage runs each block of a page in an empty folder. It repeats a block until that succeeds and prints what the page shows, as a
// reader does who asks too early. Only records are written no more than once.
func followPage(t *testing.T, page string) {
	r := openPage(t, page, "")
	exports, compared := "", 0
	for _, step := range tutorialStep.FindAllStringSubmatch(r.page, -1) {
		commands, shown := step[1], step[2]
		try := func() (bool, string) {
			ctx, cancel := context.WithTimeout(t.Context(), commandWithin)
			defer cancel()
			cmd := exec.CommandContext(ctx, "sh", "-euc", exports+commands)
			cmd.Dir, cmd.Env = r.dir, r.env
			out, err := cmd.CombinedOutput()
			return err == nil && (shown == "" || printsAsShown(string(out), shown)), fmt.Sprintf("error %v, output:\n%swant:\n%s", err, out, shown)
		}
		switch {
		case strings.HasPrefix(commands, "watershed dev --data "):
			flags := strings.Fields(strings.ReplaceAll(commands, "./", r.dir+"/"))
			startDev(t, flags[3], flags[4:]...)
		case strings.HasPrefix(commands, "export "):
			exports += commands
		case strings.Contains(commands, "watershed produce "):
			if ok, why := try(); !ok {
				t.Fatalf("%s%s", commands, why)
			}
		default:
			await(t, settleWithin, commands, try)
		}
		if shown != "" {
			compared++
		}
	}
	if blocks := strings.Count(r.page, "```text"); compared != blocks || compared == 0 {
		t.Errorf("compared %d of the page's %d outputs", compared, blocks)
	}
}

// printsAsShown compares an output with the page's. On a machine that stalls for a second, an owner may begin another epoch. So of an
// epoch only the owner counts.
func printsAsShown(out, shown string) bool {
	return slices.Equal(linesByOwner(out), linesByOwner(shown))
}

// linesByOwner splits an output into lines, in which a row's owner stands for its epoch and its generation. The spaces and
// empty lines that psql puts at the ends don't count.
func linesByOwner(out string) []string {
	out = rowOrigin.ReplaceAllStringFunc(out, func(origin string) string {
		epoch, _ := strconv.ParseUint(rowOrigin.FindStringSubmatch(origin)[1], 10, 64)
		return fmt.Sprint("owner ", uint16(epoch))
	})
	return slices.CompactFunc(strings.Split(strings.TrimRight(strings.ReplaceAll(out, " \n", "\n"), "\n"), "\n"), func(a, b string) bool { return a == b && strings.Contains(a, ",owner ") })
}
