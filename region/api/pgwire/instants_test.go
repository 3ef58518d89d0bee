package pgwire

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestOnlyTimestamptzSendsDatesAsMidnights(t *testing.T) {
	const (
		read = "SELECT window_start::date, window_start AT TIME ZONE 'Europe/Berlin', window_start::date::text FROM rides WHERE city = 'Oslo'"
		was  = "1184 [2026-03-05 00:00:00+00 2026-03-05 11:00:00+00 2026-03-05 00:00:00]"
		is   = "1082 [2026-03-05 2026-03-05 11:00:00 2026-03-05]"
	)
	p := serve(t)
	for _, c := range []struct{ options, want string }{
		{"", is}, {"-c only_timestamptz=ON", was}, {"-c only_timestamptz=on -c TimeZone=America/New_York", is},
	} {
		conn, err := p.pgx("options='" + c.options + "'")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Prepare(t.Context(), "read", read); err != nil {
			t.Fatal(err)
		}
		run := func() *pgconn.Result { return conn.PgConn().ExecPrepared(t.Context(), "read", nil, nil, nil).Read() }
		if r := run(); r.Err != nil || fmt.Sprintf("%d %s", r.FieldDescriptions[0].DataTypeOID, r.Rows[0]) != c.want {
			t.Errorf("%v: %s, %v", c, r.Rows, r.Err)
		}
		if _, err := conn.Exec(t.Context(), "SET TIME ZONE 'America/New_York'"); err != nil {
			t.Fatal(err)
		}
		if r := run(); (r.Err != nil) != (c.want == was) { // a midnight of UTC would be the day before
			t.Errorf("%v, in another zone: %s, %v", c, r.Rows, r.Err)
		}
		conn.Close(t.Context())
	}
}
