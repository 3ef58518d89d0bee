package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const creditLimits = `
CREATE TABLE accounts (id INT PRIMARY KEY, credit %s) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW credits AS SELECT id, credit FROM accounts;`

func TestAnInvalidChangeStopsItsPartitionUntilItIsSkippedOrTheJobIsChanged(t *testing.T) {
	t.Parallel()
	c := startCluster(t, layout{regions: []string{east, west}, nodes: 1, shards: 2})
	clients := newTraffic(t, c.deployment, nil).clients
	for _, broker := range clients {
		createTopic(t, broker, "accounts", 1)
	}
	update := func(id int, credit string) {
		record := fmt.Appendf(nil, `{"op":"u","after":{"id":%d,"credit":%s}}`, id, credit)
		noError(t, clients[east].ProduceSync(t.Context(), &kgo.Record{Topic: "accounts", Value: record}).FirstErr())
	}
	file := func(credit string) string {
		name := filepath.Join(t.TempDir(), "credits.sql")
		noError(t, os.WriteFile(name, fmt.Appendf(nil, creditLimits, credit), 0o600))
		return name
	}
	in := func(region string, args ...string) string {
		r := watershed(t, nil, append(args, c.endpoint(region)...)...)
		return string(r.stdout) + string(r.stderr)
	}
	has := func(credits ...string) {
		t.Helper()
		await(t, settleWithin, fmt.Sprint("the credits ", credits), func() (bool, string) {
			said := in(west, "sql", "SELECT credit FROM credits ORDER BY id", "--output", "csv")
			return said == "credit\n"+strings.Join(credits, "\n")+"\n", said
		})
	}
	stopsAt := func(offset int) (command []string) {
		t.Helper()
		named := regexp.MustCompile(fmt.Sprintf("credit.*`watershed (source skip [^`]* --offset %d)`", offset))
		await(t, settleWithin, "a stop that names its column and its command", func() (bool, string) {
			said := in(east, "job", "show", "credits")
			if found := named.FindStringSubmatch(said); found != nil {
				command = strings.Fields(found[1])
			}
			return command != nil, said
		})
		return command
	}

	c.apply(east, file("INT"))
	update(1, "10")
	update(1, `"none"`)
	update(2, "20")
	command := stopsAt(1)
	has("10")
	for offset, want := range map[string]string{"0": "a later record", "1000": "no record at offset 1000"} {
		if said := in(west, "source", "skip", east+"/accounts/0", "--job", "credits", "--offset", offset); !strings.Contains(said, want) {
			t.Errorf("a skip of offset %s says %q, want %q", offset, said, want)
		}
	}
	c.until(west, command...)
	has("10", "20")
	c.until(west, command...)

	update(2, "0.5")
	stopsAt(3)
	replace := []string{"job", "apply", file("DOUBLE"), "--replace"}
	const again = "source skip " + east + "/accounts/0 --job credits-v2 --offset 1"
	if said := in(east, replace...); !strings.Contains(said, again) {
		t.Fatalf("the replay does not stop at the record that was skipped: %s", said)
	}
	c.until(east, strings.Fields(again)...)
	c.until(east, replace...)
	has("10", "0.5")
}
