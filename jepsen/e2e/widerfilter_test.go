package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestAWiderFilterNeedsTheRowsThatTheOldOneRejected(t *testing.T) {
	t.Parallel()
	const script = `CREATE TABLE a (n INT PRIMARY KEY) WITH (format = 'json', envelope = 'upsert');
CREATE MATERIALIZED VIEW results (PRIMARY KEY (n)) AS SELECT n, 1 AS v FROM a WHERE n > %d;
CREATE SINK FROM results WITH (kafka.topic = 'results', kafka.form = 'upsert');`
	c := startChangingScript(t, fmt.Sprintf(script, 1))
	c.produce(east, "a", 1, 0)
	c.produce(east, "a", 2, 0)
	c.has("[[2 1]]", east)
	_, err := kadm.NewClient(c.clients[east]).DeleteRecords(t.Context(), kadm.Offsets{"a": {0: {Topic: "a", At: 1}}})
	noError(t, err)

	wider := c.file(t, fmt.Sprintf(script, 0))
	await(t, settleWithin, "a rejection, since row 1 is gone from the topic", func() (bool, string) {
		r := watershed(t, nil, append([]string{"job", "apply", wider, "--dry-run"}, c.endpoint(east)...)...)
		return r.status != 0 && strings.Contains(string(r.stderr), "deleted the records of 1 of the table's rows"), string(r.stdout) + string(r.stderr)
	})
	c.produce(east, "a", 1, 0)
	c.until(east, "job", "apply", wider, "--replace")
	await(t, settleWithin, "row 1", func() (bool, string) {
		got := c.numbered(east, "results")
		return slices.Contains(got, [2]int{1, 1}), fmt.Sprint(got)
	})
}
