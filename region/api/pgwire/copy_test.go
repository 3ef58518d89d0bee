package pgwire

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/jepsen/postgres"
)

func TestCopySendsAMessageForEachRow(t *testing.T) {
	c := serve(t).logIn()
	const header = `PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00`
	for _, step := range [][2]string{
		{"COPY rides (city, fare) TO STDOUT", `copy:0 [0 0] "Zürich\t0.30\n" "Oslo\t\\N\n" CopyDone <COPY 2> ready:I`},
		{`COPY (SELECT '' AS a, NULL AS "b,c", 'x"' AS d) TO STDOUT CSV HEADER`, `copy:0 [0 0 0] "a,\"b,c\",d\n" "\"\",,\"x\"\"\"\n" CopyDone <COPY 1> ready:I`},
		{"COPY (SELECT busy FROM rides) TO STDOUT (FORMAT binary)",
			`copy:1 [1] "` + header + `\x00\x01\x00\x00\x00\x01\x01" "\x00\x01\xff\xff\xff\xff" "\xff\xff" CopyDone <COPY 2> ready:I`},
		{"COPY (SELECT 1 WHERE false) TO STDOUT BINARY", `copy:1 [1] "` + header + `\xff\xff" CopyDone <COPY 0> ready:I`},
		{"COPY rides FROM STDIN", "ERROR:25006 ready:I"},
		{"COPY rides TO '/tmp/rides'", "ERROR:0A000 ready:I"},
		{"COPY rides TO PROGRAM 'cat'", "ERROR:0A000 ready:I"},
		{"COPY rides TO STDOUT (ENCODING 'latin1')", "ERROR:0A000 ready:I"},
	} {
		c.ask(step[0], step[1])
	}
	c.round(`ParseComplete BindComplete NoData copy:0 [0] "2\n" "1\n" CopyDone <COPY 2> ready:I`,
		parse("", "COPY rides (n) TO STDOUT"), bind("", ""), &pgproto3.Describe{ObjectType: ofPortal}, execute("", 1))
}

func TestACopyThatFailsHasNoEnd(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.ask("COPY (SELECT 2 / (3 - n) FROM numbers) TO STDOUT", `copy:0 [0] "1\n" "2\n" ERROR:22012 ready:I`)
		c.ask("SET statement_timeout = 10; COPY stuck TO STDOUT BINARY", "<SET> copy:1 [1] ERROR:57014 ready:I")
		p.holds(1, 0)
	})
}

func TestACopyIsReadNoFasterThanItsClientTakesIt(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.send(&pgproto3.Query{String: "COPY numbers TO STDOUT"})
		if first, second := c.next(), c.next(); second != `"1\n"` {
			t.Errorf("a relation without an end begins with %s %s", first, second)
		}
		synctest.Wait()
		p.holds(1, 1)
		p.after(messageWithin)
		p.holds(0, 0)
	})
}

// copied are queries whose values are hard to write.
var copied = []string{
	`SELECT * FROM (VALUES (''), (NULL), ('\N'), ('\.'), ('nil'), (' a '), (E'\b\f\n\r\t\x0b\x01\x7f'), ('a\b'), ('"a"'), ('it''s'), ('a,b;c|d'), ('Zürich 🙂')) v(a)`,
	`SELECT '\.' AS a, '' AS "x,""y'", NULL::text AS "t\", 'n' AS nil`,
	`SELECT a::bigint AS a, b::float8 AS b, true AS c FROM (VALUES (0, 0.1), (-9223372036854775807, 1e300), (7, -1.5e-7), (NULL, 1e15)) v(a, b)`,
	`SELECT 0.30 AS a, -12345678.901 AS b, 0.00 AS c, 10000.0 AS d, 0.0001 AS e, 100000000::numeric AS f, -0.00001234 AS g, 1234.0000000050 AS h`,
	`SELECT '2026-03-05 09:00:00.25+01'::timestamptz AS a, '1999-12-31 23:59:59.999999'::timestamp AS b, '1969-07-20'::date AS c, interval '90 minutes' AS d`,
	`SELECT ARRAY['a b', '', NULL, 'x"\'] AS a, ARRAY[1::bigint, 2] AS b, to_json('a"b'::text) AS c, 7::oid AS d`,
	`SELECT 1::bigint AS a WHERE false`,
}

var copyOptionLists = []string{
	"", "(FORMAT text, HEADER)", "(DELIMITER '|', NULL 'nil')", `(DELIMITER E'\x01', NULL '')`, `WITH (FORMAT "binary", HEADER false)`, "BINARY",
	"(FORMAT csv)", "(FORMAT CSV, HEADER 1, DELIMITER ';', NULL 'nil')", `(FORMAT csv, QUOTE '''', ESCAPE '\', HEADER on)`, `(FORMAT csv, ESCAPE '\')`,
	"(FORMAT csv, FORCE_QUOTE *, HEADER)", "(FORCE_QUOTE (a), FORMAT csv, ENCODING 'utf-8')", "(FORMAT csv, DELIMITER '0')",
	"WITH CSV HEADER NULL AS 'nil' QUOTE '|' FORCE QUOTE a", "DELIMITER AS ','",
}

var wrongCopyOptions = []string{
	"(FORMAT json)", "(FORMAT 'CSV')", "(FORMAT)", "(FORMAT csv, FORMAT csv)", "(NOTHING)", "CSV BINARY", "NOTHING", "()",
	"(FORMAT binary, HEADER)", "(FORMAT binary, NULL 'a')", "(FORMAT binary, DELIMITER ',')", "(FORMAT binary, QUOTE 'a')", "(HEADER match)", "(HEADER maybe)",
	"(DELIMITER '')", "(DELIMITER ',,')", "(DELIMITER 'é')", `(DELIMITER E'\n')`, "(DELIMITER 'n')", `(DELIMITER '\')`, "(DELIMITER)", `(NULL E'\r')`,
	"(DELIMITER ',', NULL 'a,')", "(QUOTE 'a')", "(ESCAPE 'a')", "(FORCE_QUOTE *)", "(FORMAT csv, QUOTE ',')", `(FORMAT csv, NULL '"')`,
	"(FORMAT csv, ESCAPE 'ab')", "(FORMAT csv, FORCE_QUOTE (b))", "(FORMAT csv, FORCE_QUOTE)", "(FORMAT csv, FORCE_NULL (a))", "CSV FORCE QUOTE",
}

func TestCopySendsTheMessagesOfPostgreSQL(t *testing.T) {
	conn, err := pgconn.Connect(t.Context(), postgres.Serve(t).DSN())
	if err != nil {
		t.Fatal(err)
	}
	taken, err := conn.Hijack()
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Conn.Close()
	theirs, ours := &client{Frontend: taken.Frontend, t: t, conn: taken.Conn}, serve(t).logIn()
	statements := []string{
		"SET TIME ZONE 'Asia/Kolkata'",
		`COPY (SELECT oid, typinput::text, typoutput::text, typreceive::text, typsend::text, typmodin = 0 OR typlen <> 1 FROM pg_type
			WHERE (typreceive != 0 OR typsend != 0) AND oid IN (16, 18, 19, 20, 21, 23, 25, 26, 114, 700, 701, 1009, 1042, 1043, 1082, 1114, 1184, 1186, 1700, 2950, 3802)
			ORDER BY oid) TO STDOUT`,
		"COPY (SELECT 0::regproc, '-'::regproc::oid, 'pg_catalog.array_in'::regproc, typinput = 'array_in'::regproc FROM pg_type WHERE oid = 1009) TO STDOUT",
	}
	for _, query := range copied {
		for _, options := range copyOptionLists {
			statements = append(statements, "COPY ("+query+") TO STDOUT "+options)
		}
	}
	wrong := len(statements)
	for _, options := range wrongCopyOptions {
		statements = append(statements, "COPY (SELECT 1 AS a) TO STDOUT "+options)
	}
	for i, s := range statements {
		ours.send(&pgproto3.Query{String: s})
		theirs.send(&pgproto3.Query{String: s})
		got, want := ours.answers(), theirs.answers()
		if got != want || strings.HasPrefix(want, "ERROR") != (i >= wrong) {
			t.Errorf("%s\n got %s\nwant %s", s, got, want)
		}
	}
}
