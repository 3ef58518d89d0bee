package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/watershed-db/watershed/"

// may says what each room may import of the others. A room holds what lies in it, but for what has a line of its own, and
// may always import itself; "x/..." stands for x and all in it. A line that allows more than is used is too wide.
var may = map[string][]string{
	"proto":        {},
	"proto/client": {"crdt", "crdt/table", "proto", "internal/secure", "proto/subscriber"},

	"proto/subscriber": {"proto"},

	"crdt":              {"crdt/wire"},
	"crdt/wire":         {},
	"crdt/table":        {"crdt", "crdt/wire"},
	"keyspace":          {"crdt"},
	"internal/clock":    {},
	"internal/cputime":  {},
	"internal/crashfs":  {},
	"internal/durable":  {},
	"processor/flush":   {"crdt"},
	"internal/format":   {},
	"internal/lists":    {},
	"internal/phrases":  {},
	"internal/locked":   {},
	"internal/budget":   {},
	"internal/cache":    {},
	"internal/income":   {},
	"internal/beat":     {},
	"internal/borrowed": {},
	"internal/prefetch": {},
	"internal/pace":     {},
	"internal/loan":     {},
	"internal/mutant":   {},
	"internal/special":  {},
	"internal/offsets":  {},
	"internal/stack":    {},
	"internal/timing":   {},
	"keyspace/table":    {"crdt", "crdt/table", "keyspace", "internal/strict"},
	"log":               {"internal/strict", "internal/loan", "crdt", "internal/secure"},
	"internal/strict":   {},
	"internal/leftout":  {},
	"internal/long":     {},
	"internal/poll":     {},
	"internal/redial":   {},
	"internal/lease":    {},
	"internal/hang":     {},

	"log/archive": {"crdt", "log", "internal/objects"},

	"region/internal/barrier": {"crdt", "proto", "region/internal/state/outbox", "region/shard"},

	"log/internal/logtest": {"crdt", "log"},
	"internal/transaction": {},

	// From records to cells, from the bottom, as in processor/DESIGN.md.
	"processor":                     {"crdt", "internal/schema", "log", "processor/plan", "processor/sheet"},
	"processor/outcome":             {"crdt", "processor/decode", "processor/expr"},
	"processor/money":               {"crdt", "processor/expr", "processor/plan"},
	"processor/input":               {"internal/zone", "processor/plan", "processor/times", "internal/recordformat", "processor/decode"},
	"processor/internal/column":     {"crdt", "internal/recordformat", "processor/decimal", "processor/decode", "processor/input", "processor/plan", "processor/sourcemap", "processor/expr", "processor/times"},
	"processor/internal/view":       {"crdt", "internal/recordformat", "processor/decode", "processor/expr", "processor/input", "processor/plan", "processor/times", "log", "processor/internal/column", "internal/schema"},
	"processor/internal/evaluator":  {"crdt", "processor/decode", "processor/outcome", "processor/sheet", "processor/expr", "processor/plan", "log", "processor/internal/column", "processor/internal/view", "processor/record", "internal/recordformat", "processor/rowheader", "keyspace", "processor/input", "processor/times", "processor", "processor/rows", "internal/sinks"},
	"processor/internal/fieldstats": {"crdt", "processor/decode", "processor/internal/evaluator", "processor/internal/view", "processor/outcome", "processor/plan", "log", "internal/strict", "processor/input"},
	"processor/batch":               {"crdt", "processor/record"},
	"processor/operator":            {"crdt", "processor/batch", "processor/internal/evaluator", "processor/plan", "internal/zone", "keyspace", "log", "processor/decode", "processor/internal/fieldstats", "processor/money", "processor/outcome", "processor/record", "internal/schema", "processor/rows", "processor/times"},
	"processor/batcher":             {"processor/record", "processor/times", "crdt", "keyspace", "processor/batch", "processor/decode", "processor/internal/evaluator", "processor/operator", "processor/plan", "log", "processor/inherit", "processor/input", "processor/outcome", "processor/rows", "processor/internal/fieldstats"},
	"processor/relay":               {"crdt", "keyspace", "processor/batch", "processor/internal/evaluator", "processor/rows", "processor/plan", "processor/record", "processor/decode", "processor/times", "crdt/wire"},
	"processor/internal/enginetest": {"processor/plan", "crdt", "log", "processor/batcher", "processor/decode", "processor/internal/evaluator", "processor/sheet", "processor/job", "processor/operator", "internal/schema", "keyspace", "processor/encode", "processor/input", "processor/outcome", "processor/rows"},

	"processor/fold":                {"log", "processor/rows", "processor/plan", "crdt", "crdt/wire", "keyspace", "processor/job"},
	"processor/sheet":               {"crdt"},
	"processor/migrate":             {"processor/plan"},
	"processor/migrate/migratetest": {"processor/job", "processor/migrate"},
	"processor/job":                 {"processor/migrate", "processor/sourcemap", "processor/times", "processor/rows", "processor/plan", "processor/expr", "internal/recordformat", "internal/sinks", "internal/schema", "crdt", "keyspace", "internal/zone", "internal/strict"},
	"processor/migrate/retired":     {"crdt", "internal/sinks", "keyspace", "internal/recordformat", "processor/expr", "processor/job", "processor/plan"},
	"processor/decode":              {"internal/recordformat", "processor/decimal", "internal/strict", "processor/times", "internal/schema", "crdt"},
	"processor/times":               {"crdt"},
	"internal/zone":                 {},
	"internal/quoted":               {},
	"processor/pipe":                {"processor/deadletter", "processor/rowheader", "processor/plan", "crdt", "log", "processor", "processor/decode", "processor/job", "processor/sheet", "processor/internal/evaluator", "processor/internal/fieldstats", "internal/recordformat"},
	"processor/bounded":             {"processor/rows/join", "processor/rows/over", "processor/expr", "crdt/wire", "keyspace", "processor/plan", "processor/rows", "processor/times", "processor/fold", "processor/dump", "internal/schema", "crdt", "log", "processor", "processor/job", "processor/decode", "processor/sheet", "internal/strict", "processor/outcome", "processor/batcher", "processor/input", "processor/internal/fieldstats", "processor/internal/evaluator", "processor/relay", "internal/recordformat"},
	"processor/worker":              {"internal/schema", "processor/deadletter", "processor/rowheader", "processor/meter", "internal/loan", "processor/flush", "processor/plan", "processor/decode", "crdt", "keyspace", "crdt/wire", "log", "processor", "processor/job", "processor/pipe", "processor/sheet", "processor/batcher", "processor/internal/evaluator", "processor/internal/fieldstats", "processor/outcome", "processor/input"},
	"processor/emit":                {"processor/rowid", "internal/zone", "processor/expr", "processor/deadletter", "processor/rowheader", "crdt/wire", "processor/rows", "processor/plan", "processor/record", "processor/times", "internal/sinks", "internal/redial", "processor/catalog", "processor/decode", "processor/encode", "internal/schema", "crdt", "keyspace", "log", "processor/job", "internal/recordformat"},

	"internal/schema":   {},
	"processor/catalog": {"internal/secure", "log", "internal/schema"},
	"processor/encode":  {"internal/sinks", "processor/times", "processor/plan", "crdt", "processor/job", "internal/schema", "internal/recordformat", "processor/rows"},
	"processor/dump":    {"log", "processor/decode", "processor/encode", "internal/schema"},

	"processor/emit/files": {"crdt/wire", "processor/encode", "processor/rows", "processor/plan", "internal/sinks", "crdt", "keyspace", "processor/emit", "processor/job", "internal/objects"},

	"processor/remote":      {"processor/rows", "processor/plan", "crdt", "processor", "processor/fold", "processor/job", "processor/sheet", "proto"},
	"processor/conformance": {"proto"},
	"processor/sdk/go":      {"proto"},

	"region":                        {"internal/secure", "processor/topicscan", "proto/client", "processor/meter", "processor/plan", "internal/objects", "internal/sinks", "crdt", "crdt/table", "failover/election", "keyspace", "log", "proto", "processor/emit", "processor/fold", "processor/job", "region/...", "processor/sql/query", "processor/sql/remote"},
	"region/residency":              {"crdt", "internal/sinks", "processor/plan", "proto", "region/config"},
	"region/config":                 {"log", "internal/sinks", "crdt", "internal/strict", "internal/objects", "internal/secure"},
	"region/checkpoint":             {"internal/objects"},
	"internal/objects":              {"internal/redial"},
	"region/internal/state/foldlog": {"processor/plan", "crdt", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "processor/fold"},
	"region/folding":                {"log", "processor/deadletter", "processor/meter", "processor/plan", "region/internal/supervisor", "internal/sinks", "region/internal/stall", "crdt", "failover/ownedtable", "failover/election", "processor/emit", "processor/fold", "processor/job", "region/internal/state/foldlog", "region/internal/state/registry", "region/shard", "processor/rows"},
	"region/internal/sharing":       {"processor/plan", "internal/sinks", "crdt", "keyspace", "processor/job", "region/internal/state/registry", "region/shard"},
	"region/internal/feeding":       {"region/internal/state/cut", "processor/meter", "processor/rows", "region/internal/supervisor", "processor/plan", "crdt", "keyspace", "processor/job", "region/internal/backlog", "region/internal/backpressure", "region/internal/stall", "region/internal/state/outbox", "region/shard", "processor/relay"},
	"region/internal/supervisor":    {},
	"region/internal/repair":        {"processor/plan", "crdt", "crdt/wire", "internal/sinks", "keyspace", "processor/emit", "processor/job", "processor/rows"},
	"region/internal/border":        {"proto"},
	"region/internal/redact":        {"proto"},
	"region/internal/state/cut":     {"processor/plan", "crdt", "crdt/wire", "region/internal/state/registry"},
	"region/internal/stepping":      {"processor/plan", "crdt", "keyspace", "region/internal/stall", "region/internal/state/cut", "region/internal/supervisor", "region/shard"},
	"region/internal/backlog":       {},
	"region/internal/backpressure":  {"crdt", "keyspace", "region/internal/backlog", "region/limit"},
	"region/internal/overload":      {},
	"region/internal/watchdog":      {"region/internal/overload"},
	"region/internal/withheld":      {"crdt/wire", "processor/plan", "region/internal/stall", "region/shard"},
	"region/internal/stall":         {"crdt", "proto"},
	"region/internal/summary":       {"proto", "region/internal/stall"},
	"region/internal/standby":       {"crdt", "proto", "region/internal/summary"},
	"region/internal/autoflip":      {"region/internal/overload", "crdt"},
	"region/internal/stepdown":      {"crdt", "keyspace", "region/internal/autoflip", "region/internal/stall"},
	"region/internal/history":       {"proto", "region/internal/summary"},
	"region/limit":                  {},
	"region/carrier": {"keyspace", "proto", "region/group", "region/placement", "region/router",
		"region/shard"},
	"region/placement":                  {},
	"internal/compression":              {},
	"internal/secure":                   {},
	"region/access":                     {"internal/sinks", "region/internal/redact", "region/config", "internal/secure", "log"},
	"region/probe":                      {"region/internal/overload", "region/group/campaign"},
	"region/owner":                      {"region/internal/overload", "crdt", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "proto", "region/group", "region/limit", "region/internal/state/ownedlog", "region/internal/state/registry", "region/internal/state/registrylog", "region/shard", "region/staging"},
	"region/staging":                    {"region/shard"},
	"region/internal/state/registry":    {"processor/migrate", "processor/rowid", "processor/plan", "crdt", "crdt/wire", "keyspace", "keyspace/table", "processor/job"},
	"region/internal/state/registrylog": {"crdt/wire", "failover/ownedtable", "failover/election", "region/internal/state/registry"},
	"region/internal/registrar": {"crdt", "failover/ownedtable", "failover/election", "region/group", "region/owner", "region/shard",
		"region/internal/state/registry", "region/internal/state/registrylog"},
	"region/internal/totals": {"crdt", "processor/rows"},
	"region/internal/carry":  {"crdt", "keyspace", "processor/plan", "processor/record", "processor/rows"},
	"region/shard": {"processor/rowid", "processor/times", "region/internal/state/cut", "processor/rows/join", "processor/rows/over", "processor/inherit", "processor/meter", "region/internal/carry", "region/internal/totals", "processor/record", "processor/plan", "processor/rows", "crdt", "crdt/table", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "processor/job",
		"region/internal/state/foldlog", "region/internal/state/ownedlog", "region/internal/state/outbox", "region/internal/state/registry", "region/internal/state/registrylog",
		"region/internal/state/tables", "region/internal/state/members", "region/internal/state/seals", "region/internal/state/verdict", "processor/relay"},
	"region/internal/state/members":  {"crdt", "crdt/wire", "keyspace", "region/internal/state/registry"},
	"region/internal/state/seals":    {"crdt", "crdt/wire", "keyspace", "region/internal/state/registry"},
	"region/internal/state/verdict":  {"crdt", "region/internal/state/registry"},
	"region/internal/state/tables":   {"crdt", "crdt/table", "crdt/wire", "keyspace", "keyspace/table", "region/internal/state/registry"},
	"region/internal/state/outbox":   {"processor/plan", "processor/record", "processor/rows", "internal/sinks", "crdt", "crdt/wire", "failover/election", "keyspace", "processor/job", "region/internal/state/registry"},
	"region/internal/state/ownedlog": {"crdt", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "region/internal/state/registry"},
	"region/shard/shardtest":         {},
	"region/replica":                 {"processor/meter", "region/internal/backpressure", "crdt", "crdt/table", "keyspace", "region/group", "region/limit", "region/internal/state/registry", "region/shard", "region/internal/state/tables"},
	"region/router":                  {"region/internal/state/cut", "region/internal/overload", "region/internal/watchdog", "processor/flush", "crdt", "keyspace", "proto", "region/group", "region/limit", "region/replica", "region/shard", "region/internal/state/tables"},
	"region/peer":                    {"processor/inherit", "processor/emit", "region/internal/stall", "crdt", "crdt/table", "crdt/wire", "keyspace", "processor/job", "proto", "region/group", "region/limit", "region/router", "region/internal/state/registry", "region/internal/state/outbox", "region/shard", "region/staging", "region/internal/state/tables", "region/internal/state/members"},
	"region/peer/peertest":           {"processor/plan", "crdt", "processor/job", "proto", "region/group", "region/limit", "region/peer", "region/replica", "region/internal/state/registry", "region/router", "region/shard"},
	"region/metrics": {"internal/compression", "crdt", "failover/election", "keyspace", "region/owner", "region/peer", "region/replica", "region/router", "region/shard",
		"region/internal/state/tables", "region/group", "region/internal/demand", "region/internal/liveness"},
	"region/trace":    {"crdt", "internal/redial", "log", "processor/outcome"},
	"region/upkeep":   {"processor/plan", "crdt", "crdt/table", "region/peer", "region/internal/state/outbox", "region/internal/state/registry", "region/shard", "region/internal/state/tables"},
	"region/emission": {"processor/rowid", "processor/meter", "region/internal/state/registry", "processor/rows", "region/internal/repair", "region/internal/supervisor", "internal/sinks", "processor/plan", "region/internal/backlog", "region/internal/backpressure", "region/internal/stall", "crdt", "failover/election", "keyspace", "processor/emit", "processor/job", "region/internal/state/outbox", "region/shard"},
	"region/coordinator": {"region/internal/ways", "region/internal/overload", "processor/inherit", "internal/sinks", "region/internal/switching", "internal/strict", "region/internal/sharing", "processor/plan", "region/internal/stall", "crdt", "keyspace", "log", "processor/job", "proto", "region/internal/state/registry",
		"region/shard"},
	"processor/inherit":         {"processor/sourcemap", "crdt", "internal/recordformat", "internal/strict", "keyspace", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows"},
	"region/internal/ways":      {"crdt", "keyspace", "processor/inherit", "processor/plan", "region/internal/state/registry", "region/internal/switching", "region/shard"},
	"region/internal/switching": {"processor/plan", "region/shard", "region/internal/sharing", "crdt", "keyspace", "processor/job", "region/internal/state/registry"},
	"region/workflow": {"region/internal/autoscale", "processor/plan", "region/internal/switching", "processor/job", "crdt", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "proto", "region/config", "region/carrier",
		"region/coordinator", "region/group", "region/owner", "region/peer", "region/replica", "region/router", "region/internal/state/ownedlog",
		"region/internal/state/registry", "region/internal/state/seals", "region/shard", "region/internal/state/verdict"},
	"region/service": {"processor/migrate/retired", "processor/topicscan", "log", "processor/sqljob/project", "region/internal/stepping", "region/internal/barrier", "region/internal/state/outbox", "region/internal/ways", "crdt/wire", "region/residency", "processor/meter", "region/internal/activity", "region/internal/autoscale", "region/internal/cost", "region/internal/border", "processor/sourcemap", "processor/sqljob", "crdt", "crdt/table", "failover/election", "failover/ownedtable", "internal/objects", "internal/secure", "internal/sinks",
		"internal/strict", "keyspace", "keyspace/table", "processor/apivalue", "processor/emit", "processor/flush", "processor/job",
		"processor/plan", "processor/rows", "proto", "region/access", "region/carrier", "region/checkpoint", "region/config", "region/coordinator",
		"region/emission", "region/group", "region/internal/absence", "region/internal/answer", "region/internal/audit", "region/internal/history",
		"region/internal/freshness", "region/internal/liveness", "region/internal/logwatch", "region/internal/read", "region/internal/redact", "region/internal/repair", "region/internal/sharing", "region/internal/stall",
		"region/internal/standby", "region/internal/state/registry", "region/internal/state/tables", "region/internal/stepdown", "region/internal/summary",
		"region/internal/switching", "internal/compression", "region/limit", "region/metrics", "region/owner", "region/peer", "region/placement", "region/replica",
		"region/router", "region/shard", "region/workflow"},
	"region/internal/read": {"processor/rowid", "crdt", "keyspace", "region/internal/redact", "processor/apivalue", "processor/decimal", "processor/flush", "processor/job", "processor/plan", "processor/rows",
		"proto", "region/config", "region/coordinator", "region/group", "region/internal/answer", "region/internal/state/registry", "region/limit",
		"region/replica", "region/router", "region/shard", "region/workflow"},
	"region/internal/answer": {"crdt", "keyspace", "processor/apivalue", "processor/plan", "proto", "region/replica", "region/shard", "processor/rows"},

	"region/internal/pgwire": {"region/internal/ddl", "processor/sqljob/project", "region/internal/activity", "crdt", "internal/zone", "processor/sql/...", "region/limit", "processor/times"},
	"region/internal/ddl": {"internal/strict", "processor/job", "processor/jobview", "processor/plan", "processor/replays", "processor/sourcemap", "processor/sql",
		"processor/sql/dialect", "processor/sql/query", "processor/sql/remote", "processor/sqljob", "processor/sqljob/project", "proto", "proto/client", "region/internal/answer"},
	"processor/topicscan":     {"crdt", "log", "processor", "processor/bounded", "processor/decode", "processor/job", "processor/plan", "processor/rows"},
	"region/internal/httpapi": {"processor/output", "processor/rowquery", "internal/secure", "proto", "proto/client", "region/access", "region/limit"},
	"region/internal/datadir": {"region/config"},
	"region/internal/console": {"processor/sourcemap", "processor/sqljob/project", "region/internal/activity", "processor/plan", "internal/strict", "processor/sql/dialect", "crdt", "processor/apivalue", "processor/jobview", "processor/sql", "processor/sql/query", "processor/sql/remote", "processor/job", "processor/sqljob",
		"processor/output", "internal/secure", "proto", "proto/client", "region/internal/httpapi", "internal/sinks"},
	"region/internal/peering": {"region/internal/liveness", "region/internal/answer", "internal/compression", "crdt", "crdt/table", "keyspace", "proto", "region/access", "region/config", "region/group",
		"region/internal/datadir", "region/internal/state/registry", "region/internal/summary", "region/limit", "region/metrics", "region/peer", "region/replica",
		"region/router", "region/shard"},
	"region/migrate": {"crdt", "keyspace", "processor/migrate/retired", "processor/plan", "region/config", "region/group", "region/internal/datadir",
		"region/internal/state/outbox", "region/internal/state/registry", "region/replica", "region/shard"},
	"region/backup": {"region/migrate", "crdt", "internal/objects", "keyspace", "proto", "region/access", "region/carrier", "region/checkpoint", "region/config",
		"region/internal/datadir", "region/internal/peering", "region/router", "region/shard", "region/workflow"},
	"region/internal/freshness": {"crdt", "region/internal/logwatch"},
	"region/internal/liveness":  {"crdt", "proto"},
	"region/internal/logwatch":  {"crdt", "log", "proto"},
	"region/internal/absence": {"region/internal/autoflip", "processor/plan", "crdt", "internal/sinks", "internal/strict", "keyspace", "processor/job", "region/internal/liveness", "region/internal/logwatch",
		"region/internal/state/registry", "region/peer", "region/shard"},
	"region/internal/digest": {"crdt", "processor/rows"},
	"region/internal/demand": {},
	"region/internal/audit": {"processor/inherit", "processor/times", "processor/rows", "crdt", "processor/plan", "keyspace", "proto", "region/internal/digest", "region/internal/state/registry",
		"region/peer", "region/replica", "region/router", "region/shard", "region/workflow"},
	"region/internal/integrity": {"crdt", "keyspace", "proto", "region/group", "region/replica", "region/router", "region/shard", "region/upkeep"},
	"region/internal/admission": {"crdt", "failover/election", "internal/objects", "keyspace", "proto", "region/carrier", "region/checkpoint",
		"region/config", "region/group", "region/internal/datadir", "region/internal/peering", "region/placement", "region/replica",
		"region/router", "region/shard", "region/workflow"},
	"region/internal/replicaset": {"keyspace", "region/carrier", "region/config", "region/group", "region/internal/admission",
		"region/internal/datadir", "region/placement", "region/replica", "region/router"},

	"failover/election":   {"crdt/wire"},
	"failover/ownedtable": {"crdt/table", "crdt/wire", "failover/election"},
	"failover/drill":      {"internal/strict"},
	"failover/workload":   {"failover/drill", "log", "proto", "proto/client"},

	"cmd/watershed": {"cmd/watershed/internal/cli", "cmd/watershed/internal/commands/...", "processor/rowquery", "proto/client", "region"},

	// No family of commands imports another.
	"cmd/watershed/internal/commands/aboutcmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/dev", "cmd/watershed/internal/parts", "log", "log/archive", "processor/output", "proto", "region"},
	"cmd/watershed/internal/commands/accesscmd":     {"cmd/watershed/internal/cli", "internal/secure", "processor/output", "region/access", "region/config"},
	"cmd/watershed/internal/commands/checkpointcmd": {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "processor/output", "proto", "proto/client", "region/backup", "region/config"},
	"cmd/watershed/internal/commands/deploycmd":     {"processor/migrate/retired", "cmd/watershed/internal/cli", "cmd/watershed/internal/controller", "cmd/watershed/internal/daemon", "cmd/watershed/internal/rollout", "cmd/watershed/internal/setup", "processor/output", "proto", "proto/client", "region/config"},
	"cmd/watershed/internal/commands/devcmd":        {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/demo", "cmd/watershed/internal/dev", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/player", "cmd/watershed/internal/schemaflags", "cmd/watershed/internal/udf", "failover/drill", "internal/secure", "log", "processor/output", "proto/client", "region/config"},
	"cmd/watershed/internal/commands/inspectcmd":    {"cmd/watershed/internal/cli", "log", "processor/jobview", "processor/output", "processor/rowquery", "proto", "proto/client"},
	"cmd/watershed/internal/commands/jobcmd":        {"processor/sourcemap", "cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/draft", "cmd/watershed/internal/jobfile", "processor/replays", "cmd/watershed/internal/rowdiff", "cmd/watershed/internal/schemaflags", "crdt", "internal/schema", "internal/strict", "log", "processor/dump", "processor/guarantee", "processor/job", "processor/jobview", "processor/output", "processor/plan", "processor/rowquery", "processor/sqljob", "proto", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/mirrorcmd":     {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/parts", "cmd/watershed/internal/regionlog", "crdt", "internal/secure", "log", "log/archive", "processor/job", "proto", "proto/client", "region/access", "region/config", "processor/plan"},
	"cmd/watershed/internal/commands/nodecmd":       {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/parts", "processor/output", "proto", "proto/client", "region", "region/backup", "region/config"},
	"cmd/watershed/internal/commands/ownercmd":      {"cmd/watershed/internal/cli", "processor/output", "proto", "proto/client"},
	"cmd/watershed/internal/commands/processorcmd":  {"cmd/watershed/internal/cli", "cmd/watershed/internal/udf", "processor/conformance", "processor/output", "processor/remote", "processor/sheet", "proto"},
	"cmd/watershed/internal/commands/querycmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/sqlshell", "processor/output", "processor/rowquery", "processor/sql/query", "processor/sql/remote", "processor/sqljob", "proto", "proto/client"},
	"cmd/watershed/internal/commands/regioncmd":     {"cmd/watershed/internal/cli", "processor/jobview", "processor/output", "proto", "proto/client"},
	"cmd/watershed/internal/commands/runcmd":        {"processor/plan", "processor/rows", "cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/schemaflags", "cmd/watershed/internal/udf", "crdt", "internal/strict", "log", "processor", "processor/bounded", "processor/catalog", "processor/encode", "processor/output", "processor/remote", "processor/rowquery", "processor/sheet", "processor/sqljob", "region/config", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/tablecmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "internal/strict", "processor/jobview", "processor/output", "proto", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/topiccmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/dev", "cmd/watershed/internal/regionlog", "cmd/watershed/internal/schemaflags", "internal/schema", "log", "processor/dump", "processor/output", "region/config"},

	"cmd/watershed/internal/cli":         {"processor/output", "processor/rowquery", "processor/sqljob", "proto/client", "region/config"},
	"cmd/watershed/internal/jobfile":     {"cmd/watershed/internal/cli", "processor/dump", "processor/job", "processor/output", "processor/sql/dialect", "processor/sqljob", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/daemon":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/parts", "internal/secure", "processor/output", "region/config"},
	"cmd/watershed/internal/udf":         {"cmd/watershed/internal/cli", "processor/output", "processor/remote", "region/config"},
	"cmd/watershed/internal/regionlog":   {"cmd/watershed/internal/parts", "log", "region/config"},
	"cmd/watershed/internal/schemaflags": {"cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/parts", "internal/schema", "processor/dump", "processor/job", "region/config"},

	"cmd/watershed/internal/demo": {"failover/drill", "failover/workload", "log", "proto", "proto/client", "cmd/watershed/internal/dev",
		"processor/output", "cmd/watershed/internal/player", "jepsen/oracle", "jepsen/versions"},
	"processor/replays":               {"processor/sqljob/project", "processor/jobview", "processor/sqljob", "proto", "proto/client"},
	"cmd/watershed/internal/dev":      {"processor/sourcemap", "processor/sql", "cmd/watershed/internal/jobfile", "processor/replays", "proto/client", "processor/sqljob", "processor/dump", "crdt", "log", "processor/job", "proto", "region/config", "region/access", "internal/secure", "processor/sqljob/project", "processor/plan"},
	"cmd/watershed/internal/setup":    {"crdt", "internal/sinks", "internal/objects", "internal/secure", "internal/strict", "region/access", "region/config"},
	"cmd/watershed/internal/consume":  {"crdt", "processor/output", "internal/schema", "log", "processor/catalog", "processor/decode"},
	"cmd/watershed/internal/draft":    {"crdt", "internal/strict", "processor/times", "log", "processor/decode", "processor/job", "processor/sql", "processor/money"},
	"cmd/watershed/internal/rowdiff":  {"processor/output", "crdt", "processor/apivalue", "keyspace", "processor/job", "proto", "proto/client"},
	"processor/sqljob":                {"internal/sinks", "crdt", "processor/sql/bind", "processor/sql/dialect", "processor/sql/meaning", "internal/recordformat", "internal/zone", "processor/sourcemap", "processor/sql", "processor/sql/scalar", "internal/strict", "processor/job", "processor/plan"},
	"processor/sqljob/project":        {"processor/sql/bind", "internal/strict", "processor/sourcemap", "processor/sql", "processor/sql/dialect", "processor/sql/scalar", "processor/sqljob"},
	"processor/sql/dialect":           {"processor/sql/bind", "internal/sinks", "internal/recordformat", "internal/strict", "internal/zone", "processor/sql", "processor/sql/meaning", "processor/sql/scalar"},
	"cmd/watershed/internal/sqlshell": {"crdt", "processor/sql", "processor/sql/query", "processor/sql/scalar", "internal/strict", "processor/output"},
	"processor/output":                {"crdt", "proto", "processor/apivalue"},
	"cmd/watershed/internal/player":   {"failover/drill", "failover/workload", "log", "proto", "proto/client", "cmd/watershed/internal/dev"},
	"region/link": {"crdt/wire", "processor/plan", "region/internal/state/registry", "crdt", "keyspace", "log", "processor/job", "processor/worker", "proto", "region/group", "region/router",
		"region/shard"},
	"cmd/watershed/internal/rollout": {"processor/job", "proto", "region/config", "region/residency"},
	"cmd/watershed/internal/parts": {"processor/sqljob", "processor/deadletter", "cmd/watershed/internal/rollout", "proto/client", "processor/plan", "log/archive", "processor", "processor/catalog", "crdt", "log", "processor/emit", "processor/emit/files", "processor/job", "processor/remote", "processor/worker", "region",
		"proto", "region/carrier", "region/config", "region/coordinator", "region/router", "region/link", "internal/secure", "internal/objects", "internal/sinks", "region/access", "region/backup"},

	"cmd/watershed-iceberg":                 {"cmd/watershed-iceberg/...", "log"},
	"cmd/watershed-iceberg/internal/commit": {"cmd/watershed-iceberg/internal/source"},
	"cmd/watershed-iceberg/internal/source": {"cmd/watershed-iceberg/internal/place", "internal/objects"},
	"cmd/watershed-iceberg/internal/place":  {"internal/objects"},

	"internal/aggregate":        {},
	"processor/meter":           {"crdt"},
	"region/internal/autoscale": {"crdt", "proto"},
	"region/internal/cost":      {"crdt", "processor/meter", "proto"},
	"region/internal/activity":  {"proto"},

	"processor/rowquery": {"processor/output", "internal/strict", "proto", "proto/client"},

	"processor/apivalue":  {"crdt", "processor/plan", "proto"},
	"processor/guarantee": {"internal/sinks", "internal/strict", "keyspace", "processor/plan", "processor/sourcemap"},
	"processor/jobview":   {"processor/guarantee", "crdt", "internal/sinks", "processor/output", "processor/plan", "internal/strict", "keyspace", "proto"},

	"internal/recordformat": {},
	"internal/sinks":        {"internal/recordformat", "internal/schema", "internal/zone"},

	"processor/sql":         {"internal/strict"},
	"processor/sql/catalog": {"crdt", "internal/strict", "processor/sql", "processor/sql/scalar"},
	"processor/sql/query":   {"proto/subscriber", "processor/frame", "processor/pairing", "processor/plan", "processor/sql/catalog", "crdt", "processor/expr", "internal/strict", "processor/sql", "processor/sql/scalar", "processor/times"},
	"processor/sql/remote":  {"proto/subscriber", "processor/times", "processor/sql", "crdt", "processor/apivalue", "processor/sql/query", "processor/sql/scalar", "proto"},
	"processor/sql/scalar":  {"crdt", "processor/expr", "processor/sql", "internal/strict", "processor/times", "internal/zone"},
	"processor/frame":       {"crdt", "processor/plan"},
	"processor/pairing":     {"processor/plan"},
	"processor/rows":        {"internal/sinks", "processor/times", "crdt/wire", "internal/strict", "processor/record", "crdt", "keyspace", "processor/plan", "processor/expr"},
	"processor/decimal":     {"crdt"},
	"processor/expr":        {"processor/times", "internal/zone", "crdt", "processor/decimal", "internal/strict"},
	"processor/deadletter":  {"crdt", "internal/sinks", "log", "processor/rowheader"},
	"processor/rowheader":   {"crdt"},
	"processor/rowid":       {"crdt", "processor/plan", "processor/record", "processor/rows"},
	"processor/record":      {"crdt", "crdt/wire", "keyspace"},
	"processor/plan":        {"processor/sourcemap", "processor/record", "crdt", "keyspace", "processor/decimal", "processor/expr", "internal/recordformat", "internal/sinks", "internal/schema"},

	"processor/rows/join":              {"processor/rows", "processor/pairing", "processor/record", "processor/plan", "processor/expr", "crdt"},
	"processor/rows/over":              {"processor/rows", "processor/frame", "processor/decimal", "processor/record", "processor/plan", "processor/expr", "crdt"},
	"processor/rows/internal/rowstest": {"processor/rows", "processor/rows/join", "processor/rows/over", "processor/record", "processor/plan", "crdt"},

	"processor/sql/bind":    {"processor/job", "processor/sql", "processor/sql/meaning", "processor/sql/scalar", "internal/strict"},
	"processor/sql/meaning": {"processor/sql", "internal/strict"},

	"processor/sourcemap": {"internal/strict"},
	"processor/schema":    {"internal/schema"},

	"deploy": {},

	"cmd/watershed/internal/controller": {"cmd/watershed/internal/rollout", "internal/secure", "log", "proto", "proto/client", "region/carrier",
		"region/config", "region/router"},

	"region/group":                    {"region/internal/overload", "region/group/...", "region/limit", "internal/secure"},
	"region/group/campaign":           {},
	"region/group/internal/codec":     {},
	"region/group/internal/store":     {"region/group/internal/codec", "crdt/wire"},
	"region/group/internal/transport": {"region/internal/overload", "region/internal/watchdog", "region/group/internal/codec", "region/group/internal/store", "internal/secure"},
	"region/group/internal/snapshot":  {"region/group/internal/codec", "region/group/internal/store", "region/group/internal/transport"},

	"jepsen":                 {"jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/series", "jepsen/internal/workload"},
	"jepsen/kube":            {"jepsen/child", "jepsen/port"},
	"jepsen/oracle":          {},
	"jepsen/versions":        {},
	"jepsen/fixtures":        {},
	"jepsen/child":           {},
	"jepsen/browser":         {},
	"jepsen/port":            {"jepsen/internal/kernel"},
	"jepsen/internal/kernel": {},
	"jepsen/debezium":        {"jepsen/child", "jepsen/mysql", "jepsen/port", "jepsen/postgres"},
	"jepsen/flink":           {"jepsen/child"},
	"jepsen/kafka":           {"jepsen/child", "jepsen/port"},
	"jepsen/pulsar":          {"internal/secure", "jepsen/child", "jepsen/port"},
	"jepsen/iceberg":         {"jepsen/child", "jepsen/port"},
	"jepsen/mysql":           {"jepsen/child", "jepsen/port"},
	"jepsen/postgres":        {"jepsen/child", "jepsen/port"},
	"jepsen/valkey":          {"jepsen/child", "jepsen/port"},
	"jepsen/oidc":            {"jepsen/child", "jepsen/port"},
	"jepsen/s3":              {"jepsen/child", "jepsen/port"},
	"jepsen/cases":           {"jepsen/oracle"},
	"jepsen/e2e":             {"proto", "region/shard", "jepsen/cases", "jepsen/internal", "jepsen/internal/kernel", "jepsen/oracle"},
	// Workloads and faults know nothing of each other: they meet in the journal.
	"jepsen/internal": {"jepsen/internal/kernel", "jepsen/nexmark", "crdt", "crdt/table", "failover/drill", "failover/workload", "internal/objects", "internal/secure", "jepsen/child", "jepsen/oracle",
		"internal/compression", "jepsen/iceberg", "jepsen/port", "jepsen/pulsar", "jepsen/valkey", "jepsen/versions", "processor/sdk/go", "proto", "proto/client"},
	"jepsen/internal/workload": {"jepsen/nexmark", "failover/drill", "jepsen/internal", "jepsen/oracle", "jepsen/versions", "processor/sdk/go", "proto", "proto/client"},
	"jepsen/internal/nemesis":  {"jepsen/internal", "proto", "proto/client"},
	"jepsen/internal/play": {"jepsen/internal/kernel", "jepsen/child", "jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/workload", "jepsen/kafka", "jepsen/port",
		"jepsen/iceberg", "jepsen/postgres", "jepsen/pulsar", "jepsen/s3", "jepsen/valkey", "log", "proto", "proto/client"},
	"jepsen/internal/simulator/guest": {"jepsen/internal", "jepsen/internal/kernel", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/workload", "jepsen/s3"},
	"jepsen/internal/edits":           {"jepsen/internal", "log"},
	"jepsen/internal/parity":          {"jepsen/flink", "jepsen/internal", "log"},
	"jepsen/internal/sandbox":         {"jepsen/child", "jepsen/s3", "jepsen/internal", "jepsen/internal/kernel", "jepsen/internal/play"},
	"jepsen/internal/series": {"jepsen/child", "jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/workload",
		"jepsen/iceberg", "jepsen/kafka", "jepsen/postgres", "jepsen/pulsar", "jepsen/s3", "jepsen/valkey"},

	"examples/api":        {"proto", "proto/client"},
	"examples/processors": {"processor/sdk/go"},
	"jepsen/nexmark":      {},
	"bench/peers":         {"jepsen/nexmark", "jepsen/child", "jepsen/flink"},
	"bench":               {"jepsen/nexmark", "bench/peers", "internal/sinks", "failover/drill", "failover/workload", "crdt", "keyspace", "keyspace/table", "log", "processor", "processor/bounded", "processor/emit", "processor/emit/files", "processor/job", "processor/remote", "processor/sheet", "proto", "proto/client", "region/shard", "jepsen/kafka", "jepsen/mysql", "jepsen/port", "jepsen/postgres", "jepsen/s3", "jepsen/valkey", "processor/batcher", "processor/input", "processor/outcome", "processor/plan", "processor/rows"},
}

// everywhere may be imported by every room: they import nothing themselves.
var everywhere = []string{"internal/poll", "internal/phrases", "internal/special", "internal/locked", "internal/borrowed", "internal/budget", "internal/cache", "internal/income", "internal/beat", "internal/pace", "internal/format", "internal/aggregate", "internal/long", "internal/leftout", "internal/lease", "internal/hang", "internal/clock", "internal/cputime", "internal/durable", "internal/lists", "internal/mutant", "internal/offsets", "internal/prefetch", "internal/stack", "internal/timing", "internal/transaction", "internal/quoted"}

// longer lists the files that may pass the bound on lines, each with its reason.
var longer = map[string]string{}

const (
	maxFile     = 500
	maxFunction = 70
)

type source struct {
	path string // slash-separated, from the root
	fset *token.FileSet
	file *ast.File
}

func (s source) room() string { return filepath.ToSlash(filepath.Dir(s.path)) }

func (s source) test() bool { return strings.HasSuffix(s.path, "_test.go") }

// sources returns every Go file of the tree that is written by hand. Tests share the syntax trees.
func sources(t *testing.T) []source {
	t.Helper()
	out, err := parseTree()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 10 {
		t.Fatalf("found %d Go files: this test looks in the wrong place", len(out))
	}
	return slices.Clone(out)
}

var parseTree = sync.OnceValues(func() ([]source, error) {
	const root = "../.."
	var out []source
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && strings.ContainsAny(d.Name()[:1], "._") && path != root { // as the go command does
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".pb.go") {
			return nil
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		out = append(out, source{filepath.ToSlash(rel), fset, file})
		return err
	})
	return out, err
})

func (s source) imports() []string {
	var out []string
	for _, i := range s.file.Imports {
		path, _ := strconv.Unquote(i.Path.Value)
		out = append(out, path)
	}
	return out
}

func within(room, of string) bool { return room == of || strings.HasPrefix(room, of+"/") }

// rule returns the longest room in `may` that holds the given one.
func rule(room string) (string, []string, bool) {
	for r := room; ; {
		if allowed, ok := may[r]; ok {
			return r, allowed, true
		}
		i := strings.LastIndexByte(r, '/')
		if i < 0 {
			return "", nil, false
		}
		r = r[:i]
	}
}

func TestImportsPointOneWay(t *testing.T) {
	used := map[string]bool{} // room and what it was allowed
	for _, s := range sources(t) {
		if s.room() == "." {
			continue
		}
		room, allowed, ok := rule(s.room())
		if !ok {
			t.Errorf("%s: a room that the house does not know; give it a line in `may`", s.path)
			continue
		}
		for _, path := range s.imports() {
			to, ours := strings.CutPrefix(path, module)
			if !ours || slices.Contains(everywhere, to) {
				continue
			}
			other, _, _ := rule(to)
			i := slices.IndexFunc(allowed, func(a string) bool { return allows(a, other) })
			switch {
			case i >= 0:
				used[room+" "+allowed[i]] = true
			case other != room && !s.test():
				t.Errorf("%s: %s may not import %s", s.path, room, to)
			}
		}
	}
	for room, allowed := range may {
		for _, a := range allowed {
			if !used[room+" "+a] {
				t.Errorf("%s may import %s, and does not: narrow its line in `may`", room, a)
			}
		}
	}
}

// allows reports whether an entry of `may` stands for a room.
func allows(entry, room string) bool {
	if all, ok := strings.CutSuffix(entry, "/..."); ok {
		return within(room, all)
	}
	return entry == room
}

func TestNoPackageHasABannedImport(t *testing.T) {
	pure := []string{"region/internal/state/cut", "processor/guarantee", "region/internal/summary", "region/internal/history", "processor/times", "region/internal/digest", "internal/sinks", "processor/sql/scalar", "processor/sql/bind", "crdt", "crdt/table", "internal/mutant", "processor/job", "processor/sqljob", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows", "processor/rows/join", "processor/rows/over", "processor/frame", "processor/pairing", "processor/decode", "region/placement", "region/shard", "region/internal/state/tables", "region/internal/state/outbox", "region/internal/state/ownedlog",
		"failover/election", "failover/ownedtable", "cmd/watershed/internal/draft"}
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			if path == "log" || path == "log/slog" {
				t.Errorf("%s imports %q: log through go-hclog", s.path, path)
			}
			clocked := path == "math/rand" || path == "math/rand/v2" || path == "net" || path == module+"internal/durable"
			if clocked && !s.test() && slices.Contains(pure, s.room()) {
				t.Errorf("%s imports %q: the core is pure", s.path, path)
			}
		}
	}
}

// Everything but the wiring and the tools reaches a cluster through log.Cluster.
func TestOnlyWiringAndToolsImportKafka(t *testing.T) {
	allowed := []string{"log/kafka", "log/embedded", "log/mirror", "cmd", "bench", "jepsen", "failover/workload"}
	for _, s := range sources(t) {
		if s.test() || slices.ContainsFunc(allowed, func(room string) bool { return within(s.room(), room) }) {
			continue
		}
		for _, path := range s.imports() {
			if within(path, module+"log/kafka") || within(path, module+"log/mirror") || within(path, module+"log/embedded") ||
				within(path, "github.com/twmb/franz-go") && path != "github.com/twmb/franz-go/pkg/sr" { // the client of schema registries
				t.Errorf("%s imports %s: use log.Cluster", s.path, path)
			}
		}
	}
}

func TestPurePackagesReadNoClock(t *testing.T) {
	pure := []string{"processor/guarantee", "region/internal/demand", "region/internal/summary", "region/internal/history", "region/internal/switching", "processor/times", "internal/sinks", "processor/sql/scalar", "processor/sql/bind", "crdt", "crdt/table", "processor",
		"processor/migrate", "processor/migrate/retired", "processor/outcome", "processor/money", "processor/input", "processor/internal/column", "processor/internal/view", "processor/internal/evaluator", "processor/internal/fieldstats", "processor/batch", "processor/operator", "processor/batcher", "processor/relay",
		"processor/job", "processor/sqljob", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows", "processor/rows/join", "processor/rows/over", "processor/frame", "processor/pairing", "processor/decode", "region/internal/state/tables", "region/internal/state/outbox", "region/internal/state/ownedlog", "failover/election", "failover/ownedtable", "cmd/watershed/internal/draft"}
	for _, s := range sources(t) {
		if s.test() || !slices.Contains(pure, s.room()) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			x, ok := sel.X.(*ast.Ident)
			if ok && x.Name == "time" && slices.Contains([]string{"Now", "Since", "Until", "Local"}, sel.Sel.Name) {
				t.Errorf("%s: time.%s in a pure room", s.fset.Position(n.Pos()), sel.Sel.Name)
			}
			if ok && x.Name == "math" && slices.Contains([]string{"Log", "Log2", "Log10", "Exp", "Pow"}, sel.Sel.Name) {
				t.Errorf("%s: math.%s differs between architectures", s.fset.Position(n.Pos()), sel.Sel.Name)
			}
			return true
		})
	}
}

func TestFilesAndFunctionsAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() {
			continue
		}
		lines := s.fset.Position(s.file.End()).Line
		if lines > maxFile && longer[s.path] == "" {
			t.Errorf("%s has %d lines, %d are allowed without a reason", s.path, lines, maxFile)
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			if n := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line; n > maxFunction {
				t.Errorf("%s: %s has %d lines, %d are allowed", s.fset.Position(f.Pos()), f.Name.Name, n, maxFunction)
			}
		}
	}
}
