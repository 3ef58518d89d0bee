package pgwire

import (
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
)

func TestWhatPoolsAndDriversSendActsAsInPostgreSQL(t *testing.T) {
	conn, err := serve(t).pgx("target_session_attrs=primary")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	for _, c := range []struct{ statements, tag, timeout string }{
		{"SET statement_timeout = '1h'; DISCARD PLANS", "DISCARD PLANS", "1h"},
		{"BEGIN; SET LOCAL statement_timeout = '2h'", "SET", "2h"},
		{"COMMIT", "COMMIT", "1h"},
		{"BEGIN; SET statement_timeout = '3h'; ROLLBACK", "ROLLBACK", "1h"},
		{"BEGIN; SET statement_timeout = '4h'; SET LOCAL statement_timeout = '5h'; COMMIT", "COMMIT", "4h"},
		{"SET LOCAL statement_timeout = '6h'", "SET", "4h"},
		{"SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL;", "RESET", "0"},
	} {
		tag, err := conn.Exec(t.Context(), c.statements)
		var timeout string
		if err == nil {
			err = conn.QueryRow(t.Context(), "SHOW statement_timeout").Scan(&timeout)
		}
		if err != nil || tag.String() != c.tag || timeout != c.timeout {
			t.Errorf("%s: %s with %q, %v; want %s with %q", c.statements, tag, timeout, err, c.tag, c.timeout)
		}
	}
	for form, interval := range []string{"1 day 0:00:00", "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00"} {
		r := conn.PgConn().ExecParams(t.Context(), "SELECT TIMESTAMP '2026-03-05' - $1 = TIMESTAMP '2026-03-04'",
			[][]byte{[]byte(interval)}, []uint32{pgtype.IntervalOID}, []int16{int16(form)}, nil).Read()
		if r.Err != nil || string(r.Rows[0][0]) != "t" {
			t.Errorf("the interval %q: %s, %v", interval, r.Rows, r.Err)
		}
	}
}
