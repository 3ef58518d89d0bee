package catalog

import (
	"context"
	"maps"
	"regexp"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/region/internal/pgwire/datum"
)

const (
	schema = "public"
	owner  = "watershed"
)

// facts is what is known of a relation, a column or the like, under every name by which some client asks for it.
type facts map[string]string

func (f facts) value(column string) crdt.Value {
	if s, ok := f[strings.ToLower(column)]; ok {
		return crdt.Text(s)
	}
	return crdt.Null()
}

// with returns the facts of f and of more, which take precedence.
func (f facts) with(more facts) facts {
	all := maps.Clone(f)
	maps.Copy(all, more)
	return all
}

// listing returns the items that a query lists, before its conditions.
type listing func(context.Context, query.Source, query.Session) ([]facts, error)

func nothing(context.Context, query.Source, query.Session) ([]facts, error) { return nil, nil }

// databases lists the one that the client has named, since any name will do.
func databases(_ context.Context, _ query.Source, s query.Session) ([]facts, error) {
	return []facts{{
		"name": s.Database, "datname": s.Database, "table_cat": s.Database, "owner": owner, "encoding": "UTF8", "collate": "C", "ctype": "C",
		"string_agg": "ilike,limit,offset", // the keywords that standard SQL lacks
	}}, nil
}

func schemaFacts(s query.Session) facts {
	return facts{
		"name": schema, "nspname": schema, "schema": schema, "table_schem": schema, "quote_ident(table_schema)": schema, "owner": owner,
		"table_cat": s.Database, "table_catalog": s.Database, "current_database": s.Database,
	}
}

func schemas(_ context.Context, _ query.Source, s query.Session) ([]facts, error) {
	return []facts{schemaFacts(s)}, nil
}

func types(context.Context, query.Source, query.Session) ([]facts, error) {
	return lists.Map(datum.Types(), func(t datum.Type) facts {
		return facts{"oid": number(t.OID), "typname": t.Short, "nspname": "pg_catalog", "typtype": "b", "is_array": "f", "any": "t"}
	}), nil
}

// readable lists the relations that have rows.
func readable(ctx context.Context, source query.Source) ([]query.Relation, error) {
	all, err := source.Relations(ctx)
	return lists.Filter(all, func(r query.Relation) bool { return r.NoRows == "" }), err
}

// nameFacts returns the facts by which queries choose a relation. Its number follows from its name, so it holds from one query to the
// next. Only psql uses it, as a text.
func nameFacts(r query.Relation, s query.Session) facts {
	oid := strconv.FormatUint(xxh3.HashString(r.Name), 10)
	return schemaFacts(s).with(facts{
		"name": r.Name, "relname": r.Name, "table_name": r.Name, "table": quote(r.Name), "quote_ident(table_name)": quote(r.Name),
		"oid": oid, "attrelid": oid, "relkind": "r",
	})
}

// relations lists jobs as plain tables too, since every client shows those.
func relations(ctx context.Context, source query.Source, s query.Session) ([]facts, error) {
	all, err := readable(ctx, source)
	return lists.Map(all, func(r query.Relation) facts {
		is := "job"
		if r.Table {
			is = "table"
		}
		return nameFacts(r, s).with(facts{
			"type": is, "remarks": is, "table_type": "TABLE", "persistence": "permanent", "relpersistence": "p", "relreplident": "d",
		})
	}), err
}

func columns(ctx context.Context, source query.Source, s query.Session) (out []facts, err error) {
	all, err := readable(ctx, source)
	for _, r := range all {
		of := nameFacts(r, s)
		for i, c := range r.Columns {
			t := datum.TypeOf(c.Type)
			out = append(out, of.with(facts{
				"attname": c.Name, "column": quote(c.Name), "attnum": number(i + 1), "attnotnull": "f", "attstorage": "p",
				"format_type": t.Name, "type": t.Name, "atttypid": number(t.OID), "attlen": number(t.Size), "atttypmod": "-1", "typtype": "b",
			}))
		}
	}
	return out, err
}

func number[N int | int16 | uint32](n N) string { return strconv.FormatInt(int64(n), 10) }

var lowerCase = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// quote returns a name as SQL must write it.
func quote(name string) string {
	if lowerCase.MatchString(name) {
		e, _ := sql.ParseExpr(name)
		if _, isName := e.(*sql.Column); isName {
			return name
		}
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
