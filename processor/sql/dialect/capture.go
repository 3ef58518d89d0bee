package dialect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

// This file has the tables that a script reads from PostgreSQL's log.

const postgresCDC = "postgres-cdc"

// followUpstream gives RisingWave's TABLE ... FROM source the options of that source. It returns the source's connector.
func (o *options) followUpstream() *sql.Literal {
	source := o.lookUp(o.table.UpstreamOf)
	if source == nil || source.table == nil {
		refuse(o.table.UpstreamOf, "its CREATE SOURCE earlier in this script; or "+sourceAdvice("cdc"), "there is no source %q", strict.Shorten(o.table.UpstreamOf.Written))
	}
	source.read = true
	o.left = slices.Concat(source.table.Options, o.left)
	return o.connector()
}

// ofCaptures has the options by which a connector leaves out the rows that a table has already.
var ofCaptures = effects{
	{pattern(`snapshot`), otherThan(`true`), "true"},
	{pattern(`scan\.startup\.mode|debezium\.snapshot\.mode`), otherThan(`initial`), "initial"},
}

// capture returns the reading of a table that the nodes capture. As for a sink, the target is named after the database.
func (o *options) capture(connector *sql.Literal) reading {
	if o.table.Key == nil {
		refuse(o.table.Name, "PRIMARY KEY, as the database has it", "%s is a table of a database, and so needs a primary key", strict.Shorten(o.table.Name.Written))
	}
	schema, table := o.take("schema-name", "schema.name"), o.take("table-name", "table.name")
	table = cmp.Or(o.table.Upstream, table)
	name := table.Text
	if !strings.Contains(name, ".") {
		name = cmp.Or(schema.Text, "public") + "." + name
	}
	if !plainTable.MatchString(name) || strings.Count(name, ".") != 1 {
		refuse(table, "the name of one table, and a UNION ALL of several", "%q names no single table", strict.Shorten(name))
	}
	database := o.take("database-name", "database.name")
	target := strict.Dashed(strings.ToLower(cmp.Or(database.Text, "postgres")))
	if !o.has(ownPrefix + "postgres.target") {
		server, of := strings.ToLower(o.take("hostname").Text)+":"+cmp.Or(o.take("port").Text, "5432"), sinkTable{kind: postgresCDC, target: target}
		if earlier, found := o.servers[of]; found && earlier != server {
			refuse(o.table.Name, "the option "+ownPrefix+"postgres.target, with a target for this server",
				"tables on two servers would both be read from the target %q", strict.Shorten(target))
		}
		o.servers[of] = server
		o.note(connector, "replaced: the database's address, login, slot and publication by the target %q of the nodes' files, and its capture", strict.Shorten(target))
	}
	o.setFrom("postgres.target", text(database, target))
	o.setFrom("postgres.table", text(table, name))
	o.refuseEffective(slices.Concat(ofDatabases, ofCaptures))
	return reading{topics: []sql.Name{{Pos: table.Pos}}, format: "json", changes: "debezium", options: o.finish(anyOption)}
}
