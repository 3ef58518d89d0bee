package house

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// limitConstants names the constants behind rows of docs/reference/limits.md. A folder stands before a name that several packages use.
var limitConstants = [][2]string{
	{"shards", "region/base/config/MaxShards"},
	{"regions, including the witness", "MaxMembers"},
	{"nodes listed in a node's configuration file", "region/base/config/MaxNodes"},
	{"nodes that a region has ever had, including removed ones", "region/raft/placement/MaxNodes"},
	{"a node's weight in the placement of replicas", "region/base/config/MaxWeight"},
	{"time ranges that a job's switches have assigned to its generations (the segments of its timeline)", "region/shard/catalog/MaxSegments"},
	{"key-value tables", "MaxTables"},
	{"partitions that one job reads, in all regions", "region/wan/peer/maxSources"},
	{"the total size of all seals in the catalog", "maxSealBytes"},
	{"retained checkpoints (backups)", "region/base/config/maxKept"},
	{"topics in a mirror's configuration file", "maxTopics"},
	{"the configuration file of a node or a mirror", "region/base/config/MaxFileBytes"},
	{"a file that contains a secret", "maxSecretBytes"},
	{"a file of certificates or tokens", "internal/secure/maxFile"},
	{"the key prefix in a bucket's URL", "maxPrefix"},

	{"the job file, including the schema files that it refers to", "processor/job/MaxFileBytes"},
	{"the content that the file's YAML aliases expand to", "MaxAliasedValues MaxAliasedBytes"},
	{"sources", "processor/job/MaxSources"},
	{"fields of a key", "MaxKeyParts"},
	{"aggregates", "crdt/MaxColumns"},
	{"values in `derive`", "MaxDerived"},
	{"columns of a `select`", "maxSelected"},
	{"entries of `stages`", "processor/plan/MaxStages"},
	{"sinks", "MaxSinks"},
	{"fields that one source reads, or that a pipe copies to its output", "MaxFields"},
	{"the name of a field", "MaxFieldName"},
	{"CSV columns of a source", "processor/job/MaxColumns"},
	{"`csv.nulls`", "maxNulls"},
	{"`csv.skip`", "maxSkip"},
	{"an expression, not counting its `in` lists", "processor/expr/MaxLongBytes processor/expr/maxParts processor/expr/maxTokens"},
	{"numbers and strings in all `in` lists", "MaxListItems"},
	{"arguments of a function in an expression", "MaxArguments"},
	{"a regular expression", "MaxPattern"},
	{"regular expressions in one job", "MaxPatterns"},
	{"input fields of a UDF, and its output fields", "MaxProcessFields"},
	{"the length of a hopping or cumulative window", "MaxSlices"},
	{"schema files", "MaxFiles"},
	{"nesting of a Protobuf file", "maxNesting"},

	{"a record", "processor/decode/MaxRecord"},
	{"the nesting depth of a record", "processor/decode/maxDepth"},
	{"the key that a job computes for a record, once encoded", "MaxUserKey"},
	{"the strings and lists that `unique`, `select` or a join stores for one record", "processor/expr/MaxValue"},
	{"the output of a pipe's `select` for one record", "maxFlatRecord"},
	{"elements of an array that is exploded (unnested)", "MaxItems"},
	{"the total size of the keys and strings of an exploded array's elements", "processor/expr/MaxValue"},
	{"a decimal whose type comes from a schema", "maxDecimal MaxDecimalDigits"},
	{"a decimal that is declared in `columns`", "MaxDecimalDigits MaxPrecision"},
	{"the total size of the keys and strings that a stage produces by exploding one upstream row", "maxRelayed"},
	{"a batch of records in Kafka", "MaxResponse log/maxBatchBytes"},
	{"a schema from a schema registry, including the schemas that it references", "internal/schema/MaxBytes MaxReferences"},
	{"all schemas that a node has cached from one schema registry", "processor/schemaregistry/maxKept"},
	{"the compression window of a zstd file, for `run` and `produce`", "log/maxFrame"},
	{"a block of an Avro container file", "maxBlock"},

	{"rows that a UDF returns for one record", "MaxRows MaxRowsBytes"},
	{"processes of one UDF server (processor)", "maxProcesses"},
	{"records that a job skips because they crash its UDF", "MaxVerdictsPerHour MaxVerdictsPerJob"},
	{"records that a pipe or a fold skips because they crash its UDF", "maxPassed"},
	{"a fold's state for one key", "MaxState"},
	{"a fold's timers for one key", "MaxTimers processor/fold/MaxName"},
	{"rows that one call of a fold emits", "MaxGiven"},
	{"the fields of one record that are passed to a fold", "maxEvent"},
	{"a fold's rows on one shard that are not yet written to its sinks", "region/flow/folding/maxWaiting"},
	{"a row in Kafka", "log/maxRecord"},
	{"rows that have changed since they were emitted, for one shard and sink", "MaxDirty"},
	{"rows that Valkey stores for one key with `keep: latest`, to fall back on if the newest is retracted", "keptWindows"},
	{"a shard's webhook requests in flight", "processor/emit/senders"},

	{"a table file", "keyspace/table/MaxFileBytes"},
	{"a table's name", "keyspace/table/MaxName"},
	{"a key in a table, once encoded", "keyspace/table/MaxKey"},
	{"a value, or a whole set", "MaxValueBytes"},
	{"`parts` of a set", "keyspace/table/MaxParts"},
	{"an element of a set", "MaxElement"},
	{"earlier additions of a set element that one write lists in `observed`", "MaxObserved"},
	{"a shard's writes to owned tables that other regions have not confirmed", "defaultTail"},
	{"writes to owned tables that are retained for an unreachable region", "maxLog"},

	{"a gRPC request", "maxClientMessage MaxMessage"},
	{"the body of a request over HTTP, which has [further limits](http.md#limits)", "region/api/httpapi/maxBody"},
	{"one row, or a response that is not paginated", "region/api/answer/MaxBytes"},
	{"the rows of one `Get`", "MaxGet"},
	{"`top` of a scan", "MaxTop"},
	{"entries in `seen`, the positions that a read must include", "region/api/read/MaxSeen"},
	{"topics in `ends_of`", "region/api/read/maxEndsOf"},
	{"rows that a watch tracks so that it can retract them later", "maxSent region/api/read/maxRemembered"},
	{"rows that are queued for a slow client of a watch, for each shard", "region/api/read/maxQueued"},
	{"conflicts (writes that were lost in a failover) in one response", "region/api/service/maxConflicts"},
	{"the reason for discarding a conflict", "failover/MaxReason"},
	{"calls in progress on one connection", "maxStreams"},

	{"the memory that one query uses to build a row, and to join, sort, group or deduplicate rows", "processor/sql/query/maxQueryBytes"},
	{"the memory that all queries on a node use for those operations", "processor/sql/query/maxProcessBytes"},
	{"pairs of rows that joins and subqueries compare, plus rows that series and recursion generate", "maxMadeRows madePerRead"},
	{"relations in one `FROM` clause, and `SELECT`s in one query", "processor/sql/bind/MaxRelations processor/sql/query/maxSelects"},
	{"grouping sets of `ROLLUP`, `CUBE` and `GROUPING SETS`", "maxGroupingSets"},
	{"the result of `string_agg` or `array_agg`", "processor/sql/query/maxValueBytes"},
	{"elements of an array that is passed as a query parameter", "region/api/pgwire/datum/maxItems"},
	{"records of a source that a query reads", "maxScanned"},
	{"the topic of a table that a query reads", "maxHeldRecords maxHeldBytes"},
	{"sources, plain views and functions that are created alone", "MaxDeclarations"},
	{"keys that a query looks up individually", "processor/sql/remote/maxKeys"},
	{"columns of a result, and aggregates in a query", "processor/sql/bind/MaxSelected crdt/MaxColumns"},

	{"regions of `dev`", "MaxRegions"},
	{"`--partitions` of `dev`", "MaxPartitions"},
	{"records that `job init` samples", "cmd/watershed/internal/draft/MaxRecords"},
	{"fields that `job init` examines", "cmd/watershed/internal/draft/maxFields cmd/watershed/internal/draft/maxDepth"},
	{"a drill's file", "failover/drill/MaxFileBytes"},
	{"a drill's steps, counting each repetition", "MaxSteps"},
	{"a drill's `rate`", "MaxRate"},
	{"traced records on one node whose rows are not yet written to a sink", "region/base/trace/maxWaiting"},
}

func TestTheLimitsPageHasTheValuesOfTheConstants(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	constants := integerConstants(t)
	for _, row := range limitConstants {
		what, names := row[0], row[1]
		_, rest, _ := strings.Cut(string(page), "\n| "+what+" | ")
		stated, _, _ := strings.Cut(rest, " |")
		for name := range strings.FieldsSeq(names) {
			folder, name := path.Split(name)
			found := false
			for file, value := range constants[name] {
				if !strings.HasPrefix(file, folder) {
					continue
				}
				found = true
				if !quantities(stated)[value] {
					t.Errorf("%s: the page says %q, and %s in %s is %d", what, stated, name, file, value)
				}
			}
			if !found {
				t.Errorf("%s: there is no constant %s%s; if it was renamed or moved, correct its row in limitConstants", what, folder, name)
			}
		}
	}
}

var quantity = regexp.MustCompile(`(\d+(?:,\d{3})*)(?: ([KMG])iB)?`)

// quantities returns the numbers in a text, with sizes in bytes.
func quantities(text string) map[int64]bool {
	all := map[int64]bool{}
	for _, m := range quantity.FindAllStringSubmatch(text, -1) {
		n, _ := strconv.ParseInt(strings.ReplaceAll(m[1], ",", ""), 10, 64)
		all[n<<map[string]int{"K": 10, "M": 20, "G": 30}[m[2]]] = true
	}
	return all
}

// integerConstants returns the product's constants that are written with numbers alone, by name and file.
func integerConstants(t *testing.T) map[string]map[string]int64 {
	t.Helper()
	all, files := map[string]map[string]int64{}, token.NewFileSet()
	err := fs.WalkDir(os.DirFS("../.."), ".", func(name string, _ fs.DirEntry, err error) error {
		if name == "bench" || name == "jepsen" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, filepath.Join("../..", name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
				if v, err := types.Eval(files, nil, token.NoPos, types.ExprString(spec.Values[0])); err == nil && v.Value != nil && v.Value.Kind() == constant.Int {
					id := spec.Names[0].Name
					if all[id] == nil {
						all[id] = map[string]int64{}
					}
					all[id][name], _ = constant.Int64Val(v.Value)
				}
			}
			_, function := n.(*ast.FuncDecl)
			return !function
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
