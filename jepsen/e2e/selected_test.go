package e2e

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// withoutAddresses has views that are keyed by an address, and don't select it. The verb stands for a condition.
const withoutAddresses = `CREATE SOURCE sales (email TEXT, cents INT, attrs JSONB) WITH (format = 'json');
CREATE MATERIALIZED VIEW spent AS SELECT sum(cents) AS cents FROM sales WHERE %s GROUP BY email;
CREATE SINK FROM spent WITH (kafka.topic = 'spent', kafka.form = 'rows', kafka.from = 'every-region');
CREATE MATERIALIZED VIEW firsts AS SELECT cents, attrs FROM sales QUALIFY row_number() OVER (PARTITION BY email ORDER BY "$timestamp") = 1;
CREATE SINK FROM firsts WITH (kafka.topic = 'firsts', kafka.form = 'append', kafka.corrections = 'append');
CREATE SINK FROM firsts WITH (kafka.topic = 'first-rows', kafka.form = 'rows');`

var rowID = regexp.MustCompile(`"row":"([^"]+)"`)

func TestAnUnselectedKeyReachesNoSinkAndNoReader(t *testing.T) {
	t.Parallel()
	binary(t)
	d := devIn(t, t.TempDir(), "", "--regions", east+","+west, "--nodes", "1", "--shards", "2", "--partitions", "1",
		"--job", writeSQL(t, fmt.Sprintf(withoutAddresses, "cents > 0")))
	tr := newTraffic(t, d, nil)
	run := func(region string, args ...string) string {
		t.Helper()
		said := string(must(t, slices.Concat(args, d.endpoint(region))...))
		if strings.Contains(said, "example.org") {
			t.Errorf("%q shows an address: %s", args, said)
		}
		return said
	}
	// await returns a topic's first record whose value has a text.
	await := func(region, topic, text string) (found *kgo.Record) {
		t.Helper()
		tr.consume(region, settleWithin, topic+" to have "+text, func(r *kgo.Record) (bool, string) {
			name, _ := base64.RawURLEncoding.DecodeString(header(r, "row"))
			if whole := slices.Concat(r.Key, r.Value, name); bytes.Contains(whole, []byte("example.org")) {
				t.Errorf("%s has an address: %q", topic, whole)
			}
			if found == nil && bytes.Contains(r.Value, []byte(text)) {
				found = r
			}
			return found != nil, string(r.Value)
		}, topic)
		return found
	}
	for i, name := range []string{"ann", "bob", "cy", "dee"} {
		sale := &kgo.Record{Topic: "sales", Value: fmt.Appendf(nil, `{"email":"%s@example.org","cents":%d,"attrs":{"n":%[2]d}}`, name, i+1)}
		if err := tr.clients[east].ProduceSync(t.Context(), sale).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 4 {
		await(east, "spent", fmt.Sprintf(`"cents":%d`, i+1))
		await(east, "firsts", fmt.Sprintf(`"attrs":{"n":%d}`, i+1))
		await(east, "first-rows", fmt.Sprintf(`"attrs":{"n":%d}`, i+1))
	}
	key := string(await(east, "spent", `"cents":1`).Key)
	if other := string(await(west, "spent", `"cents":1`).Key); other != key {
		t.Fatalf("one row has the keys %s and %s", key, other)
	}
	id := rowID.FindStringSubmatch(key)[1]
	if said := run(west, "sql", "--output", "csv", "SELECT * FROM spent WHERE \"row\" = '"+id+"'"); said != "cents\n1\n" {
		t.Errorf("the row of an id is %q", said)
	}
	if r := watershed(t, nil, slices.Concat([]string{"query", "spent", "--key", "email=ann@example.org"}, d.endpoint(east))...); r.status == 0 {
		t.Errorf("a reader can confirm an address: %s", r.stdout)
	}
	for _, job := range []string{"spent", "firsts"} {
		run(east, "query", job)
		d.until(east, "job", "repair", job, "--dry-run")
	}

	replaced := run(east, "job", "apply", writeSQL(t, fmt.Sprintf(withoutAddresses, "cents > 1")), "--replace")
	if !strings.Contains(replaced, `"equal":3,"changed":0,"missing":1,"new":0`) {
		t.Errorf("the diff should miss one of four rows: %s", replaced)
	}
	if retracted := string(await(east, "spent", `"retracted":true`).Key); retracted != key {
		t.Errorf("the row %s is retracted as %s", key, retracted)
	}
	d.until(east, "job", "repair", "spent", "--dry-run")
}

func writeSQL(t testing.TB, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "job.sql")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
