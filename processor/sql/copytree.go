package sql

import "reflect"

// CopyInZone returns a copy of a parsed query or expression that shares no node with it. Its operators, calls and constants go by a time
// zone, wherever a caller puts them afterwards. With "" they go by none, as those of the parser do.
func CopyInZone[T Node](tree T, zone string) T {
	c := treeCopier{zone: zone, copies: map[any]reflect.Value{}}
	c.deepen(reflect.ValueOf(&tree).Elem())
	return tree
}

// treeCopier uses reflection, so that it can't miss a field that the grammar gains.
type treeCopier struct {
	zone   string
	copies map[any]reflect.Value // by the original's pointer, since BETWEEN has its operand twice
}

// deepen replaces all that a value refers to by copies.
func (c treeCopier) deepen(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			v.Set(c.copyOf(v.Interface()))
		}
	case reflect.Slice:
		if !v.IsNil() {
			v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		}
		for i := range v.Len() {
			c.deepen(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanSet() {
				c.deepen(field)
			}
		}
	}
}

func (c treeCopier) copyOf(node any) reflect.Value {
	original := reflect.ValueOf(node)
	if _, isRef := node.(*Ref); isRef || original.Kind() != reflect.Pointer { // what a Ref points to is no syntax
		return original
	}
	if known, ok := c.copies[node]; ok {
		return known
	}
	copied := reflect.New(original.Type().Elem())
	c.copies[node] = copied
	copied.Elem().Set(original.Elem())
	c.deepen(copied.Elem())
	switch node.(type) {
	case *Literal, *Unary, *Binary, *In, *Quantified, *Case, *Cast, *Call, *Subquery, *Join, *Compound: // the last three compare or convert values too
		copied.Elem().FieldByName("Zone").SetString(c.zone)
	}
	return copied
}

// inOtherZones reports whether two expressions are known to go by different time zones. Either may be nil.
func inOtherZones(a, b Expr) bool {
	if a == nil || b == nil {
		return false
	}
	x, y := a.Place().Zone, b.Place().Zone
	return x != y && x != "" && y != ""
}
