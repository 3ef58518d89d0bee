package httpapi

import (
	"net/url"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/watershed-db/watershed/processor/rowquery"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// route is a plain route, with what the OpenAPI file says of it.
type route struct {
	verb, path string
	handler    handler

	id, summary string
	method      string  // of the gRPC API; the route needs its role
	parameters  flagged // may be nil
	headers     []header
	takes       object // by type of content; nil without a body
	gives       object
}

// header is a header that a route reads.
type header struct{ name, meaning string }

const (
	jobPath = "/v1/jobs/{job}"
	keyPath = "/v1/tables/{table}/{key}"
)

func (a *API) routes() []route {
	const write = watershedv1.StateService_Write_FullMethodName
	written := content(jsonType, ref("Written"))
	return []route{{
		verb: "GET", path: jobPath + "/rows", handler: serveRows, id: "rows", summary: "The rows of a job, as `watershed query` prints them",
		method: watershedv1.StateService_Scan_FullMethodName, parameters: new(rowsQuery),
		gives: object{jsonType: object{"schema": ref("Rows")}, linesType: object{}, csvType: object{}},
	}, {
		verb: "GET", path: jobPath + "/watch", handler: a.serveWatch, id: "watch", summary: "A server-sent event for each row that changes",
		method: watershedv1.StateService_Watch_FullMethodName, parameters: new(rowquery.Watch), gives: content(eventsType, text),
	}, {
		verb: "GET", path: keyPath, handler: a.serveValue, id: "getValue", summary: "The value of a key",
		method: watershedv1.StateService_GetValue_FullMethodName, parameters: new(valueQuery), gives: content(jsonType, ref("Value")),
	}, {
		verb: "PUT", path: keyPath, handler: a.write(readPut), id: "putValue", summary: "Set the value of a key to the body",
		method: write, headers: []header{idempotencyKey, ifMatch, ifNoneMatch}, takes: content("application/octet-stream", object{}), gives: written,
	}, {
		verb: "DELETE", path: keyPath, handler: a.write(readDelete), id: "deleteValue", summary: "Remove the value of a key",
		method: write, headers: []header{idempotencyKey}, gives: written,
	}, {
		verb: "POST", path: keyPath, handler: a.write(readChange), id: "changeValue", summary: "Change a counter or a set",
		method: write, headers: []header{idempotencyKey}, takes: content(jsonType, ref("Change")), gives: written,
	}}
}

// flagged has flags, which a route takes as the parameters of its URL.
type flagged interface{ Flags(*pflag.FlagSet) }

// flagsOf returns the flags of x, which may be nil.
func flagsOf(x flagged) *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	if x != nil {
		x.Flags(flags)
	}
	return flags
}

// readURL sets the flags of x, which may be nil, to the parameters of a URL. An unknown one is an error.
func readURL(u *url.URL, x flagged) error {
	parameters, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return invalidf("the parameters: %v", err)
	}
	if plain, _ := url.QueryUnescape(u.RawQuery); !utf8.ValidString(u.Path) || !utf8.ValidString(plain) {
		return invalidf("the URL is not UTF-8")
	}
	flags := flagsOf(x)
	for name, values := range parameters {
		flag := flags.Lookup(name)
		if flag == nil {
			return invalidf("unknown parameter %.100q; expected %s", name, namesOf(flags))
		}
		for _, value := range values {
			if value == "" && flag.NoOptDefVal != "" { // ?closed
				value = flag.NoOptDefVal
			}
			if flag.Value.Set(value) != nil {
				return invalidf("%s %.100q: want %s", name, value, kinds[flag.Value.Type()].words)
			}
		}
	}
	return nil
}

func namesOf(flags *pflag.FlagSet) string {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// kinds describes the types of flags, for errors and for the OpenAPI file.
var kinds = map[string]struct {
	words  string
	schema object
}{
	"bool":        {"true or false", object{"type": "boolean"}},
	"uint32":      {"a whole number from 0", object{"type": "integer", "minimum": 0}},
	"duration":    {"a duration such as 30s", text},
	"string":      {"a text", text},
	"stringArray": {"a text", listOf(text)},
	"stringSlice": {"texts with commas between them", listOf(text)},
}
