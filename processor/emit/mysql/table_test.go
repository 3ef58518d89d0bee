package mysql

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	server "github.com/watershed-db/watershed/jepsen/mysql"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func exactValues(d *database) {
	type values = []crdt.Value
	text, decimal, float, integer := crdt.Text, emittest.Decimal, crdt.Float, crdt.Int
	spec := d.global("n: last(x)")
	for _, c := range []struct {
		column       string
		fit, misfits values
		stored       string
	}{
		{"TINYINT", values{integer(-128), crdt.Bool(true), decimal("2.00"), crdt.Null(), decimal("-2.5")}, values{integer(128), float(127.5), text("1x"), text("")}, "-128 1 2 NULL -3"},
		{"INT(4) ZEROFILL NOT NULL", values{integer(7)}, values{integer(-1), crdt.Null()}, "0007"},
		{"BIGINT UNSIGNED", values{decimal("18446744073709551615")}, values{decimal("18446744073709551616")}, "18446744073709551615"},
		{"BIT(7)", values{integer(65)}, values{integer(128)}, "A"},
		{"YEAR", values{integer(1901), integer(0)}, values{integer(1900), integer(26)}, "1901 0000"},
		{"DECIMAL(4,2)", values{decimal("-99.990"), float(0.30000000000000004), decimal("-0.001"), float(1.005)}, values{integer(100), decimal("99.995")}, "-99.99 0.30 0.00 1.01"},
		{"FLOAT", values{float(0.1), integer(123456789)}, values{float(1e39)}, "0.1 123457000"},
		{"DOUBLE", values{float(1.0 / 3), float(1e300), float(0)}, values{text("NaN")}, "0.3333333333333333 1e300 0"},
		{"FLOAT(12,2)", values{decimal("12.34"), decimal("1234567890.12"), decimal("1.234")}, values{decimal("12345678901")}, "12.34 1234567936.00 1.23"},
		{"VARCHAR(2)", values{text("日🙂"), text(`'\`), integer(12), text("ab ")}, values{text("abc")}, `日🙂 '\ 12 ab`},
		{"CHAR(3)", values{text("a"), text("b   ")}, values{text("abcd")}, "a b"},
		{"VARBINARY(3)", values{text("é\x00")}, values{text("éé")}, "é\x00"},
		{"BINARY(2)", values{text("a")}, values{text("abc")}, "a\x00"},
		{"TINYBLOB", values{text(`'\`)}, values{text(strings.Repeat("é", 128))}, `'\`},
		{"TINYTEXT", values{text("é")}, values{text(strings.Repeat("é", 128))}, "é"},
		{"TEXT CHARACTER SET utf8mb3", values{text("日")}, values{text("🙂")}, "日"},
		{"TEXT CHARACTER SET latin1", values{text("é€")}, values{text("日")}, "é€"},
		{"ENUM('a','it''s')", values{text("a"), text("it's")}, values{text("A"), integer(1), text("")}, "a it's"},
		{"SET('a','b')", values{text("b,a"), text(""), text("b")}, values{text("a,c"), integer(1)}, "a,b  b"},
		{"DATE", values{text("2024-02-29T00:00:00.000Z"), text("2024-02-29T00:00:01.000Z")}, values{text("2023-02-29")}, "2024-02-29 2024-02-29"},
		{"DATETIME(1)", values{text("2024-01-01T10:00:00.520Z"), text("2024-01-01 10:00")}, values{text("10:00")}, "2024-01-01 10:00:00.5 2024-01-01 10:00:00.0"},
		{"TIMESTAMP NULL", values{text("2024-01-01T10:00:00+02:00")}, values{text("1969-01-01"), text("2040-01-01")}, "2024-01-01 08:00:00"},
		{"TIME", values{text("10:00:00.4"), text("24:00:00"), text("-838:59:59")}, values{text("839:00:00")}, "10:00:00 24:00:00 -838:59:59"},
		{"JSON", values{text("a"), crdt.ListOf(integer(1))}, nil, `"a" [1]`},
	} {
		d.Log(c.column)
		d.query("DROP TABLE IF EXISTS t, watershed_versions; CREATE TABLE t (k CHAR(1) PRIMARY KEY, n " + c.column + ")")
		var rows []rows.Row
		var keys []string
		for i, v := range slices.Concat(c.fit, c.misfits) {
			keys = append(keys, strconv.Itoa(i))
			rows = append(rows, globalRow(keys[i], 1, v))
		}
		d.must(d.send(spec, rows...))
		d.want("SELECT CONCAT(n) FROM t ORDER BY k", c.stored)
		d.wantLetters(keys[len(c.fit):]...)
		d.compare(spec, emittest.Verdicts{Equal: len(c.fit), Excused: len(c.misfits)}, rows...)
	}
}

// roundedLikeInserts compares what the outlet writes with what the server makes of the same text.
func roundedLikeInserts(d *database) {
	spec := d.global("n: last(x)")
	cases := map[string]string{"DATETIME": "2026-12-31 23:59:59.5", "DATE": "2026-12-31 23:59:59.5", "TIME(1)": "-10:00:00.25", "DECIMAL(4,2)": "-1.005", "INT": "2.5",
		"FLOAT": "0.123456789", "DOUBLE": "-1.7976931348623157e308", "VARCHAR(2)": "a   "}
	if d.server.Name == "MariaDB" {
		maps.Copy(cases, map[string]string{"UUID": "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "INET6": "2001:DB8:0::1", "INET4": "192.0.2.1"})
	}
	for column, text := range cases {
		d.query("DROP TABLE IF EXISTS t, watershed_versions; CREATE TABLE t (k CHAR(1) PRIMARY KEY, n " + column + "); INSERT INTO t VALUES ('z', '" + text + "')")
		row := globalRow("a", 1, crdt.Text(text))
		d.must(d.send(spec, row))
		d.want("SELECT COUNT(*), COUNT(DISTINCT n) FROM t -- "+column, "2|1")
		d.compare(spec, emittest.Verdicts{Equal: 1}, row)

		said := ""
		spec.Alters = func(warning string) { said += warning }
		d.must(d.opener().Try(d.Context(), spec))
		if rounds := !strings.HasPrefix(column, "VARCHAR") && column != "UUID" && !strings.HasPrefix(column, "INET"); strings.Contains(said, "`n`") != rounds {
			d.Errorf("%s gets the warning %q", column, said)
		}
	}
}

func keysOfBytes(d *database) {
	spec := d.global(counts)
	spec.Sinks[0].(sinks.MySQLSink).Flat.Key[0].Kind = sqltype.Bytes
	spec.Sinks[0].(sinks.MySQLSink).Flat.Columns[0].Kind = sqltype.Bytes
	rows := []rows.Row{count(`\xff`, 1), count(`\xfe`, 2), count(`\xff00`, 3)}
	d.must(d.send(spec, rows...))
	d.compare(spec, emittest.Verdicts{Equal: 3}, rows...)
	d.must(d.send(spec, retracted(count(`\xff`, 4))))
	d.want("SELECT HEX(k) FROM t ORDER BY n", "FE FF00")
}

func rejectedRows(d *database) {
	spec := d.global(counts)
	d.query("CREATE TABLE t (k VARCHAR(2) PRIMARY KEY, n TINYINT, CHECK (n <> 7))")
	d.must(d.send(spec, count("a", 1), count("b", 1), count("c", 1)))
	made := []rows.Row{count("a", 7), count("b", 300), count("c", 2), count("long", 1)}

	d.topic.down = errors.New("no broker")
	d.refused(d.send(spec, made...), "create topic watershed-rejected")
	d.wantRows("a|1 b|1 c|1")

	d.topic.down = nil
	d.must(d.send(spec, append(made, retracted(count("longer", 1)))...))
	d.wantRows("c|2")
	d.wantLetters("a", "b", "long")
	if n := emittest.Rejected(d.T, d.rejects, spec); n != 3 {
		d.Errorf("%d rows are counted as rejected, want 3", n)
	}
	d.compare(spec, emittest.Verdicts{Equal: 1, Missing: 1, Excused: 2}, made...)
	d.query("ALTER TABLE t MODIFY k VARCHAR(9), MODIFY n INT")
	d.compare(spec, emittest.Verdicts{Equal: 1, Missing: 3}, made...)

	d.query("DROP TABLE t; SET GLOBAL max_allowed_packet = 4194304")
	defer d.query("SET GLOBAL max_allowed_packet = DEFAULT")
	large := func(k string, size int) rows.Row { return globalRow(k, 9, crdt.Text(strings.Repeat("x", size))) }
	d.must(d.send(d.global("n: last(string(x))"), large("a", 3<<20), large("b", 3<<20), large("c", 4<<20)))
	d.want("SELECT k, LENGTH(n) >> 20 FROM t ORDER BY k", "a|3 b|3")
	d.wantLetters("c")
}

func collatedKeys(d *database) {
	spec := d.global(counts)
	neighbour := spec
	neighbour.Shard++
	d.query("CREATE TABLE t (k VARCHAR(9) COLLATE latin1_swedish_ci PRIMARY KEY, n INT); INSERT INTO t VALUES ('Z', 90)")
	rows := []rows.Row{count("e", 1), count("E", 2), count("z", 1), count("é", 3), count("e ", 4)}
	d.must(d.send(spec, rows[:3]...))
	d.must(d.send(neighbour, rows[3], rows[4], retracted(count("E", 5))))
	d.wantRows("e|1 z|1")
	d.wantLetters("E", "é", "e ")
	d.compare(spec, emittest.Verdicts{Equal: 2, Excused: 3}, rows...)

	// A correction spells the key differently, and its shards write in any order.
	next := emittest.Successor(spec, spec.Stage)
	d.must(d.send(next, count("E", 10)))
	d.must(d.send(next, retracted(count("e", 9))))
	d.wantRows("E|10 z|1")
	d.must(d.send(next, retracted(count("e ", 5)), count("é", 4), retracted(count("E", 11))))
	d.wantRows("é|4 z|1")

	d.query("DELETE FROM t WHERE k = 'z'")
	d.must(d.send(spec, count("Z", 1)))
	d.must(d.send(spec, retracted(count("z", 2))))
	d.wantRows("é|4 Z|1")

	d.query("DROP TABLE t, watershed_versions") // a table that nodes create keeps them apart
	d.must(d.send(spec, rows...))
	d.compare(spec, emittest.Verdicts{Equal: len(rows)}, rows...)
	d.wantLetters()
}

func convertedKeys(d *database) {
	spec := d.global(counts)
	d.query("CREATE TABLE t (k INT PRIMARY KEY, n INT)")
	d.must(d.send(spec, count("7", 1), count("007", 2), retracted(count("07", 3))))
	d.wantRows("7|1")
	d.wantLetters("007")
	d.compare(spec, emittest.Verdicts{Equal: 1, Excused: 1}, count("7", 1), count("007", 2))
}

func unfitTables(d *database) {
	spec := d.global(counts)
	for definition, want := range map[string]string{
		"(k CHAR(9) PRIMARY KEY, n INT) ENGINE = MyISAM":   "ENGINE = InnoDB",
		"(k CHAR(9) PRIMARY KEY, n INT UNIQUE)":            "could overwrite another key's row",
		"(k CHAR(9), n INT, PRIMARY KEY (k(3)))":           "could overwrite another key's row",
		"(k CHAR(9), n INT, PRIMARY KEY (k, n))":           "it lacks PRIMARY KEY (`k`)",
		"(k CHAR(9) PRIMARY KEY)":                          "it lacks the column `n` BIGINT",
		"(k CHAR(9) PRIMARY KEY, n DATE)":                  "its column `n` is date: make it BIGINT",
		"(k CHAR(9) PRIMARY KEY, n INT AS (LENGTH(k)))":    "is generated",
		"(k CHAR(9) PRIMARY KEY, n INT, own INT NOT NULL)": "`own` is NOT NULL without a default",
	} {
		d.query("CREATE TABLE t " + definition)
		d.refused(d.opener().Try(d.Context(), spec), want)
		d.refused(d.send(spec), want)
		d.query("DROP TABLE t")
	}
	d.query("CREATE VIEW t AS SELECT 'a' AS k, 1 AS n")
	d.refused(d.send(spec), "is a view")
	d.query("DROP VIEW t; CREATE TABLE t (k CHAR(9) PRIMARY KEY, n INT); CREATE TRIGGER moves BEFORE INSERT ON t FOR EACH ROW SET NEW.k = 'other'")
	d.refused(d.send(spec, count("a", 1)), "a trigger that changes keys")
	d.wantRows("")
}

func alteredTable(d *database) {
	o := d.open(d.global(`n: "sum(decimal(x, 2))"`))
	d.query("INSERT INTO t VALUES ('b', 0); ALTER TABLE t MODIFY n DECIMAL(9,1)")
	d.must(o.Write(d.Context(), []rows.Row{globalRow("a", 1, emittest.Decimal("123456789.00")), globalRow("b", 1, emittest.Decimal("1.24"))}))
	d.must(o.Commit(d.Context(), "1"))
	d.wantRows("b|1.2")
	d.wantLetters("a")
}

// usedUpSerial would see another key's row overwritten by an upsert.
func usedUpSerial(d *database) {
	spec := d.global(counts)
	d.query("CREATE TABLE t (id TINYINT AUTO_INCREMENT PRIMARY KEY, k CHAR(1) UNIQUE, n INT) AUTO_INCREMENT = 126")
	d.must(d.send(spec, count("a", 1)))
	d.must(d.send(spec, count("b", 1)))
	d.must(d.send(spec, count("a", 2)))
	d.refused(d.send(spec, count("c", 3)), "AUTO_INCREMENT")
	d.wantRows("a|2 b|1")
}

func quotedTexts(d *database) {
	d.query("SET GLOBAL max_allowed_packet = 4194304")
	defer d.query("SET GLOBAL max_allowed_packet = DEFAULT")
	var ascii string
	for b := range byte(0x80) {
		ascii += string(b)
	}
	spec := d.global("n: last(string(x))")
	for i, text := range []string{strings.Repeat("'\\\x00\x01é", 1<<19), strings.Repeat(ascii, 20), strings.Repeat(ascii[:'a'], 20)} {
		row := globalRow("a", uint64(i), crdt.Text(text))
		d.must(d.send(spec, row))
		d.wantLetters()
		d.compare(spec, emittest.Verdicts{Equal: 1}, row)
	}
}

func sweptRivals(d *database) {
	spec := emittest.Staged(d.T, "window: {global: true}", "sinks: ["+toTable+"]")
	row := func(k string, revision uint64) rows.Row { return globalRow(k, revision, crdt.Int(1), crdt.Null()) }
	d.query("CREATE TABLE t (k CHAR(1) COLLATE utf8mb4_general_ci PRIMARY KEY, n INT, note TEXT)")
	d.must(d.send(spec, row("a", 6), row("b", 6), row("A", 6), row("B", 7)))
	d.must(d.send(spec, emit.NewSweep(spec.Stage, crdt.MinTime, crdt.MaxTime, 7)))
	d.wantRows("B|1")
}

// foreignKeysWithoutCreate has a user with the privileges that earlier releases have needed.
func foreignKeysWithoutCreate(d *database) {
	spec := d.global(counts)
	d.query(`CREATE TABLE parent (n INT PRIMARY KEY); INSERT INTO parent VALUES (1);
		CREATE TABLE t (k CHAR(1) PRIMARY KEY, n INT, CONSTRAINT along FOREIGN KEY (n) REFERENCES parent (n) ON DELETE CASCADE)`)
	d.must(d.send(spec))
	if !strings.Contains(d.log.String(), "its foreign key `along` deletes") {
		d.Errorf("the log is %q", d.log.String())
	}
	d.query("DROP TABLE watershed_deferred; CREATE USER modest IDENTIFIED BY '" + server.Password + "'")
	for _, table := range []string{"t", "watershed_cursors", "watershed_versions"} {
		d.query("GRANT SELECT, INSERT, UPDATE, DELETE ON " + table + " TO modest")
	}
	d.connectAs(d.server.DSN("modest"))
	for _, grant := range []string{"DO 0", "GRANT CREATE ON db.* TO modest"} {
		d.query(grant)
		d.must(d.send(spec, count("a", 1)))
		d.refused(d.send(spec, count("b", 2)), "watershed_deferred")
		d.compare(spec, emittest.Verdicts{Equal: 1}, count("a", 1))
	}
}

func changesByHand(d *database) {
	spec := d.global(counts)
	d.query(`CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, K CHAR(1) UNIQUE, N INT, note CHAR(4) NOT NULL DEFAULT '');
		INSERT INTO t VALUES (1, 'a', 90, 'mine'), (2, 'z', 90, '')`)
	rows := []rows.Row{count("a", 5), count("b", 5), count("c", 5)}
	d.must(d.send(spec, append(rows, retracted(count("z", 1)))...))
	d.query("DELETE FROM t WHERE k = 'b'; UPDATE t SET n = 9 WHERE k = 'c'")
	d.compare(spec, emittest.Verdicts{Equal: 1, Different: 2}, rows...)
	d.must(d.send(spec, rows...))
	d.wantRows("a|5 b|5 c|5 z|90")
	d.want("SELECT id, note FROM t WHERE k = 'a'", "1|mine")
}

func mergedSessions(d *database) {
	spec := d.windowed("session: 1m", counts)
	session := func(k string, n, start, end int64) rows.Row {
		row := count(k, n)
		row.Start, row.End = start, end
		return row
	}
	d.must(d.send(spec, session("a", 1, 0, 10), session("a", 1, 20, 30), session("b", 1, 0, 10), session("c", 1, 0, 10)))
	d.must(d.send(spec, session("a", 3, 0, 30), retracted(session("c", 2, 0, 20))))
	d.wantRows("a|3 b|1")
}

func longSweep(d *database) {
	spec := emittest.Staged(d.T, "window: {global: true}", "sinks: ["+toTable+"]")
	rows := []rows.Row{globalRow("new", 7, crdt.Int(1), crdt.Null())}
	for i := range 2 * statementRows {
		rows = append(rows, globalRow(strconv.Itoa(i), 6, crdt.Int(1), crdt.Null()))
	}
	d.must(d.send(spec, rows...))
	d.must(d.send(spec, emit.NewSweep(spec.Stage, crdt.MinTime, crdt.MaxTime, 7)))
	d.wantRows("new|1")
	d.want("SELECT COUNT(*) FROM watershed_versions", "1")
}

func changedJob(d *database) {
	first := d.global(counts)
	d.must(d.send(first, count("a", 1)))
	d.refused(d.opener().Fit(d.Context(), emittest.Successor(first, d.global("n: avg(x)").Stage)), "make it DOUBLE")
	second := emittest.Successor(first, d.global(counts+", more: count()").Stage)
	d.must(d.opener().Fit(d.Context(), second))
	d.must(d.send(second, globalRow("a", 2, crdt.Int(2), crdt.Int(9)), globalRow("b", 2, crdt.Int(2), crdt.Int(9))))
	first.Siblings = emittest.Successor(second, first.Stage).Siblings
	d.must(d.send(first, count("a", 3)))
	d.want("SELECT * FROM t ORDER BY k", "a|3|NULL b|2|9")
	d.compare(first, emittest.Verdicts{Equal: 1, Different: 1}, count("a", 3), count("b", 2))
}

func noScans(d *database) {
	const filled = 4000
	reads := func() (sum int) {
		counters, err := d.server.Rows(d.Context(), "SHOW GLOBAL STATUS LIKE 'Handler_read%'")
		d.must(err)
		for _, counter := range counters {
			n, _ := strconv.Atoi(counter[1])
			sum += n
		}
		return sum
	}
	var rows []rows.Row
	for i := range filled {
		rows = append(rows, emittest.Typed(0, 1, crdt.Text(fmt.Sprint("é'", i)), crdt.Int(1)))
	}
	d.query("CREATE TABLE t (window_start DATETIME, window_end DATETIME, k VARCHAR(9) CHARACTER SET latin1, n INT, PRIMARY KEY (window_start, window_end, k))")
	d.must(d.send(d.windowed("tumbling: 1m", counts), rows...))
	for i, window := range []string{"tumbling: 1m", "session: 1m"} {
		rows[i].Hidden = true
		before := reads()
		d.must(d.send(d.windowed(window, counts), rows[:60]...))
		if read := reads() - before; read >= filled {
			d.Errorf("with %s the server has read %d rows to write 60", window, read)
		}
	}
}

// floatsInJSON would find differences that no repair mends if the server parsed a float differently.
func floatsInJSON(d *database) {
	spec := d.global("n: last(x)")
	var rows []rows.Row
	for i := range 200 {
		rows = append(rows, globalRow(strconv.Itoa(i), 1, crdt.ListOf(crdt.Float(float64(i)/7))))
	}
	d.must(d.send(spec, rows...))
	d.compare(spec, emittest.Verdicts{Equal: len(rows)}, rows...)
}
