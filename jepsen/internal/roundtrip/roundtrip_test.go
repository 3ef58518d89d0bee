package roundtrip

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
)

// source is a database with a table of all its types.
type source struct {
	database
	title, target, topic string
	table                *table

	// What the test finds, for the manual: the types of the copies' columns by their labels, and what job apply has said of them.
	inPostgres, inMySQL, inParquet map[string]string
	warnings                       string
}

func TestEveryTypeIsCopiedOrRejectedByName(t *testing.T) {
	d := deploy(t)
	d.postgres.Query(t, postgresOwnTypes)
	sources := []*source{
		{database: postgresDatabase{d.postgres}, title: "PostgreSQL", target: "postgres", topic: "cdc.public.source", table: newTable(postgresTypes, true)},
		{database: mysqlDatabase{d.mysql}, title: "MySQL", target: "mysql", topic: "cdc.db.source", table: newTable(mysqlTypes, false)},
	}
	for _, s := range sources {
		s.fill(t, d)
	}
	for _, s := range sources {
		t.Run(s.target, func(t *testing.T) {
			s.copyToTablesAndTopic(t, d)
			s.copyToParquet(t, d)
			s.checkReported(t, d)
			s.checkOtherTypes(t, d)
		})
	}
	if !t.Failed() {
		checkManual(t, sources)
	}
}

// copyToTablesAndTopic writes a table with the source's own types, one that nodes create in each database, and a topic.
func (s *source) copyToTablesAndTopic(t *testing.T, d *deployment) {
	name := "from_" + s.target
	s.run(t, s.table.create("twin"))
	d.createTopic(t, name)
	job := declare("TABLE", s.topic, s.table.columns) + "CREATE MATERIALIZED VIEW " + name + " AS SELECT * FROM origin;\n"
	for _, options := range []string{
		fmt.Sprintf("%s.target = '%[1]s', %[1]s.table = 'twin', %[1]s.form = 'upsert'", s.target),
		"postgres.target = 'postgres', postgres.table = '" + name + "', postgres.form = 'upsert'",
		"mysql.target = 'mysql', mysql.table = '" + name + "'",
		"kafka.topic = '" + name + "', kafka.form = 'upsert'",
	} {
		job += "CREATE SINK FROM " + name + " WITH (" + options + ");\n"
	}
	var err error
	s.warnings, err = d.apply(t, job)
	if err != nil {
		t.Fatalf("%v: %s", err, s.warnings)
	}

	s.skipReported(t, d, name)

	pg, my := postgresDatabase{d.postgres}, mysqlDatabase{d.mysql}
	s.compare(t, "its twin", s.table.columns, func() rows { return s.read(t, "twin") })
	s.compare(t, "PostgreSQL", s.table.columns, func() rows { return pg.read(t, name) })
	s.compare(t, "MySQL", lists.Filter(s.table.columns, func(c *column) bool { return !s.isRoundedInMySQL(c) }), func() rows { return my.read(t, name) })
	s.inPostgres, s.inMySQL = pg.typesOf(t, name), my.typesOf(t, name)

	read, inTopic := d.follow(t, name), rows{}
	s.compare(t, "the topic", s.table.columns, func() rows {
		for _, r := range read() {
			inTopic.addObject(t, r.Value, cell{})
		}
		return inTopic
	})
	d.checkNothingToRepair(t, name)
}

// skipReported lets a job go past the changes with values that Watershed can't hold, at the first of which it must stop.
func (s *source) skipReported(t *testing.T, d *deployment, job string) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	last := strconv.Itoa(len(s.table.samples) - 1)
	for {
		out, err := d.command(t, "", "source", "skip", "local/"+s.topic+"/0", "--job", job, "--offset", last, "--endpoint", d.Endpoint)
		if err == nil {
			return
		}
		if !clock.Sleep(ctx, time.Second) {
			t.Fatalf("job %s does not stop at a value that it can't hold: %s", job, out)
		}
	}
}

// checkNothingToRepair shows that each sink reads its values back as it writes them.
func (d *deployment) checkNothingToRepair(t *testing.T, job string) {
	if out, err := d.command(t, "", "job", "repair", job, "--dry-run", "--endpoint", d.Endpoint); err != nil {
		t.Errorf("a repair would change the copies: %v: %s", err, out)
	}
}

// isRoundedInMySQL reports whether a column has more digits than MySQL's decimals or the numbers in its JSON, and job apply has said so.
func (s *source) isRoundedInMySQL(c *column) bool {
	named := regexp.MustCompile("`" + c.label + "` [^ ]+ of table `db`.`from_postgres` may round")
	return slices.Contains([]string{"numeric(60,45)", "numeric(60,45)[]", "numeric(38,0)[]", "numeric[]"}, c.name) && named.MatchString(s.warnings)
}

// follow returns a function that waits a moment for a topic's next records.
func (d *deployment) follow(t *testing.T, topic string) func() []*kgo.Record {
	consumer := d.consumer(t, topic)
	return func() []*kgo.Record {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return consumer.PollFetches(ctx).Records()
	}
}

var quotedLabel = regexp.MustCompile(`column "(c_\w+)"`)

// copyToParquet writes each change as a row, without the columns that job apply rejects.
func (s *source) copyToParquet(t *testing.T, d *deployment) {
	name, columns := "files_from_"+s.target, s.table.columns
	for {
		out, err := d.apply(t, declare("SOURCE", s.topic, columns)+"CREATE MATERIALIZED VIEW "+name+" AS SELECT * FROM origin;\n"+
			"CREATE SINK FROM "+name+" WITH (files.target = 'lake', files.path = '"+name+"', files.form = 'append', files.every = '1s');")
		if err == nil {
			break
		}
		named := lists.Map(quotedLabel.FindAllStringSubmatch(out, -1), func(m []string) string { return m[1] })
		rest := lists.Filter(columns, func(c *column) bool { return !slices.Contains(named, c.label) })
		if len(rest) == len(columns) {
			t.Fatalf("%v: %s", err, out)
		}
		columns = rest
	}
	s.compare(t, "Parquet", columns, func() (all rows) {
		all, s.inParquet = d.readParquet(t, name)
		return all
	})
	d.checkNothingToRepair(t, name)
}

// compare waits for the rows of a copy, and compares some of its columns with the source's.
func (s *source) compare(t *testing.T, where string, columns []*column, read func() rows) {
	t.Helper()
	samples := lists.Filter(s.table.samples, func(x sample) bool { return slices.Contains(columns, x.column) })
	isRejected := func(x sample) bool { return x.isSpecial() && where == "MySQL" && s.target == "postgres" }
	original, copied := s.read(t, "source"), awaitRows(t, lists.Filter(samples, func(x sample) bool { return !isRejected(x) }), read)
	differs := map[string]bool{}
	for _, x := range samples {
		c := x.column
		want, got := c.canonical(original[x.id][c.label]), c.canonical(copied[x.id][c.label])
		switch {
		case isRejected(x):
			named := regexp.MustCompile("`from_postgres` can't hold NaN.*`" + c.label + "`")
			if copied[x.id] != nil || !named.MatchString(s.warnings) {
				t.Errorf("in MySQL, %s %s has the row %v, and job apply has said: %s", c.name, x.literal, copied[x.id], s.warnings)
			}
		case x.isChanged():
			differs[c.name+" "+x.literal] = differs[c.name+" "+x.literal] || got != want
		case x.isReported() && got != "NULL" && got != want:
			t.Errorf("in %s, %s %s has become %s", where, c.name, x.literal, got)
		case x.isReported():
		case where == "the topic" && want == "null" && got == "NULL" && copied[x.id] != nil: // JSON has one null
		case got != want || len(copied[x.id]) != 1:
			t.Errorf("in %s, %s %.100s is %s, want %s; the row is %v", where, c.name, x.literal, got, want, copied[x.id])
		}
	}
	for value, changed := range differs {
		if !changed {
			t.Errorf("in %s, %s arrives, and is listed as changed by Debezium", where, value)
		}
	}
}

// awaitRows returns a copy once it has the row of each value that must arrive, or else as it is after some time.
func awaitRows(t *testing.T, samples []sample, read func() rows) (copied rows) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for {
		copied = read()
		arrived := func(x sample) bool { return copied[x.id] != nil || x.isReported() || x.isChanged() }
		if lists.All(samples, arrived) || !clock.Sleep(ctx, time.Second) {
			return copied
		}
	}
}

// checkReported runs the change of each value that Watershed can't hold, which must get a message with the column's name or its place.
func (s *source) checkReported(t *testing.T, d *deployment) {
	all := s.recorded(t)
	for i, x := range s.table.samples {
		if !x.isReported() {
			continue
		}
		must(t, os.WriteFile(filepath.Join(d.Dir, "change.jsonl"), wrap(all.ValueSchema, all.Values[i]), 0o600))
		job := declare("TABLE", "origin", []*column{x.column}) + "CREATE MATERIALIZED VIEW counted AS SELECT count(" + x.column.label + ") AS n FROM origin;"
		out, _ := d.command(t, job, "run", "--job", "job.sql", "--input", "origin=change.jsonl") // it may fail for the record
		if !strings.Contains(out, x.column.label) && !strings.Contains(out, "job.sql:3:50: ") {
			t.Errorf("nothing names the column of %s %s:\n%s", x.column.name, x.literal, out)
		}
	}
}

// checkOtherTypes has job apply reject each type of the catalog that the table lacks.
func (s *source) checkOtherTypes(t *testing.T, d *deployment) {
	catalog, copied := s.catalog(t), slices.Collect(maps.Values(s.typesOf(t, "source")))
	if !slices.Contains(catalog, "point") {
		t.Errorf("the catalog has only %q", catalog)
	}
	for _, name := range catalog {
		if slices.Contains(copied, name) {
			continue
		}
		other := &column{columnType: columnType{name: name}, label: "c_other"}
		out, err := d.apply(t, declare("TABLE", s.topic, []*column{other})+"CREATE MATERIALIZED VIEW other AS SELECT * FROM origin;")
		if err == nil || !strings.Contains(out, `column "c_other"`) {
			t.Errorf("the type %s has no case, and is not rejected by the name of its column: %s", name, out)
		}
	}
}
