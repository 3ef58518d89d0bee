package transpile

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

var flinkTexts = []rule{
	{"concat", "any any*", concat},
	{"upper", "text", ligatures.before(as(textType, "upper(replace($1, 'ß', 'SS'))"))},
	{"lower", "text", byContext.before(same(textType))},
	{"concat_ws", "text text text*", same(textType)},
	{"substring substr", "text int int?", substring},
	{"left right", "text int", textEnd},
	{"lpad rpad", "text int text", pad},
	{"replace", "text text text", replace},
	{"overlay", "text text int int?", overlay},
	{"instr", "text text", as(intType, "strpos($1, $2)")},
	{"locate", "text text", as(intType, "strpos($2, $1)")},
	{"startswith", "text text", as(booleanType, "starts_with($1, $2)")},
	{"endswith", "text text", as(booleanType, "ends_with($1, $2)")},
	{"split_index", "text text int", same(textType)},
	{"split_index", "text int int", as(textType, "split_index($1, chr(nullif_outside($2, 1, 255)), $3)")},
	{"split", "text text", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		if w.constant(args[1], "separator") == "" {
			return w.refuse(c, "", "SPLIT into characters")
		}
		return renamed(c, "string_to_array", arrayOf(textType), args...)
	}},
	{"translate", "text text text", as(textType, "translate($1, coalesce($2, ''), coalesce($3, ''))")},
	{"chr", "int", as(textType, "CASE WHEN $1 < 0 THEN '' ELSE chr($1 % 256) END")},
	{"ascii", "text", as(intType, // the first byte, with a sign
		"CASE WHEN ascii($1) < 128 THEN ascii($1) WHEN ascii($1) < 2048 THEN ascii($1) / 64 - 64 WHEN ascii($1) < 65536 THEN ascii($1) / 4096 - 32 ELSE ascii($1) / 262144 - 16 END")},
	{"hex", "int", as(textType, "upper(to_hex($1))")},
	{"hex", "text", as(textType, "upper(to_hex($1))")},
	{"sha1 sha224 sha256 sha384 sha512 to_base64 from_base64 url_encode", "text", same(textType)},
	{"url_decode", "text", as(textType, "TRY_CAST(url_decode($1) AS text)")},
	{"sha2", "text int", same(textType)},
	{"parse_url", "text text text?", same(textType)},
	{"is_digit", "text", as(booleanType, `($1 ~ '^\p{Nd}+$') IS TRUE`)},
	{"is_alpha", "text", as(booleanType, `($1 ~ '^\pL+$') IS TRUE`)},
	{"similar_to_escape", "text", javaSimilar},
	{"str_to_map", "text", as(textMap, "str_to_map($1, ',', '=')")},
	{"str_to_map", "text text text", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		return with(c, textMap, args[0], w.plainPattern(args[1]), w.plainPattern(args[2]))
	}},
	{"regexp", "text text", javaMatch},
	{"regexp_extract", "text text int?", javaExtract},
	{"regexp_substr", "text text", javaExtract},
	{"regexp_replace", "text text text", javaReplace},
}

var textMap = Type{kind: mapping, parts: []Type{textType, textType}}

func overlay(_ *rewriting, c *sql.Call, args []Typed) Typed {
	args = append(args, around(surrogates.guard(args[1]), intType, "length($1)"))[:4]
	return fill(c, textType, `CASE WHEN $2 IS NULL OR $4 IS NULL THEN NULL WHEN $3 <= 0 OR $3 > length($5) THEN $1
		WHEN $4 <= 0 THEN left($1, $3 - 1) || $2 ELSE overlay($1, $2, $3, $4) END`, append(args, surrogates.guard(args[0]))...)
}

var flinkJSON = []rule{
	{"json_value", "text text any? any?", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		for i := 2; i < len(args); i++ {
			args[i] = w.printed(args[i])
		}
		return with(c, textType, args...)
	}},
	{"json_query", "text text", as(textType, "CASE WHEN json_value($1, $2) IS NULL THEN nullif(json_query($1, $2)::text, 'null') END")},
	{"json_exists", "text text", as(booleanType, "json_exists($1, $2) AND json_query($1, $2)::text <> 'null'")},
	{"is_json", "text text", as(booleanType, "is_json($1, $2) IS TRUE")},
	{"json_object", "any any any*", jsonObject},
	{"json_array", "any any*", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		return w.builtText(with(c, textType, lists.Map(args, w.jsonMember)...))
	}},
	{"json_string", "any", func(w *rewriting, c *sql.Call, args []Typed) Typed {
		return fill(c, textType, "to_json($1)::text", w.jsonMember(args[0]))
	}},
}

// concat gives null if a part is null.
func concat(w *rewriting, c *sql.Call, args []Typed) Typed {
	x := w.printed(args[0])
	for _, next := range args[1:] {
		x = fill(c, textType, "$1 || $2", x, w.printed(next))
	}
	return x
}

func isPositive(x Typed) bool {
	n, ok := counted(x)
	return ok && n > 0
}

// substring takes 0 for the first position too, and counts negative ones from the end. A negative length gives null.
func substring(_ *rewriting, c *sql.Call, args []Typed) Typed {
	switch from, ok := counted(args[1]); {
	case ok && from == 0:
		args[1] = fill(c, intType, "1")
	case !ok || from < 0:
		args[0] = fill(c, textType, "CASE WHEN $2 < -length($1) THEN '' WHEN $2 < 0 THEN right($1, -$2) ELSE substr($1, $2) END", args...)
		args[1] = fill(c, intType, "1")
	}
	if len(args) == 3 {
		args[2] = unlessNegative(args[2])
	}
	return with(c, textType, args...)
}

func unlessNegative(n Typed) Typed {
	if isPositive(n) {
		return n
	}
	return around(n, n.Type, "nullif_outside($1, 0, 2147483647)")
}

// textEnd rewrites LEFT and RIGHT, which give nothing for a negative count.
func textEnd(_ *rewriting, c *sql.Call, args []Typed) Typed {
	if !isPositive(args[1]) {
		args[1] = around(args[1], intType, "CASE WHEN $1 < 0 THEN 0 ELSE $1 END")
	}
	return with(c, textType, args...)
}

func pad(_ *rewriting, c *sql.Call, args []Typed) Typed {
	if s, _ := written(args[2]); s == "" {
		args[2] = around(args[2], textType, "nullif($1, '')")
	}
	return with(c, textType, surrogates.guard(args[0]), unlessNegative(args[1]), surrogates.guard(args[2]))
}

// replace finds an empty text around every character.
func replace(_ *rewriting, c *sql.Call, args []Typed) Typed {
	if s, _ := written(args[1]); s != "" {
		return with(c, textType, args...)
	}
	// U+FFFF is no character, so it can mark those places.
	return fill(c, textType, `CASE WHEN $2 = '' THEN replace(regexp_replace($1, '', E'\uffff', 'g'), E'\uffff', $3) ELSE replace($1, $2, $3) END`, args...)
}

// jsonMember returns a value as Flink puts it into JSON. Only a call that builds JSON is not quoted.
func (w *rewriting) jsonMember(x Typed) Typed {
	built := x.Expr
	if cast, ok := built.(*sql.Cast); ok && cast.To.Name == "text" { // see builtText
		built = cast.X
	}
	switch {
	case x.Type.kind == integer, x.Type.kind == boolean, x.Type.kind == null:
		return x
	case sql.IsCall(built, "json_object", "json_array"):
		return Typed{built, x.Type}
	case x.Type.kind == text:
		return around(x, textType, "$1::text")
	case x.Type.kind == float:
		return around(w.toText(x), jsonType, "$1::json")
	case x.Type.kind == decimal:
		return around(x, jsonType, "$1::text::json")
	}
	return w.refuse(x.Expr, "a CAST to STRING", "%s in JSON", x.Type)
}

// jsonObject sorts the members by their names.
func jsonObject(w *rewriting, c *sql.Call, args []Typed) Typed {
	members := map[string]Typed{}
	for pair := range slices.Chunk(args, 2) {
		if len(pair) == 1 {
			return w.refuse(c, "JSON_OBJECT('a' VALUE x)", "name without a value")
		}
		members[w.constant(pair[0], "name")] = w.jsonMember(pair[1])
	}
	var sorted []Typed
	for _, name := range lists.SortedKeys(members) {
		sorted = append(sorted, quoted(c, name), members[name])
	}
	return w.builtText(with(c, textType, sorted...))
}

// builtText returns a call that builds JSON as the text that it is to Flink, which compares its bytes.
func (w *rewriting) builtText(call Typed) Typed {
	return around(call, textType, "$1::text")
}
