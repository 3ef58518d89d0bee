package httpapi

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/watershed-db/watershed/region/api/access"
)

const openAPIPath = "/v1/openapi.json"

// object is an object of JSON.
type object = map[string]any

var text = object{"type": "string"}

func ref(name string) object { return object{"$ref": "#/components/schemas/" + name} }

func listOf(items object) object { return object{"type": "array", "items": items} }

func record(properties object) object { return object{"type": "object", "properties": properties} }

func content(kind string, schema object) object { return object{kind: object{"schema": schema}} }

// plainSchemas describes what the plain routes take and give, and errors.
var plainSchemas = object{
	"Error": record(object{"code": text, "message": text, "details": listOf(object{"type": "object"})}),
	"Rows": record(object{
		"rows": listOf(object{"type": "object"}), "shards": object{"type": "object"}, "frontiers": object{"type": "object"},
		"watermark": object{"type": []string{"string", "null"}}, "missing": listOf(text), "timeline": listOf(object{"type": "object"}),
		"region": text,
	}),
	"Value": record(object{
		"key": text, "value": text, "base64": text, "count": object{"type": "integer"}, "elements": listOf(text), "version": text,
		"epoch": object{"type": "integer"}, "expires": text, "next_page": object{"type": "integer"},
	}),
	"Change":  record(object{"increment": object{"type": "integer", "format": "int64"}, "add": text, "remove": text}),
	"Written": record(object{"version": text}),
}

// serveOpenAPI returns the handler of the OpenAPI file. The file is made of what is served, so it can't fall behind.
func serveOpenAPI(version string, routes []route) http.HandlerFunc {
	file := sync.OnceValue(func() object { return openAPI(version, routes) })
	return func(w http.ResponseWriter, _ *http.Request) { sendJSON(w, file()) }
}

func openAPI(version string, routes []route) object {
	paths, known := map[string]object{}, schemas(maps.Clone(plainSchemas))
	for _, x := range routes {
		if paths[x.path] == nil {
			paths[x.path] = object{}
		}
		op := describe(x.id, "Plain routes", x.method, x.takes, x.gives)
		op["summary"], op["parameters"] = x.summary, x.describeParameters()
		paths[x.path][strings.ToLower(x.verb)] = op
	}
	for _, m := range publicMethods() {
		service, out := string(m.Parent().Name()), known.message(m.Output())
		gives := content(jsonType, out)
		if m.IsStreamingServer() { // the schema is that of each line
			gives = content(linesType, record(object{"result": out, "error": ref("Error")}))
		}
		paths[m.path()] = object{"post": describe(service+"_"+string(m.Name()), service, m.path(), content(jsonType, known.message(m.Input())), gives)}
	}
	return object{
		"openapi": "3.1.0",
		"info": object{"title": "Watershed", "version": version,
			"description": "docs/reference/http.md explains the routes, and the files in proto/watershed/v1 explain every field."},
		"paths":    paths,
		"security": []object{{"token": []string{}}, {"certificate": []string{}}, {}},
		"components": object{"schemas": known, "securitySchemes": object{
			"token": object{"type": "http", "scheme": "bearer"}, "certificate": object{"type": "mutualTLS"},
		}},
	}
}

// describe returns an operation that needs the role of a method.
func describe(id, tag, method string, takes, gives object) object {
	op := object{
		"operationId": id, "tags": []string{tag}, "description": fmt.Sprintf("It needs the role %s.", access.Methods[method].Least),
		"responses": object{
			"200":     object{"description": "The answer", "content": gives},
			"default": object{"description": "An error", "content": content(jsonType, ref("Error"))},
		},
	}
	if takes != nil {
		op["requestBody"] = object{"required": true, "content": takes}
	}
	return op
}

var wildcard = regexp.MustCompile(`\{(\w+)\}`)

func (x route) describeParameters() (list []object) {
	for _, match := range wildcard.FindAllStringSubmatch(x.path, -1) {
		list = append(list, object{"in": "path", "name": match[1], "required": true, "schema": text})
	}
	flagsOf(x.parameters).VisitAll(func(f *pflag.Flag) {
		list = append(list, object{
			"in": "query", "name": f.Name, "description": strings.ReplaceAll(f.Usage, "--", ""), "schema": kinds[f.Value.Type()].schema,
		})
	})
	for _, h := range x.headers {
		list = append(list, object{"in": "header", "name": h.name, "description": h.meaning, "schema": text})
	}
	return list
}

// schemas holds the schemas of messages by their full names.
type schemas object

// message adds the schema of a message and of all within it, and returns a reference to it.
func (s schemas) message(m protoreflect.MessageDescriptor) object {
	name := string(m.FullName())
	if s[name] != nil {
		return ref(name)
	}
	properties := object{}
	s[name] = record(properties) // before its fields, which may lead back to it
	for i := range m.Fields().Len() {
		switch f := m.Fields().Get(i); {
		case f.IsMap():
			properties[f.TextName()] = object{"type": "object", "additionalProperties": s.value(f.MapValue())}
		case f.IsList():
			properties[f.TextName()] = listOf(s.value(f))
		default:
			properties[f.TextName()] = s.value(f)
		}
	}
	return ref(name)
}

// value returns the schema of one value of a field, as the JSON of Protobuf has it.
func (s schemas) value(f protoreflect.FieldDescriptor) object {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return s.message(f.Message())
	case protoreflect.EnumKind:
		var names []protoreflect.Name
		for i := range f.Enum().Values().Len() {
			names = append(names, f.Enum().Values().Get(i).Name())
		}
		return object{"type": "string", "enum": names}
	case protoreflect.BoolKind:
		return object{"type": "boolean"}
	case protoreflect.StringKind:
		return text
	case protoreflect.BytesKind:
		return object{"type": "string", "contentEncoding": "base64"}
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return object{"anyOf": []object{{"type": "number"}, {"enum": []string{"NaN", "Infinity", "-Infinity"}}}}
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		return object{"type": "string", "format": "int64"}
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return object{"type": "string", "format": "uint64"}
	}
	return object{"type": "integer"}
}
