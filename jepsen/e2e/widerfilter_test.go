package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestAReplayOfAFilteredTableSaysWhichRowsWereNotChecked(t *testing.T) {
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

	said := must(t, append([]string{"job", "apply", c.file(t, fmt.Sprintf(script, 0)), "--dry-run"}, c.endpoint(east)...)...)
	if !strings.Contains(string(said), "may have lost others") {
		t.Errorf("row 1 is gone from the topic, and the dry run says %s", said)
	}
}
