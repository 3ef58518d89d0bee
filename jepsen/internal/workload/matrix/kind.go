package matrix

import (
	"fmt"
	"strings"
)

// family says how the rows of a kind of job are judged.
type family int

const (
	final      family = iota // each row is final, so it is computed from the whole logs
	consistent               // each row counts the records of each lane that it was made of
	byPayer                  // each row counts the records of its payer
	captured                 // each row counts the transactions of the database
)

// kind is a query, and the same in Go. Its rows have the key k, the value v, and the version of the job. Final rows also have a time t.
type kind struct {
	name    string
	subject string // in the report
	family  family
	query   string
	option  string // of the view, for half of the seeds
	plain   bool   // it has no stages
	hooked  bool   // it has stages, and always a webhook

	// These describe final rows. compute returns them all, whatever the threshold.
	compute  func(events []transfer) []row
	withCuts string // a query with the same rows, for half of the seeds; see variantOf
	sessions bool
	early    bool // its sinks but the topics get rows before they are final, unless they decline

	// These describe a consistent view.
	then     string // joins that follow the one with the counts
	evaluate func(books) map[int64]int64
}

// file makes the versions of a job's file. They differ in one column, in the threshold of final rows, and perhaps in an option.
type file struct {
	kind
	lanes           int
	parallelism     int // 0: the default
	options         []string
	second          reader // the sink beside the flat topic
	partial         bool
	firstConsistent int64 // the first version of a consistent view that has the option
}

func (f file) job() string { return "matrix-" + f.name }

func (f file) flatTopic() string { return f.job() + "-flat" }

// flat returns the kind of the job's flat topic.
func (f file) flat() reader {
	if f.family == final {
		return inAppends
	}
	return inUpserts
}

func (f file) text(version int64) []byte {
	options, key := append([]string{}, f.options...), " (PRIMARY KEY (k))"
	if f.parallelism > 0 && version == 1 {
		options = append(options, fmt.Sprint("parallelism = ", f.parallelism))
	}
	if f.partial {
		options = append(options, "emit.unreachable.partial = '2s'")
	}
	sources, query := transfers, f.query
	switch f.family {
	case final:
		sources, key = timedTransfers, ""
	case consistent:
		options = append(options, fmt.Sprint("consistent = ", version >= f.firstConsistent))
		sources, query = transfers+latest, f.withCounts()
	case captured:
		sources = capturedTables
	}
	with := ""
	if len(options) > 0 {
		with = " WITH (" + strings.Join(options, ", ") + ")"
	}
	query = strings.NewReplacer("$VERSION", fmt.Sprint(version, " AS version"), "$PASSES", passes(version)).Replace(query)
	b := fmt.Appendf(nil, "%sCREATE MATERIALIZED VIEW matrix_%s%s%s AS\n%s;\n", sources, f.name, key, with, query)
	for _, sink := range f.sinks() {
		b = fmt.Appendf(b, "CREATE SINK FROM matrix_%s WITH (%s);\n", f.name, sink)
	}
	return b
}

// sinks returns the options of each. The names are those that package outlet gives.
func (f file) sinks() []string {
	sinks := []string{fmt.Sprintf("kafka.topic = '%s', kafka.form = 'upsert'", f.flatTopic())}
	if f.family == final {
		sinks[0] = fmt.Sprintf("kafka.topic = '%s', kafka.form = 'append'", f.flatTopic())
	}
	var sink, options string
	switch f.second {
	case none:
		return sinks
	case inVersions:
		return append(sinks, fmt.Sprintf("kafka.topic = '%s-rows', kafka.form = 'rows'", f.job()))
	case inFiles:
		sink, options = "files", fmt.Sprintf("files.target = 'lake', files.path = '%s-jsonl', files.format = 'jsonl', files.every = '1s'", f.job())
	default:
		sink, options = "webhook", "webhook.target = 'webhook'"
	}
	if f.early {
		options += ", " + sink + ".early = false"
	}
	return append(sinks, options)
}

// counts returns how many columns of a row count records.
func (f file) counts() int {
	switch f.family {
	case final:
		return 0
	case consistent:
		return f.lanes
	}
	return 1
}
