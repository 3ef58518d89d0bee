package dialect

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file has a sink find the table of PostgreSQL that its engine finds. Flink writes names into its statements as they stand, so
// the server lowers those without quotes. RisingWave quotes them all.

// setTable adds the options that name a sink's table. address is its JDBC URL, or nil for RisingWave's own connector.
func (o *options) setTable(table, address *sql.Literal, database string) {
	folds := false
	if o.isFlink() && table.Text != "" {
		table, folds = flinkTable(table, database)
	}
	o.setFrom("postgres.table", table)
	if folds && !o.has(ownPrefix+"postgres.table") {
		o.native = append(o.native, ownOption(table, "postgres.fold_case", "true"))
	}
	if !o.has(ownPrefix + "postgres.parse_texts") { // both engines have the server parse them
		o.native = append(o.native, ownOption(table, "postgres.parse_texts", "true"))
	}
	path := []string{"public"}
	if address != nil {
		path = searchPathOf(address, database)
	}
	if path != nil && !strings.Contains(table.Text, ".") {
		o.setFrom("postgres.search_path", text(cmp.Or(address, table), strings.Join(path, ", ")))
	}
}

// identifier is a name in PostgreSQL's SQL, without its quotes.
type identifier struct {
	written string
	quoted  bool
}

// name returns what the server looks up.
func (id identifier) name() string {
	if id.quoted {
		return id.written
	}
	return sinks.FoldIdentifier(id.written)
}

// firstIdentifier matches no name with a dot or a comma, since a job file can't spell one.
var firstIdentifier = regexp.MustCompile(`^\s*(?:"((?:[^".,]|"")+)"|([^\s".,]+))\s*`)

// identifiers returns the names between the separators of a text, or nil if it is no such list.
func identifiers(list, separator string) (all []identifier) {
	for more := true; more; {
		found := firstIdentifier.FindStringSubmatch(list)
		if found == nil || len(all) == maxListed {
			return nil
		}
		name := strings.ReplaceAll(found[1], `""`, `"`) + found[2]
		name = strings.ToValidUTF8(name[:min(len(name), sinks.MaxIdentifier)], "")
		all = append(all, identifier{written: name, quoted: found[1] != ""})
		list, more = strings.CutPrefix(list[len(found[0]):], separator)
	}
	if list != "" {
		return nil
	}
	return all
}

// flinkTable returns Flink's table-name as a sink has it, and whether the server would lower the table's own name. That is left
// to the sink, which keeps a table that it has created under the name as written.
func flinkTable(table *sql.Literal, database string) (_ *sql.Literal, folds bool) {
	parts := identifiers(table.Text, ".")
	if len(parts) == 3 && parts[0].name() == database {
		parts = parts[1:]
	}
	if len(parts) == 0 || len(parts) > 2 {
		refuse(table, "TABLE or SCHEMA.TABLE, without a dot or a comma in a name", "table-name %q is not supported", strict.Shorten(table.Text))
	}
	own := parts[len(parts)-1]
	name := own.written
	if len(parts) == 2 {
		name = parts[0].name() + "." + name
	}
	return text(table, name), own.name() != own.written
}

// searchPathOf returns the search path that a JDBC URL sets, or nil. It refuses the other parameters that choose where rows go. The rest
// say how to connect, or are unknown to the driver, which ignores them. Messages quote no value, since that may be a password.
func searchPathOf(address *sql.Literal, database string) []string {
	var current, inOptions string
	_, query, _ := strings.Cut(address.Text, "?")
	for parameter := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(parameter, "=")
		if decoded, err := url.QueryUnescape(value); err == nil {
			value = decoded
		}
		switch {
		case name == "currentSchema":
			current = value
		case name == "options":
			inOptions = searchPathIn(address, value)
		case name == "service", (name == "PGDBNAME" || strings.EqualFold(name, "dbname")) && value != database:
			refuse(address, "the database in the URL's path, and the schema in currentSchema", "the URL's parameter %s is not supported", name)
		}
	}
	written := cmp.Or(current, inOptions)
	if written == "" {
		return nil
	}
	path := identifiers(written, ",")
	if path == nil {
		refuse(address, "schemas between commas, without a dot or a comma in a name", "the URL's currentSchema or search_path is not supported")
	}
	names := slices.DeleteFunc(lists.Map(path, identifier.name), func(name string) bool { return strings.HasPrefix(name, "pg_") })
	if len(names) == 0 {
		refuse(address, "a schema whose name does not begin with pg_", "the URL's currentSchema or search_path has only PostgreSQL's own schemas")
	}
	return names
}

var (
	// serverOption matches a setting in the parameter options, where a backslash escapes the next character.
	serverOption = regexp.MustCompile(`(?:-c\s*|--)([\w.-]{1,63})=((?:\\.|[^\s\\])*)`)
	escapedRune  = regexp.MustCompile(`\\(.)`)
	// harmlessSetting matches those that change no row. The driver itself overrides the last three.
	harmlessSetting = regexp.MustCompile(`^(\w+_(timeout|mem)|(tcp|log|enable|jit)_\w+|jit|application_name|client_min_messages|plan_cache_mode|` +
		`synchronous_commit|default_transaction_isolation|timezone|datestyle|client_encoding)$`)
)

// searchPathIn returns the search path among the server's settings in a URL, or "". It refuses those that policies, triggers or defaults may read.
func searchPathIn(address *sql.Literal, settings string) (path string) {
	for _, found := range serverOption.FindAllStringSubmatch(settings, -1) {
		switch name := strings.ReplaceAll(strings.ToLower(found[1]), "-", "_"); {
		case name == "search_path":
			path = escapedRune.ReplaceAllString(found[2], "$1")
		case !harmlessSetting.MatchString(name):
			refuse(address, "it in the DSN of the nodes' target, and not in the URL", "the setting %s in the URL's parameter options is not supported", name)
		}
	}
	return path
}

// sinkTable is where a translated sink writes.
type sinkTable struct{ kind, target, searchPath, name string }

// checkServer refuses a sink whose table would become that of an earlier sink on another server: a target is named after the database alone.
func (o *options) checkServer(address *sql.Literal) {
	if o.has(ownPrefix+"postgres.target", ownPrefix+"postgres.table", ownPrefix+"postgres.search_path") {
		return
	}
	given := options{script: o.script, table: o.table, left: slices.Concat(o.left, o.native)} // a copy, since take removes
	server := given.take("host").Text + ":" + cmp.Or(given.take("port").Text, "5432")
	if address != nil {
		server, _, _ = strings.Cut(strings.TrimPrefix(address.Text, "jdbc:postgresql://"), "/")
	}
	server = strings.TrimSuffix(strings.ToLower(server), ":5432")
	o.claimTable(sinkTable{"postgres", given.take("postgres.target").Text, given.take("postgres.search_path").Text, given.take("postgres.table").Text}, server)
}

// claimTable notes the server that has a table, and refuses a second one.
func (o *options) claimTable(table sinkTable, server string) {
	if earlier, found := o.servers[table]; found && earlier != server {
		refuse(o.table.Name, "the option "+ownPrefix+table.kind+".target, with a target for this server",
			"sinks on two servers would both write table %q of the target %q", strict.Shorten(table.name), strict.Shorten(table.target))
	}
	o.servers[table] = server
}

// zoneOfSessions returns the zone in which Flink's driver takes a local time for an instant, or "" for UTC.
func (o *options) zoneOfSessions() string {
	if !o.isFlink() || o.Zone == "UTC" {
		return ""
	}
	return o.Zone
}

// setZone tells a database's sink that zone, if it has local times.
func (o *options) setZone(kind string) {
	isLocal := func(def sql.ColumnDef) bool {
		typ := o.Engine.TypeOf(def.Type)
		return typ.IsTimestamp() && !typ.IsInstant()
	}
	if zone := o.zoneOfSessions(); zone != "" && slices.ContainsFunc(o.table.Columns, isLocal) {
		o.set(kind+".time_zone", zone)
	}
}

// setBase64 tells a sink of PostgreSQL which of a result's columns are bytes. Those that the sink declares go by position.
func (o *options) setBase64(columns []*rewrite.Column) {
	var names []string
	for i, c := range columns {
		switch {
		case !c.Type.IsBase64():
		case len(o.table.Columns) == len(columns):
			names = append(names, o.table.Columns[i].Name.Written)
		default:
			names = append(names, c.Name)
		}
	}
	if names != nil {
		o.set("postgres.base64", strings.Join(names, ", "))
	}
}
