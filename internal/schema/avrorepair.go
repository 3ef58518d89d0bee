package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/avro"
)

// repair rewrites Avro schemas that Java's clients read and the library refuses. The bytes of records keep their layout.
type repair struct {
	defaults bool               // keep those that suit their field
	named    map[string]renamed // by the full name as it is written
	again    int                // how many types were defined a second time
}

// renamed is the latest definition of a name.
type renamed struct{ name, kind string }

// textOrComment finds comments outside of JSON texts. Java's parser allows them.
var textOrComment = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|//[^\n]*|(?s:/\*.*?\*/)`)

// repairAvro returns files without what plays no part in decoding and may be wrong. A file that is not JSON stays as it is.
func repairAvro(files []File, defaults bool) []File {
	r := repair{defaults: defaults, named: make(map[string]renamed)}
	files = slices.Clone(files)
	for i, f := range files {
		d := json.NewDecoder(strings.NewReader(textOrComment.ReplaceAllStringFunc(f.Text, func(s string) string {
			if s[0] == '/' {
				return " "
			}
			return s
		})))
		d.UseNumber()
		var tree any
		if d.Decode(&tree) != nil || d.More() {
			continue
		}
		if b, err := json.Marshal(r.schema(tree, "")); err == nil {
			files[i].Text = string(b)
		}
	}
	return files
}

func (r *repair) schema(v any, namespace string) any {
	switch v := v.(type) {
	case string:
		return r.reference(v, namespace)
	case []any:
		for i := range v {
			v[i] = r.schema(v[i], namespace)
		}
	case map[string]any:
		return r.object(v, namespace)
	}
	return v
}

// reference returns the full name of a named type's latest definition. Other names stay as they are.
func (r *repair) reference(name, namespace string) string {
	if slices.Contains(kindNames[:String+1], name) {
		return name
	}
	for _, full := range []string{namespace + "." + name, name} {
		if to, ok := r.named[full]; ok {
			return to.name
		}
	}
	return name
}

func (r *repair) object(in map[string]any, namespace string) any {
	kind, _ := in["type"].(string)
	out := map[string]any{"type": kind}
	switch kind {
	case "record", "error", "enum", "fixed":
		namespace = r.define(in, out, namespace)
	case "array":
		out["items"] = r.schema(in["items"], namespace)
	case "map":
		out["values"] = r.schema(in["values"], namespace)
	default:
		if !slices.Contains(kindNames[:String+1], kind) {
			return r.schema(in["type"], namespace)
		}
	}
	switch kind {
	case "record", "error":
		fields, _ := in["fields"].([]any)
		for i, f := range fields {
			if f, ok := f.(map[string]any); ok {
				fields[i] = r.field(f, namespace)
			}
		}
		out["fields"] = in["fields"]
	case "enum":
		out["symbols"] = in["symbols"]
		symbols, _ := in["symbols"].([]any)
		if fallback, ok := in["default"].(string); ok && slices.Contains(symbols, any(fallback)) {
			out["default"] = fallback
		}
	case "fixed":
		out["size"] = in["size"]
	}
	keepLogical(in, out)
	return out
}

// define names a type, and returns the namespace of what is in it. Schemas that a registry combines may each define the same name. A later
// definition gets a namespace of its own, which resolution ignores.
func (r *repair) define(in, out map[string]any, namespace string) string {
	name, _ := in["name"].(string)
	if own, ok := in["namespace"].(string); ok {
		namespace = own
	}
	if !strings.Contains(name, ".") && namespace != "" {
		name = namespace + "." + name
	}
	namespace = name[:max(0, strings.LastIndexByte(name, '.'))]
	to := renamed{name, out["type"].(string)}
	if _, defined := r.named[name]; defined {
		r.again++
		to.name = strings.TrimPrefix(fmt.Sprintf("%s._%d.%s", namespace, r.again, short(name)), ".")
	}
	r.named[name], r.named[to.name] = to, to
	out["name"], out["namespace"] = to.name, ""
	keepAliases(in, out)
	return namespace
}

func keepAliases(in, out map[string]any) {
	if aliases, ok := in["aliases"].([]any); ok {
		out["aliases"] = slices.DeleteFunc(aliases, func(a any) bool { _, text := a.(string); return !text })
	}
}

func (r *repair) field(in map[string]any, namespace string) map[string]any {
	out := map[string]any{"name": in["name"], "type": r.schema(in["type"], namespace)}
	keepAliases(in, out)
	if v, ok := in["default"]; ok && r.defaults && r.defaultFits(v, out["type"]) {
		out["default"] = v
	}
	return out
}

// defaultFits reports whether a default is of the kind of JSON value that a repaired schema takes.
func (r *repair) defaultFits(value, schema any) bool {
	kind, _ := schema.(string)
	switch s := schema.(type) {
	case []any:
		return slices.ContainsFunc(s, func(branch any) bool { return r.defaultFits(value, branch) })
	case map[string]any:
		kind, _ = s["type"].(string)
	}
	if to, ok := r.named[kind]; ok {
		kind = to.kind
	}
	switch value := value.(type) {
	case nil:
		return kind == "null"
	case bool:
		return kind == "boolean"
	case json.Number:
		_, err := value.Int64()
		return kind == "float" || kind == "double" || err == nil && (kind == "int" || kind == "long")
	case string:
		return kind == "string" || kind == "bytes" || kind == "fixed" || kind == "enum"
	case []any:
		return kind == "array"
	}
	return kind == "map" || kind == "record" || kind == "error"
}

// keepLogical copies what says which logical type a type has. A decimal that Avro calls invalid, mostly for its precision, becomes Kafka Connect's,
// which only has a scale: the library takes it for bytes.
func keepLogical(in, out map[string]any) {
	for _, key := range []string{"connect.name", "connect.parameters"} {
		if v, ok := in[key]; ok {
			out[key] = v
		}
	}
	logical, ok := in["logicalType"].(string)
	if !ok {
		return
	}
	if logical != string(Decimal) {
		out["logicalType"] = logical
		return
	}
	scale, ok := in["scale"]
	if !ok {
		scale = 0
	}
	valid := maps.Clone(out)
	valid["logicalType"], valid["precision"], valid["scale"] = logical, in["precision"], scale
	if text, err := json.Marshal(valid); err == nil && (out["type"] == "bytes" || out["type"] == "fixed") {
		if _, err := avro.Parse(string(text), avro.WithLaxNames(nil)); err == nil {
			maps.Copy(out, valid)
			return
		}
	}
	out["connect.name"], out["connect.parameters"] = connectDecimal, map[string]any{"scale": scale}
}
