package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/proto/client"
)

// The marked values, by where they stand.
const (
	validMark    = "mark-valid"    // the card of a valid record
	invalidMark  = "mark-invalid"  // an amount that is no number
	failingMark  = "mark-failing"  // the card of a row for which an expression of the last stage fails
	resultMark   = "mark-result"   // a key of the job's result
	fileMark     = "mark-file"     // a literal in the job's file
	tableMark    = "mark-table"    // in the keys and values of a table
	rejectedMark = "mark-rejected" // in the error with which a sink's target rejects a row
)

var anyMark = regexp.MustCompile(`mark-[a-z]+`)

const payTotals = `name: pay-totals
stages:
  cards:
    sources:
      - topic: pay.cards
        format: json
        time: {field: ts, unit: ms}
        idle_after: 1s
        where: 'card != "` + fileMark + `"'
        key: [card, country]
        aggregates: {amount: "sum(decimal(amount, 2))", tries: sum(tries)}
    window: {tumbling: 1m}
sources: [{stage: cards, where: "div(6, 2 - tries) != 0", key: [country], aggregates: {total: sum(amount)}}]
emit: {from: owner, sinks: [{kafka: {topic: pay.totals}}MORE]}
`

const payPipe = `name: pay-amounts
from: {topic: pay.cards, format: json}
select: {amount: "decimal(amount, 2)"}
to: {topic: pay.amounts}
`

// otherTeams follow those of the manual.
const otherTeams = `  - {name: auditors, grants: [{role: reader, jobs: [pay-*], topics: [pay.cards]}]}
  - {name: maintainers, grants: [{role: editor, jobs: [pay-*], topics: [orders]}]}
  - {name: consumers, grants: [{role: editor, jobs: [ads], topics: [ads]}]}
`

// sharedDev is a deployment with the teams of docs/operations/teams.md, and a job and a pipe of the team pay over marked records.
type sharedDev struct {
	*dev
	access map[string]string // the folder of a token, by its team or its role
}

// startSharedDev takes further sinks of the job, each after a comma, and the flags for their targets.
func startSharedDev(t *testing.T, sinks string, flags ...string) sharedDev {
	t.Helper()
	binary(t)
	dir := t.TempDir()
	file := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	d := sharedDev{access: map[string]string{}}
	d.dev = startDev(t, filepath.Join(dir, "dev"), append(flags, "--tls", "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", file("job.yaml", strings.Replace(payTotals, "MORE", sinks, 1)), "--pipe", file("pipe.yaml", payPipe))...)

	tokens := filepath.Join(d.dir, "tokens.yaml")
	before, err := os.ReadFile(tokens)
	if err != nil {
		t.Fatal(err)
	}
	teams := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(sections(t, "operations/teams.md")["Describe the teams"])[1]
	if err := os.Rename(file("tokens.yaml", string(before)+teams+otherTeams), tokens); err != nil {
		t.Fatal(err)
	}
	for name, flag := range map[string]string{
		"pay": "--team", "dashboards": "--team", "on-call": "--team", "auditors": "--team", "maintainers": "--team", "consumers": "--team",
		"monitor": "--role", "reader": "--role",
	} {
		d.access[name] = filepath.Join(dir, name)
		must(t, "token", "new", "--name", name, flag, name, "--tokens", tokens, "--ca", filepath.Join(d.dir, "access", "ca.crt"), "--out", d.access[name])
	}

	var records strings.Builder
	began := time.Now().Add(-10 * time.Minute).Truncate(time.Minute)
	for _, r := range []struct {
		card, amount string
		after        time.Duration
	}{{validMark, "5", 0}, {failingMark, "1", 0}, {failingMark, "1", 0}, {validMark, `"` + invalidMark + `"`, 0}, {validMark, "7", 2 * time.Minute}} {
		records.WriteString(cardRecord(r.card, r.amount, began.Add(r.after)) + "\n")
	}
	must(t, "produce", east+"/pay.cards", file("cards.jsonl", records.String()), "--data", d.dir)
	for name := range d.access {
		for _, region := range d.regions() {
			await(t, settleWithin, region+" to know the token "+name, func() (bool, string) {
				r := d.as(name, region, "topology")
				return !strings.Contains(string(r.stderr), "not known here"), string(r.stderr)
			})
		}
	}
	d.awaitSaying("pay", east, []string{invalidMark, failingMark}, "job", "show", "pay-totals")
	d.awaitSaying("pay", east, []string{invalidMark}, "pipe", "show", "pay-amounts")
	return d
}

// cardRecord returns a record of pay.cards. A row of the first stage fails if it has two of the failing card.
func cardRecord(card, amount string, at time.Time) string {
	tries := 0
	if card == failingMark {
		tries = 1
	}
	return fmt.Sprintf(`{"card":%q,"country":%q,"amount":%s,"tries":%d,"ts":%d}`, card, resultMark, amount, tries, at.UnixMilli())
}

// as runs a command with a token, at a region. It answers the question of `owner force`.
func (d sharedDev) as(name, region string, args ...string) result {
	d.t.Helper()
	env := []string{client.AccessVariable + "=" + d.access[name], "WATERSHED_ENDPOINT=" + d.Regions[region].GRPC[0]}
	return watershedWith(d.t, env, strings.NewReader(region+"\n"), args...)
}

// awaitSaying runs a command until it succeeds, and says all of some texts.
func (d sharedDev) awaitSaying(name, region string, texts []string, args ...string) (said string) {
	d.t.Helper()
	await(d.t, settleWithin, fmt.Sprintf("%s to get %q from %q", name, texts, args), func() (bool, string) {
		r := d.as(name, region, args...)
		said = string(r.stdout) + string(r.stderr)
		return r.status == 0 && !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }), said
	})
	return said
}

// runbookCommand matches a command in running text, with or without the program's name, and one on a line of its own.
var runbookCommand = regexp.MustCompile("`(?:watershed\\s)?((?:job|pipe|owner|source|region|node|shard|conflicts|checkpoint)\\s[a-z][^`]*|(?:explain|topology|audit\\s)[^`]*)`|(?m)^ *watershed ([^`\n]+)$")

// completed has the arguments of commands that the runbook only names.
var completed = map[string]string{
	"explain":                     "JOB",
	"job show":                    "JOB",
	"job repair":                  "JOB",
	"job repair --without REGION": "JOB",
	"job switch":                  "JOB --to JOB-v1",
	"pipe show":                   "pay-amounts",
	"owner force":                 "--to OTHER --all",
	"region resync":               "REGION",
	"source seal":                 "REGION/TOPIC",
	"node add":                    "NODE",
	"node remove":                 "NODE",
}

// refusals has what the node says to the commands for which this deployment lacks the fault or the nodes, by their beginning. It says that
// only to a caller with the grant.
var refusals = map[string]string{
	"node add NEW":                      "expected HOST:PORT",
	"node add NODE --raft":              "expected HOST:PORT",
	"node remove":                       "too few nodes",
	"source seal":                       "only a stopped partition",
	"shard rebuild --node NODE --shard": "no other node leads",
	"checkpoint list":                   "has no checkpoints",
}

// onCall runs commands as the team on-call, and fails if one shows a marked value.
type onCall struct {
	sharedDev
	words map[string]string // what stands for the runbook's placeholders
}

func (o onCall) run(command string) (said string) {
	o.t.Helper()
	line := placeholder.ReplaceAllStringFunc(command+" "+completed[command], func(word string) string { return o.words[word] })
	refusal := ""
	for beginning, text := range refusals {
		if strings.HasPrefix(command, beginning) {
			refusal = text
		}
	}
	await(o.t, settleWithin, "on-call to run "+command, func() (bool, string) {
		r := o.as("on-call", west, strings.Fields(line)...)
		said = string(r.stdout) + string(r.stderr)
		if anyMark.MatchString(said) || strings.Contains(said, "no grant") {
			o.t.Fatalf("watershed %s: %s", line, said)
		}
		return r.status == 0 || refusal != "" && strings.Contains(said, refusal), said
	})
	return said
}

// TestOnCallFollowsTheRunbookAndSeesNoData runs every command of the runbook, in its order. A region is really lost, with writes that only it has.
func TestOnCallFollowsTheRunbookAndSeesNoData(t *testing.T) {
	t.Parallel()
	d := startSharedDev(t, "")
	o := onCall{d, map[string]string{
		"E": d.Regions[west].GRPC[0], "OTHER": west, "REGION": east, "JOB": "pay-totals", "NAME": "pay-totals", "TOPIC": "pay.cards", "PARTITION": "0",
		"NODE": nodeName(west, 0), "NEW": "new", "RAFT": "nowhere", "GRPC": "nowhere", "HTTP": "nowhere", "ZONE": "b", "N": "1", "TEXT": "known",
	}}
	d.awaitSaying("on-call", east, []string{"left out as invalid; the latest is " + east + "/pay.cards/0 offset 3", "the role reader on the job and on its topics"},
		"job", "show", "pay-totals")
	d.loseWrites()
	runbook, err := os.ReadFile("../../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	var ran []string
	var lost []string // the ids of lost writes
	for _, heading := range pageHeading.FindAllStringSubmatch(string(runbook), -1) {
		switch heading[1] {
		case "By alert": // the region is back
			d.order("heal", east, west)
			d.restartAll(east)
		case "Writes were lost":
			lost = o.awaitLostWrites()
		case "A partition falls behind": // it speaks of a replay
			o.run("job replay JOB --from earliest")
		}
		for _, m := range runbookCommand.FindAllStringSubmatch(sections(t, "runbook.md")[heading[1]], -1) {
			command := strings.Join(strings.Fields(m[1]+m[2]), " ")
			if strings.HasPrefix(command, "conflicts discard") {
				lost = lost[1:]
			}
			if len(lost) > 0 {
				o.words["ID"] = lost[0]
			}
			o.run(command)
			ran = append(ran, "watershed "+command)
		}
	}
	for _, command := range printed(string(runbook)) {
		if !slices.Contains(ran, command) {
			t.Errorf("runbookCommand misses %s", command)
		}
	}

	// The steps that the runbook gives in words, and what it expects commands to say.
	for _, x := range [][2]string{
		{"job delete JOB-v1", "deleted"},
		{"job list", "pay-totals"},
		{"pipe list", "pay-amounts"},
		{"job pause JOB", "paused"},
		{"job resume JOB", "running"},
		{"owner flip --to REGION --all", east},
	} {
		if said := o.run(x[0]); !strings.Contains(said, x[1]) {
			t.Errorf("%s does not say %q: %s", x[0], x[1], said)
		}
	}
	d.as("on-call", west, "job", "delete", "pay-totals").refused(t, 1, "no grant")
	d.as("on-call", west, "query", "pay-totals").refused(t, 1, "no grant")
}

// loseWrites kills the owner after it has acknowledged two writes that the other region lacks.
func (d sharedDev) loseWrites() {
	d.t.Helper()
	d.awaitSaying("pay", east, nil, "table", "apply", writeTable(d.t, "pay-seats", "type: owned\ndurability: region\n"))
	c, err := client.New(d.Regions[east].GRPC, client.WithAccess(d.access["pay"]), client.WithPatience(time.Second))
	if err != nil {
		d.t.Fatal(err)
	}
	defer c.Close()
	put := func() error {
		_, err := c.Table("pay-seats").Put(d.t.Context(), tableMark, []byte(tableMark))
		return err
	}
	await(d.t, settleWithin, "two writes that only "+east+" has", func() (bool, string) {
		if err := put(); err != nil { // it has no lease yet
			return false, err.Error()
		}
		d.order("cut", east, west)
		err := errors.Join(put(), put())
		if err != nil { // its lease has ended
			d.order("heal", east, west)
		}
		return err == nil, fmt.Sprint(err)
	})
	d.killAll(east)
}

func (o onCall) awaitLostWrites() (ids []string) {
	o.t.Helper()
	await(o.t, settleWithin, "two lost writes", func() (bool, string) {
		said := o.run("conflicts list")
		ids = nil
		for _, m := range regexp.MustCompile(`"id":"([^"]+)"`).FindAllStringSubmatch(said, -1) {
			ids = append(ids, m[1])
		}
		return len(ids) >= 2, said
	})
	return ids
}
