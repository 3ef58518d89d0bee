package region

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/region/service"
)

func TestSQLWithoutTLSTakesAnyUserAndCountsAsCalls(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 2, func(o *Options) { o.Config.Listen.SQL = "127.0.0.1:0" }, "a")[0]
	c.feed(c.apply(0, toyJob).Job.Generation, 0).send(0, 500, "x", "y")
	n := c.nodes[0].node
	address := n.sql.Addr().String()
	conn, err := pgx.Connect(t.Context(), "postgres://anybody@"+address+"/anything")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	var rows int
	if err := conn.QueryRow(t.Context(), "SELECT count(*) FROM toy").Scan(&rows); rows != 2 || err != nil {
		t.Errorf("%d rows, %v", rows, err)
	}
	if text := c.page(0, "/metrics"); !strings.Contains(text, `method="/watershed.v1.JobService/List"`) ||
		!strings.Contains(text, `watershed_used{name="sql_connections"} 1`) {
		t.Error("the connection or its calls are not counted")
	}

	o := n.o
	o.Config.Data, o.Config.Listen.SQL, o.Listeners = t.TempDir(), address, listeners(t)
	if _, err := Open(o); !errors.Is(err, service.ErrPortInUse) || !strings.Contains(err.Error(), "sql port "+address) {
		t.Errorf("a port that is taken: %v", err)
	}
}
