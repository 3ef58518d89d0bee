package e2e

import (
	"fmt"
	"testing"
	"time"
)

// The watermark does not follow such records, so only their points say how far the rows reach.
func TestRowsFromTheFutureReachTheirSinkAtOnce(t *testing.T) {
	t.Parallel()
	const source = "CREATE SOURCE %s (n INT, ts TIMESTAMP, WATERMARK FOR ts AS ts) WITH (format = 'json');"
	c := startChangingScript(t, fmt.Sprintf(source, "a")+fmt.Sprintf(source, "b")+
		"CREATE MATERIALIZED VIEW results AS SELECT a.n, b.n AS v FROM a JOIN b ON a.n = b.n AND b.ts BETWEEN a.ts - INTERVAL '1' MINUTE AND a.ts + INTERVAL '1' MINUTE;"+
		"CREATE SINK FROM results WITH (kafka.topic = 'results');")
	for n, ahead := range []time.Duration{100 * 365 * 24 * time.Hour, 50 * time.Minute, 0} {
		c.produce(east, "a", n, -ahead)
		c.produce(west, "b", n, -ahead)
	}
	c.has("[[0 0] [1 1] [2 2]]", east, west)
}
