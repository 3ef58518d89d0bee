package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// MaxFileBytes bounds a configuration file.
const MaxFileBytes = 1 << 20

// scalar is a scalar with its own syntax.
type scalar interface {
	parse(text string) error
	expects() string
}

// Parse reads a configuration file; filename is for messages. It returns everything that is wrong with it as a
// strict.ErrorList: file, line, column, and what was expected. A returned Config is complete and valid.
func Parse(filename string, src []byte) (Config, error) { return ParseWith(filename, src, Flags{}) }

// ParseWith is Parse with the command line's overrides.
func ParseWith(filename string, src []byte, flags Flags) (Config, error) {
	root, err := ReadTree(filename, src, "a node's configuration")
	if err != nil {
		return Config{}, err
	}
	return FromTree(filename, root, flags)
}

// FromTree is ParseWith for a tree that is put together from parts of a file. Errors have the places of its nodes.
func FromTree(filename string, root *yaml.Node, flags Flags) (Config, error) {
	var c Config
	err := fill(filename, root, &c, func() []problem {
		c.Node, c.Zone = cmp.Or(flags.Node, c.Node), cmp.Or(flags.Zone, c.Zone)
		c.Listen.SQL = cmp.Or(c.Listen.SQL, flags.SQL)
		c = c.Defaults()
		return c.problems()
	})
	if err != nil {
		return Config{}, err
	}
	return c, nil
}

// ReadTree returns the YAML of a file that should be what, without aliases.
func ReadTree(filename string, src []byte, what string) (*yaml.Node, error) {
	r := strict.Reader{File: filename}
	if len(src) > MaxFileBytes {
		r.FailAt(1, 1, "", "the file has %d bytes, and the limit is %d", len(src), MaxFileBytes)
	} else if root := r.AnyDocument(src, "document", what); len(r.Errs) == 0 {
		return root, nil
	}
	return nil, r.Errs.Sorted()
}

// Decode fills a struct from a tree, as strictly as a configuration is read.
func Decode(filename string, root *yaml.Node, into any) error {
	return fill(filename, root, into, func() []problem { return nil })
}

// Fields lists the names that a struct's fields have in a file.
func Fields(of any) []string {
	_, _, names := fieldsOf(reflect.ValueOf(of))
	return names
}

// parse is fill for a file that should be what.
func parse(filename string, src []byte, what string, into any, problems func() []problem) error {
	root, err := ReadTree(filename, src, what)
	if err != nil {
		return err
	}
	return fill(filename, root, into, problems)
}

// fill fills into from a tree. problems fills in defaults and lists the rules that are broken.
func fill(filename string, root *yaml.Node, into any, problems func() []problem) error {
	d := &decoder{strict.Reader{File: filename}, map[string]*yaml.Node{"": root}}
	d.decode(root, reflect.ValueOf(into).Elem(), "")
	if len(d.Errs) == 0 {
		for _, p := range problems() {
			d.Fail(d.place(p.path), p.expected, "%s %s", p.path, p.what)
		}
	}
	if len(d.Errs) > 0 {
		return d.Errs.Sorted()
	}
	return nil
}

// decoder fills a struct from YAML, and remembers each field's position.
type decoder struct {
	strict.Reader
	places map[string]*yaml.Node // by path, such as nodes[0].grpc
}

// place returns the node at a path, or its nearest ancestor.
func (d *decoder) place(path string) *yaml.Node {
	for {
		if n, ok := d.places[path]; ok {
			return n
		}
		i := strings.LastIndexAny(path, ".[")
		if i < 0 {
			return d.places[""]
		}
		path = path[:i]
	}
}

func (d *decoder) decode(n *yaml.Node, v reflect.Value, path string) {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	if duration, ok := v.Addr().Interface().(*time.Duration); ok {
		v = reflect.ValueOf((*Duration)(duration)).Elem()
	}
	if u, ok := v.Addr().Interface().(scalar); ok {
		if n.Kind != yaml.ScalarNode || u.parse(n.Value) != nil {
			d.Fail(n, u.expects(), "%s is %s", path, kindOf(n))
		}
		return
	}
	if t, ok := v.Addr().Interface().(*Targets); ok {
		d.targets(n, t, path)
		return
	}
	if c, ok := v.Addr().Interface().(*Claims); ok && n.Kind == yaml.ScalarNode {
		*c = Claims{d.text(n, path)}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		fields, required, names := fieldsOf(v)
		d.members(n, path, names, required, func(name string, value *yaml.Node, path string) { d.decode(value, fields[name], path) })
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, len(n.Content)))
		d.items(n, path, func(item *yaml.Node, path string) {
			v.SetLen(v.Len() + 1)
			d.decode(item, v.Index(v.Len()-1), path)
		})
	case reflect.Map:
		d.texts(n, v, path)
	case reflect.String:
		v.SetString(d.text(n, path))
	case reflect.Int:
		i, err := strconv.ParseInt(n.Value, 10, 32)
		if d.whole(n, err, path) {
			v.SetInt(i)
		}
	case reflect.Bool:
		if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!bool" || n.Decode(v.Addr().Interface()) != nil {
			d.Fail(n, "true or false", "%s is %s", path, kindOf(n))
		}
	case reflect.Uint16:
		i, err := strconv.ParseUint(n.Value, 10, 16)
		if d.whole(n, err, path) {
			v.SetUint(i)
		}
	default:
		panic(fmt.Sprintf("config: field %s is a %s", path, v.Kind()))
	}
}

func (d *decoder) text(n *yaml.Node, path string) string {
	isYear := path == "edition" && n.ShortTag() == "!!int"
	if n.Kind != yaml.ScalarNode || (n.ShortTag() != "!!str" && !isYear) {
		d.Fail(n, "a string (in quotes if it looks like another type)", "%s is %s", path, kindOf(n))
		return ""
	}
	return n.Value
}

// items calls read with each item of a list.
func (d *decoder) items(n *yaml.Node, path string, read func(item *yaml.Node, path string)) {
	if n.Kind != yaml.SequenceNode {
		d.Fail(n, "a list", "%s is %s", path, kindOf(n))
		return
	}
	for i, item := range n.Content {
		at := fmt.Sprintf("%s[%d]", path, i)
		d.places[at] = item
		read(item, at)
	}
}

// texts fills a map of names to texts. Numbers and booleans are kept as written.
func (d *decoder) texts(n *yaml.Node, v reflect.Value, path string) {
	const expected = "names and strings such as {name: text}"
	if n.Kind != yaml.MappingNode {
		d.Fail(n, expected, "%s is %s", path, kindOf(n))
		return
	}
	all := make(map[string]string)
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, value := n.Content[i], n.Content[i+1]
		if _, again := all[k.Value]; again || k.Kind != yaml.ScalarNode {
			d.Fail(k, "each name once", "%s has the duplicate name %q", path, k.Value)
			continue
		}
		if value.Kind != yaml.ScalarNode {
			d.Fail(value, expected, "%s.%s is %s", path, k.Value, kindOf(value))
			continue
		}
		all[k.Value] = value.Value
	}
	v.Set(reflect.ValueOf(all))
}

func (d *decoder) whole(n *yaml.Node, err error, path string) bool {
	if n.Kind != yaml.ScalarNode || n.ShortTag() != "!!int" || err != nil {
		d.Fail(n, "a whole number in range", "%s is %s", path, kindOf(n))
		return false
	}
	return true
}

// members calls read with each member of a mapping, which may have the names and must have the required ones.
func (d *decoder) members(n *yaml.Node, path string, names, required []string, read func(name string, value *yaml.Node, path string)) {
	what := cmp.Or(path, "the configuration")
	if n.Kind != yaml.MappingNode {
		d.Fail(n, "a mapping with "+strings.Join(names, ", "), "%s is %s", what, kindOf(n))
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, value := n.Content[i], n.Content[i+1]
		line, again := seen[k.Value]
		seen[k.Value] = k.Line
		switch {
		case k.Kind != yaml.ScalarNode || !slices.Contains(names, k.Value):
			d.Fail(k, "one of "+strings.Join(names, ", "), "unknown field %q in %s", k.Value, what)
		case again:
			d.Fail(k, "each field once", "duplicate %q in %s, first at line %d", k.Value, what, line)
		default:
			at := strings.TrimPrefix(path+"."+k.Value, ".")
			d.places[at] = value
			read(k.Value, value, at)
		}
	}
	for _, name := range required {
		if _, ok := seen[name]; !ok {
			d.Fail(n, name, "%s lacks %q", what, name)
		}
	}
}

// fieldsOf lists the fields of a struct. One is required unless its tag has omitempty.
func fieldsOf(v reflect.Value) (fields map[string]reflect.Value, required, names []string) {
	fields = make(map[string]reflect.Value)
	for i := range v.NumField() {
		name, options, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
		fields[name] = v.Field(i)
		names = append(names, name)
		if options != "omitempty" {
			required = append(required, name)
		}
	}
	return fields, required, names
}

// kindOf names what a node holds, for messages.
func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	switch n.ShortTag() {
	case "!!null":
		return "nothing"
	case "!!bool":
		return "true or false"
	case "!!int", "!!float":
		return "the number " + n.Value
	}
	const most = 60
	if len(n.Value) > most {
		return fmt.Sprintf("the string %q...", n.Value[:most])
	}
	return fmt.Sprintf("the string %q", n.Value)
}
