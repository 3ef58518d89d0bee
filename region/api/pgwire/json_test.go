package pgwire

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

func TestJSONReachesClientsAsJSONB(t *testing.T) {
	const (
		from    = ` FROM (SELECT '{"bb":1,"a":"x"}'::jsonb AS doc) d`
		printed = `{"a": "x", "bb": 1}`
	)
	conn, err := serve(t).pgx("")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, c := range []struct {
		query, param string
		oid          uint32 // of the parameter
		format       int16  // of it, and of the result
		want         string
	}{
		{"SELECT doc" + from, "", 0, 0, "3802 " + printed},
		{"SELECT doc" + from, "", 0, 1, "3802 \x01" + printed},
		{"SELECT ARRAY[doc -> 'a', doc -> 'bb']" + from, "", 0, 0, `3807 {"\"x\"",1}`},
		{"SELECT json_build_object('bb', 1, 'a', 2)", "", 0, 0, `114 {"bb":1,"a":2}`},
		{"SELECT doc" + from + " WHERE doc @> $1", `{"bb": 1.0}`, 0, 0, "3802 " + printed},
		{"SELECT doc" + from + " WHERE doc = $1", printed, pgtype.JSONBOID, 0, "3802 " + printed},
		{"SELECT doc" + from + " WHERE doc -> 'a' = $1", "\x01\"x\"", pgtype.JSONBOID, 1, "3802 \x01" + printed},
		{"SELECT city FROM rides WHERE last = $1", `"7"`, pgtype.JSONBOID, 0, "25 Oslo"},
	} {
		var (
			params [][]byte
			oids   []uint32
		)
		if c.param != "" {
			params, oids = [][]byte{[]byte(c.param)}, []uint32{c.oid}
		}
		r := conn.PgConn().ExecParams(t.Context(), c.query, params, oids, []int16{c.format}, []int16{c.format}).Read()
		if r.Err != nil || len(r.Rows) != 1 || fmt.Sprintf("%d %s", r.FieldDescriptions[0].DataTypeOID, r.Rows[0][0]) != c.want {
			t.Errorf("%s gives %q of %v, %v; want %q", c.query, r.Rows, r.FieldDescriptions, r.Err, c.want)
		}
	}
}
