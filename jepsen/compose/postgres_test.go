package compose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// oracle is a PostgreSQL with the same rows. It has a connection for each time zone.
type oracle map[string]*pgx.Conn

func startOracle(t *testing.T) oracle {
	server := postgres.Serve(t)
	server.Query(t, tables)
	for _, r := range []relation{events(), clicks(), versions(), users()} {
		server.Query(t, fmt.Sprintf("INSERT INTO %[1]s SELECT * FROM json_populate_recordset(NULL::%[1]s, '[%s]'); ANALYZE %[1]s", r.name, strings.Join(r.records(), ",")))
	}
	o := oracle{}
	for _, zone := range zones {
		conn, err := pgx.Connect(t.Context(), server.DSN()+"?jit=off&default_query_exec_mode=exec&timezone="+zone)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close(t.Context()) })
		o[zone] = conn
	}
	return o
}

func (o oracle) result(t *testing.T, c combination, zone string) (r result) {
	rows, err := o[zone].Query(t.Context(), c.inPostgres())
	if err == nil {
		for _, field := range rows.FieldDescriptions() {
			r.columns = append(r.columns, column{field.Name, field.DataTypeOID})
		}
		r.rows, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (string, error) {
			values, err := row.Values()
			return line(lists.Map(values, valueOf)), err
		})
	}
	if err != nil {
		t.Fatalf("PostgreSQL rejects %s: %v", c.inPostgres(), err)
	}
	return r
}

func valueOf(v any) crdt.Value {
	switch v := v.(type) {
	case nil:
		return crdt.Null()
	case int64:
		return crdt.Int(v)
	case time.Time:
		return query.Time(v.UnixMilli())
	}
	return crdt.Text(fmt.Sprint(v))
}
