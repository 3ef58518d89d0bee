package job

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// RequireNames checks that the job's sinks can take its names, and tell them apart. filename is for the messages. The error is a
// strict.ErrorList. Parse does not check this, since jobs with such names may be running.
func (j *Job) RequireNames(filename string) error {
	errs := slices.Clone(j.unfit)
	for i := range errs {
		errs[i].File = filename
	}
	if errs == nil {
		return nil
	}
	return errs.Sorted()
}

// unfit notes a name for RequireNames.
func (p *parser) unfit(n *yaml.Node, expected, format string, args ...any) {
	p.job.unfit = append(p.job.unfit, strict.Error{Line: n.Line, Column: n.Column, What: fmt.Sprintf(format, args...), Expected: expected})
}

// alike yields each name with an earlier, different one that has the same form.
func alike(names []string, form func(string) string) iter.Seq2[string, string] {
	return func(yield func(name, earlier string) bool) {
		first := map[string]string{}
		for _, name := range names {
			earlier, taken := first[form(name)]
			if !taken {
				first[form(name)] = name
			} else if earlier != name && !yield(name, earlier) {
				return
			}
		}
	}
}

// ClaimsPrefix begins the names of the tables in which a PostgreSQL sink notes whose key a row has.
const ClaimsPrefix = "watershed_keys_"

// systemColumns are those that every table of PostgreSQL has.
var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

func (p *parser) checkTableNames(n *yaml.Node, what string, s PostgresSink, columns []RowColumn) {
	for _, c := range columns {
		if slices.Contains(systemColumns, c.Name) {
			p.unfit(n, "other names than "+strings.Join(systemColumns, ", "), "%s can't have a column %q: PostgreSQL gives every table one", what, c.Name)
		}
	}
	if s.Table == "watershed_cursors" || s.Table == "watershed_rejected" || strings.HasPrefix(s.Table, ClaimsPrefix) && len(s.Table) == len(ClaimsPrefix)+16 {
		p.unfit(n, "another table", "%s.table is %s, which is one of Watershed's own", what, s.Table)
	}
	if strings.HasPrefix(s.Schema, "pg_") {
		p.unfit(n, "a schema whose name does not begin with pg_", "%s.table is in %s, and PostgreSQL keeps such schemas for itself", what, s.Schema)
	}
}

// schemaMembers returns the names in each record of a row's schema: the row's and the key's.
func (j *Job) schemaMembers() [][]string {
	return [][]string{j.KeyNames, slices.Concat(rowMembers, j.valueNames())}
}

// protobufJSONName returns the name that Protobuf derives for a member in JSON. Its compilers refuse a message with one of them twice.
func protobufJSONName(name string) string {
	words := strings.Split(SchemaName(name), "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}

// internalTopics are written by Kafka's brokers alone.
var internalTopics = []string{"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata"}

// writtenTopic is topic for one that the job writes to.
func (p *parser) writtenTopic(n *yaml.Node, m map[string]strict.Pair, what string) string {
	topic := p.topic(n, m, what)
	if topic == "" {
		return ""
	}
	at := m["topic"].Value
	if slices.Contains(internalTopics, topic) {
		p.unfit(at, "another topic", "%s.topic is %s, which only Kafka itself may write to", what, topic)
	}
	others := slices.Clone(p.written)
	for _, in := range p.job.Inputs {
		others = append(others, in.Topic)
	}
	plain := func(name string) string { return strings.ReplaceAll(name, ".", "_") }
	if i := slices.IndexFunc(others, func(other string) bool { return other != topic && plain(other) == plain(topic) }); i >= 0 {
		p.unfit(at, "names that differ in more than . and _", "%s.topic is %s, and a Kafka cluster can't have it beside %s", what, topic, others[i])
	}
	p.written = append(p.written, topic)
	return topic
}

// nameWarnings lists the names that a target takes, and that some of its readers can't tell apart.
func (j *Job) nameWarnings() (list []string) {
	warn := func(names []string, form func(string) string, text string) {
		for name, earlier := range alike(names, form) {
			if w := fmt.Sprintf(text+": rename %[1]q", name, earlier); !slices.Contains(list, w) {
				list = append(list, w)
			}
		}
	}
	const byCase = " %q and %q differ only in letter case, so readers such as DuckDB take one for the other"
	for _, s := range j.Emit.Sinks {
		files, isFiles := s.(FilesSink)
		topic, _ := s.(KafkaSink)
		switch {
		case files.Parquet:
			warn(slices.Concat(ownColumns, folderColumns, j.KeyNames, j.valueNames()), strings.ToLower, "the Parquet columns"+byCase)
		case isFiles:
			warn(j.KeyNames, strings.ToLower, "the key's members"+byCase)
			warn(j.lineMembers(), strings.ToLower, "the members of JSON Lines"+byCase)
		case topic.Format == Protobuf:
			for _, names := range j.schemaMembers() {
				warn(names, func(name string) string { return strings.ToLower(protobufJSONName(name)) },
					"the Protobuf fields %q and %q differ only in letter case and _, so older compilers refuse the schema")
			}
		}
	}
	return list
}

// lineMembers returns the columns that a reader makes of a file of JSON Lines.
func (j *Job) lineMembers() []string {
	names := slices.Concat([]string{"key"}, ownColumns, folderColumns)
	if j.Fold != nil {
		names = slices.Concat(foldRowMembers, folderColumns)
	}
	for _, c := range j.ValueColumns() {
		names = append(names, c.Name)
	}
	return names
}
