package dialect

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/strict"
)

var (
	// mysqlAddress finds the server and the database in a JDBC URL. Only the database is ever printed.
	mysqlAddress = regexp.MustCompile(`^jdbc:[\w:+]+//([^?]*)/([\w-]+)(?:\?|$)`)
	// mysqlEffective finds the parameters that choose where rows go, or that triggers and defaults may read.
	mysqlEffective = regexp.MustCompile(`(?i)[?&](dbname|database|sessionVariables|initSql)=`)
)

// isMySQL reports whether a JDBC sink writes to MySQL or MariaDB.
func (o *options) isMySQL() bool {
	kind := jdbcKind.FindString(o.take("url", "jdbc.url", "connector.url").Text)
	return kind == "jdbc:mysql" || kind == "jdbc:mariadb"
}

func (o *options) mysql() {
	url := o.take("url", "jdbc.url", "connector.url")
	if found := mysqlEffective.FindStringSubmatch(url.Text); found != nil {
		refuse(url, "the database in the URL's path, and no settings for the session", "the URL's parameter %s is not supported", found[1])
	}
	server, target := url.Text, "mysql"
	if found := mysqlAddress.FindStringSubmatch(url.Text); found != nil {
		server = strings.TrimSuffix(strings.ToLower(found[1]), ":3306") + "/" + found[2]
		target = strict.Dashed(strings.ToLower(found[2]))
	}
	o.setFrom("mysql.target", text(url, target))
	o.note(url, "replaced: the database's address and login by the target %q of the nodes' files. Its sessions have the time zone %s",
		strict.Shorten(target), cmp.Or(o.zoneOfSessions(), "UTC"))

	table := o.take("table-name", "table.name", "connector.table")
	if schema := o.take("schema.name"); schema.Text != "" {
		table = text(table, schema.Text+"."+table.Text)
	}
	o.setFrom("mysql.table", table)
	if !o.has(ownPrefix+"mysql.target", ownPrefix+"mysql.table") {
		o.claimTable(sinkTable{kind: "mysql", target: target, name: table.Text}, server)
	}

	key := o.take("primary_key")
	if !o.risingWaveUpserts() && o.table.Key == nil {
		remedy := "type = 'upsert' and a primary_key"
		if o.isFlink() {
			remedy = "PRIMARY KEY (...) NOT ENFORCED"
		}
		refuse(o.table.Name, remedy+"; or --redirect-sinks PREFIX, which sends the rows to a topic", "appending to a MySQL table is not supported")
	}
	o.setKey("mysql", key)
	o.setZone("mysql")
	refuseBytes(o.table.Columns, "MySQL")
}
