package pgcatalog

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

const unknownObject sql.Code = "42704"

var (
	lowerCase  = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)
	typeLength = regexp.MustCompile(`\s*\(.*\)`)
)

// quote returns a name as SQL must write it.
func quote(name string) string {
	if lowerCase.MatchString(name) && len(namesIn(name)) == 1 {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// maxName bounds a text that is read as a name. No name is as long.
const maxName = 1024

// namesIn returns the parts of a name such as public."a-b", or nil if it is none.
func namesIn(s string) []string {
	if len(s) > maxName {
		return nil
	}
	e, _ := sql.ParseExpr(s)
	if c, ok := e.(*sql.Column); ok {
		return lists.Map(c.Path, func(n sql.Name) string { return n.Text })
	}
	return nil
}

// NameOf returns the text of a value whose type IsReference. That is its digits if nothing has that number.
func (c *Catalog) NameOf(t sqltype.Type, v crdt.Value) (_ crdt.Value, err error) {
	if v.IsNull() {
		return v, nil
	}
	var name string
	switch n := v.Int(); {
	case n == 0:
		name = "-"
	case t.Alias == regtype.Alias:
		name = typeNumbered(n).Name
	case t.Alias == regproc.Alias:
		name = c.functions[n]
	case t.Alias == regnamespace.Alias:
		name = keyWhere(schemas, func(oid int64) bool { return oid == n })
	case t.Alias == regrole.Alias && n == ownerOID:
		name = owner
	case t.Alias == regclass.Alias && n < firstOID:
		name = strings.TrimPrefix(keyWhere(tables(), func(t *Table) bool { return t.oid == n }), system+".")
	case t.Alias == regclass.Alias:
		err = c.load()
		if r, ok := c.byOID[n]; ok {
			name = quote(r.Name)
		}
	}
	return crdt.Text(cmp.Or(name, strconv.FormatInt(v.Int(), 10))), err
}

func keyWhere[V any](m map[string]V, match func(V) bool) string {
	for key, v := range m {
		if match(v) {
			return key
		}
	}
	return ""
}

func typeNumbered(n int64) Type {
	t, _ := lists.Find(types, func(t Type) bool { return int64(t.OID) == n })
	return t
}

// maxFunctions bounds the names of functions that a query remembers. Others are shown as their numbers.
const maxFunctions = 1024

// functionNumber returns the number of a function. No table lists functions, so every name has one.
func (c *Catalog) functionNumber(name string) int64 {
	n := int64(xxh3.HashString(name)>>33) | firstOID
	if c.functions == nil {
		c.functions = map[int64]string{}
	}
	if len(c.functions) < maxFunctions {
		c.functions[n] = name
	}
	return n
}

// numberOf returns the number that a name has as a value of a type, or 0.
func (c *Catalog) numberOf(t sqltype.Type, name string) (int64, error) {
	path := namesIn(name)
	if path == nil { // such as a name with a dash, which needs no quotes here
		path = strings.SplitN(strings.ToLower(name), ".", 2)
	}
	name = path[len(path)-1]
	schema := strings.Join(path[:len(path)-1], ".")
	switch {
	case t.Alias == regtype.Alias:
		name = typeLength.ReplaceAllString(name, "")
		name = cmp.Or(map[string]string{"int": "int4", "decimal": "numeric", "float": "float8"}[name], name)
		found, _ := lists.Find(types, func(t Type) bool { return t.Name == name || t.Short == name || t.Short+"[]" == "_"+name })
		return int64(found.OID), nil
	case t.Alias == regproc.Alias && len(name) <= maxName:
		return c.functionNumber(name), nil
	case t.Alias == regnamespace.Alias:
		return schemas[name], nil
	case t.Alias == regrole.Alias && name == owner:
		return ownerOID, nil
	case t.Alias != regclass.Alias:
		return 0, nil
	case Find(schema, name) != nil:
		return Find(schema, name).oid, nil
	case cmp.Or(schema, Public) != Public:
		return 0, nil
	}
	err := c.load()
	r, ok := lists.Find(c.listed, func(r Relation) bool { return r.Name == name })
	if !ok {
		r, _ = lists.Find(c.listed, func(r Relation) bool { return strings.ReplaceAll(r.Name, "-", "_") == name })
	}
	return r.oid, err
}

// lookup returns a function such as to_regclass, which gives null for an unknown name.
func lookup(t sqltype.Type) Function {
	return Function{Takes: takes(text), Gives: t, Call: func(c *Catalog, args []crdt.Value) (crdt.Value, error) {
		n, err := c.numberOf(t, args[0].Text())
		if n == 0 {
			return crdt.Null(), err
		}
		return crdt.Int(n), err
	}}
}

// Cast returns the function that casts a text to a CastTarget.
func Cast(to sqltype.Type) Function {
	return Function{Takes: takes(text), Gives: to, Call: func(c *Catalog, args []crdt.Value) (crdt.Value, error) {
		name := args[0].Text()
		if name == "-" && IsReference(to) {
			return crdt.Int(0), nil
		}
		if n, err := strconv.ParseUint(name, 10, 32); err == nil {
			return crdt.Int(int64(n)), nil
		}
		n, err := c.numberOf(to, name)
		switch {
		case n != 0 || err != nil:
			return crdt.Int(n), err
		case to.Alias == regclass.Alias:
			return crdt.Null(), sql.Errorf(sql.Pos{}, sql.UnknownTable, "the name of a job or table", "relation %q does not exist", strict.Shorten(name))
		}
		return crdt.Null(), sql.Errorf(sql.Pos{}, unknownObject, "", "%q is no %s", strict.Shorten(name), to.Alias)
	}}
}
