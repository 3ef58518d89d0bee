package pgcatalog

import (
	"maps"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// facts is what is known of a relation, a column or the like, by the names of the columns that show it in any table.
type facts map[string]crdt.Value

// listing calls out with the facts of each row, up to the first error.
type listing func(c *Catalog, out func(facts) error) error

var listings = map[string]listing{
	"pg_catalog.pg_am":                    single,
	"pg_catalog.pg_attribute":             listColumns,
	"pg_catalog.pg_class":                 listRelations,
	"pg_catalog.pg_database":              single,
	"pg_catalog.pg_description":           listRelations,
	"pg_catalog.pg_get_keywords()":        listKeywords,
	"pg_catalog.pg_matviews":              listMaterialized,
	"pg_catalog.pg_namespace":             listSchemas,
	"pg_catalog.pg_roles":                 single,
	"pg_catalog.pg_settings":              listSettings,
	"pg_catalog.pg_show_all_settings()":   listSettings,
	"pg_catalog.pg_tables":                listKind("r"),
	"pg_catalog.pg_tablespace":            single,
	"pg_catalog.pg_type":                  listTypes,
	"pg_catalog.pg_user":                  single,
	"pg_catalog.pg_views":                 listKind("v"),
	"information_schema.character_sets":   single,
	"information_schema.columns":          listColumns,
	"information_schema.schemata":         listSchemas,
	"information_schema.table_privileges": listRelations,
	"information_schema.tables":           listRelations,
	"information_schema.views":            listKind("v"),
}

func number[N int | int16 | int64 | uint32](n N) crdt.Value { return crdt.Int(int64(n)) }

func list[T any](all []T, out func(facts) error, of func(T) facts) error {
	for _, item := range all {
		if err := out(of(item)); err != nil {
			return err
		}
	}
	return nil
}

// single lists one row. The one database has the name that the client has asked for, since any will do.
func single(c *Catalog, out func(facts) error) error {
	return out(facts{"datname": crdt.Text(c.Database)})
}

func listSchemas(c *Catalog, out func(facts) error) error {
	return list([]string{system, Public, information}, out, func(name string) facts {
		return facts{"oid": number(schemas[name]), "nspname": crdt.Text(name), "schema_name": crdt.Text(name), "catalog_name": crdt.Text(c.Database)}
	})
}

func listKeywords(_ *Catalog, out func(facts) error) error {
	return list(sql.Keywords(), out, func(word string) facts { return facts{"word": crdt.Text(word)} })
}

func listSettings(c *Catalog, out func(facts) error) error {
	return list(lists.SortedKeys(c.Settings), out, func(name string) facts {
		return facts{"name": crdt.Text(name), "setting": crdt.Text(c.Settings[name])}
	})
}

func listTypes(c *Catalog, out func(facts) error) error {
	return list(types, out, func(t Type) facts {
		element, _ := ElementOf(t.OID)
		function := func(role string) crdt.Value { return number(c.functionNumber(t.function(role))) }
		return facts{
			"oid": number(t.OID), "typname": crdt.Text(t.Short), "typlen": number(t.Size), "typcategory": crdt.Text(t.category),
			"typelem": number(element.OID), "typarray": number(t.array),
			"typinput": function("in"), "typoutput": function("out"), "typreceive": function("recv"), "typsend": function("send"),
		}
	})
}

// readable grants SELECT to all. Without a grant, JDBC takes everything for allowed.
var readable = texts("=r/" + owner)

func listRelations(c *Catalog, out func(facts) error) error {
	if err := c.load(); err != nil {
		return err
	}
	return list(c.listed, out, func(r Relation) facts {
		name := crdt.Text(r.Name)
		kind, typ := "r", "BASE TABLE"
		if r.ViewOf != "" {
			kind, typ = "v", "VIEW"
		}
		return facts{
			"oid": number(r.oid), "relname": name, "relnatts": number(len(r.Columns)), "tablename": name, "relacl": readable,
			"relkind": crdt.Text(kind), "viewname": name, "definition": r.definition(), "view_definition": r.definition(),
			"objoid": number(r.oid), "description": crdt.Text(r.comment()),
			"table_catalog": crdt.Text(c.Database), "table_name": name, "table_type": crdt.Text(typ), "grantee": crdt.Text(c.User),
		}
	})
}

func listKind(kind string) listing {
	return func(c *Catalog, out func(facts) error) error {
		return listRelations(c, func(f facts) error {
			if f["relkind"].Text() != kind {
				return nil
			}
			return out(f)
		})
	}
}

func listMaterialized(c *Catalog, out func(facts) error) error {
	return listRelations(c, func(f facts) error {
		if !c.byOID[f["oid"].Int()].Materialized {
			return nil
		}
		f["relkind"], f["matviewname"] = crdt.Text("m"), f["relname"]
		return out(f)
	})
}

// listEachOnce leaves out the relations that a view gives another name.
func listEachOnce(c *Catalog, out func(facts) error) error {
	if err := c.load(); err != nil {
		return err
	}
	renamed := map[string]bool{}
	for _, r := range c.listed {
		renamed[r.ViewOf] = true
	}
	return listRelations(c, func(f facts) error {
		if r, ok := c.byOID[f["oid"].Int()]; ok && renamed[r.Name] {
			return nil
		}
		return out(f)
	})
}

// precisions has what information_schema says of the digits of types.
var precisions = map[Type]facts{
	Bigint:      {"numeric_precision": number(64), "numeric_precision_radix": number(2), "numeric_scale": number(0)},
	Double:      {"numeric_precision": number(53), "numeric_precision_radix": number(2)},
	Numeric:     {"numeric_precision_radix": number(10)},
	Date:        {"datetime_precision": number(0)},
	Timestamptz: {"datetime_precision": number(6)},
}

func listColumns(c *Catalog, out func(facts) error) error {
	if err := c.load(); err != nil {
		return err
	}
	for _, r := range c.listed {
		for i, column := range r.Columns {
			t := TypeOf(column.Type)
			f := facts{
				"attacl": readable, "attrelid": number(r.oid), "attname": crdt.Text(column.Name), "attnum": number(i + 1), "atttypid": number(t.OID), "attlen": number(t.Size),
				"table_catalog": crdt.Text(c.Database), "table_name": crdt.Text(r.Name), "column_name": crdt.Text(column.Name),
				"ordinal_position": number(i + 1), "data_type": crdt.Text(t.Name), "udt_catalog": crdt.Text(c.Database), "udt_name": crdt.Text(t.Short),
			}
			maps.Copy(f, precisions[t])
			if err := out(f); err != nil {
				return err
			}
		}
	}
	return nil
}
