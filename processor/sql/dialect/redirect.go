package dialect

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// This file has the sinks that Watershed can't write. They are refused, or on request become flat topics.

// RedirectComment returns a line that sends the rows of each unsupported sink to a topic, whose name is a prefix and the sink's.
func RedirectComment(prefix string) string { return "-- watershed redirect-sinks: " + prefix + "\n" }

var redirectComment = regexp.MustCompile(`(?m)^\x{feff}?[ \t]*-- watershed redirect-sinks: *([\w.-]+)[ \t]*$`)

// IsRedirectPrefix reports whether a RedirectComment can have a prefix.
func IsRedirectPrefix(prefix string) bool {
	return prefix != "" && redirectOf(RedirectComment(prefix)) == prefix
}

// redirectOf returns the prefix of a text's last RedirectComment, or "".
func redirectOf(text string) (prefix string) {
	for _, found := range redirectComment.FindAllStringSubmatch(text, -1) {
		prefix = found[1]
	}
	return prefix
}

// sinkOptions returns those of a table that is inserted into.
func (s *script) sinkOptions(to *object) *options {
	return s.optionsOf(to.table, s.hints[to.inserts[0].Into.Pos]...)
}

// hasSink reports whether the result is inserted into a table that has consumers.
func (r *result) hasSink() bool { return r.of.table != nil && !r.sinkOptions(r.of).needsNoSink() }

// needsNoSink reports whether the engine itself would send the rows to no other system. A table of RisingWave is read by queries, as a job
// is. One of Flink that has no connector is written by its catalog.
func (o *options) needsNoSink() bool {
	connector := o.connector().Text
	if connector == "" {
		return (!o.isFlink() && o.table.Table) || (!o.Version.Has(translation.EffectiveOptions) && o.redirect == "")
	}
	return discards(connector)
}

// discards reports whether a connector stores no rows.
func discards(connector string) bool { return connector == "print" || connector == "blackhole" }

// isSupportedSink reports whether Watershed can write where the connector does.
func (o *options) isSupportedSink() bool {
	connector := o.connector().Text
	if connector == "jdbc" {
		return jdbcKind.FindString(o.take("url", "jdbc.url", "connector.url").Text) == "jdbc:postgresql"
	}
	return slices.Contains([]string{"kafka", "upsert-kafka", "postgres"}, connector)
}

// redirectTo sets the options of the topic that stands for a sink. It has upserts if the sink has a key.
func (o *options) redirectTo(to *object, connector *sql.Literal) {
	topic := o.redirect + to.name.Text
	o.set("kafka.topic", topic)
	key := o.take("primary_key")
	appends := slices.Contains([]string{"plain", "append-only"}, o.take("FORMAT", "type").Text)
	o.setForm(o.table.Key != nil || (key.Text != "" && !appends))
	o.setKey("kafka", key)
	o.note(connector, "replaced: the connector %s by flat rows in JSON, in the topic %s", cmp.Or(strict.Shorten(connector.Text), "of this table's catalog"), topic)
}
