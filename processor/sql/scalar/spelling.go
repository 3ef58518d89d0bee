package scalar

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
)

var spellingFunctions = map[string]function{
	"md5":         {"md5(s)", []Kind{Text}, 0, coded("digest", "md5")},
	"sha1":        {"sha1(s)", []Kind{Text}, 0, coded("digest", "sha1")},
	"sha224":      {"sha224(s)", []Kind{Text}, 0, coded("digest", "sha224")},
	"sha256":      {"sha256(s)", []Kind{Text}, 0, coded("digest", "sha256")},
	"sha384":      {"sha384(s)", []Kind{Text}, 0, coded("digest", "sha384")},
	"sha512":      {"sha512(s)", []Kind{Text}, 0, coded("digest", "sha512")},
	"sha2":        {"sha2(s, 256)", []Kind{Text, Int}, 0, sha2},
	"to_base64":   {"to_base64(s)", []Kind{Text}, 0, coded("encode", "base64")},
	"from_base64": {"from_base64(s)", []Kind{Text}, 0, coded("decode", "base64")},
	"url_encode":  {"url_encode(s)", []Kind{Text}, 0, coded("encode", "url")},
	"url_decode":  {"url_decode(s)", []Kind{Text}, 0, coded("decode", "url")},
	"to_hex":      {"to_hex(n) or to_hex(s)", []Kind{Any}, 0, toHex},
	"ends_with":   {"ends_with(s, suffix)", []Kind{Text, Text}, 0, endsWith},
	"overlay":     {"overlay(s PLACING part FROM from FOR count)", []Kind{Text, Text, Int, Int}, 1, overlay},
	"like_escape": {"s LIKE 'pattern' ESCAPE '!'", []Kind{Text, Text}, 0, likeEscape},
	"parse_url":   {"parse_url(s, 'HOST') or parse_url(s, 'QUERY', 'name')", []Kind{Text, Text, Text}, 1, parseURL},

	"similar_to_escape": {"s SIMILAR TO 'pattern'", []Kind{Text}, 0, similarPattern},
	"octet_length":      {"octet_length(s)", []Kind{Text}, 0, means("length(to_hex($1)) / 2")},
	"bit_length":        {"bit_length(s)", []Kind{Text}, 0, means("8 * octet_length($1)")},
}

// coded writes a call whose second argument names a code.
func coded(function, code string) writer {
	return func(_ *translator, _ *sql.Call, args []Expr) Expr {
		return Call(function, Type{Kind: Text}, args[0], Quoted(code))
	}
}

func sha2(t *translator, c *sql.Call, args []Expr) Expr {
	bits, _ := integer(args[1])
	if !slices.Contains([]int64{224, 256, 384, 512}, bits) {
		return t.fail(c.Args[1], sql.WrongValue, "224, 256, 384 or 512", "sha2 has no such length")
	}
	return coded("digest", "sha"+strconv.FormatInt(bits, 10))(t, c, args)
}

func toHex(t *translator, c *sql.Call, args []Expr) Expr {
	if args[0].Type.Kind == Int {
		return Call("hex", Type{Kind: Text}, args...)
	}
	return Call("encode", Type{Kind: Text}, t.require(c.Args[0], args[0], Text, "the argument of to_hex"), Quoted("hex"))
}

func endsWith(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Infix(args[0], "endsWith", args[1], boolean)
}

func overlay(t *translator, c *sql.Call, args []Expr) Expr {
	return t.formula(c, "substr($1, 1, $3 - 1) || $2 || substr($1, $3 + $4)", append(args, Call("len", Type{Kind: Int}, args[1]))...)
}

// likeEscape writes a pattern with the backslash in place of its own escape.
func likeEscape(t *translator, c *sql.Call, args []Expr) Expr {
	switch escape := t.constant(c.Args[1], "an escape"); {
	case escape == `\`:
		return args[0]
	case escape == "":
		return t.formula(c, `replace($1, '\', '\\')`, args...)
	case utf8.RuneCountInString(escape) > 1:
		return t.fail(c.Args[1], sql.WrongValue, "one character", "the escape is '%s'", strict.Shorten(escape))
	default:
		swap := strings.NewReplacer(escape+escape, `\`+escape, escape+`\`, `\\`, escape, `\`, `\`, `\\`)
		return Quoted(swap.Replace(t.constant(c.Args[0], "a pattern with ESCAPE")))
	}
}

var similarPart = regexp.MustCompile(`\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]|[%_.^$]`)

// similarPattern writes a pattern of SIMILAR TO as a regular expression.
func similarPattern(t *translator, c *sql.Call, _ []Expr) Expr {
	others := map[string]string{"%": ".*", "_": ".", ".": `\.`, "^": `\^`, "$": `\$`}
	pattern := similarPart.ReplaceAllStringFunc(t.constant(c.Args[0], "a pattern"), func(part string) string { return cmp.Or(others[part], part) })
	return Quoted("^(?:" + pattern + ")$")
}

func strToMap(_ *translator, _ *sql.Call, args []Expr) Expr {
	return Call("map_of", sqltype.ListOf(MapForm, Type{Kind: Text}, Type{Kind: Text}), Call("split_pairs", Type{Kind: List}, args...))
}

const (
	urlScheme    = `^(?i:https?|ftp|file|mailto):`
	urlAuthority = urlScheme + `(?://[^/?#]*)?`
)

// urlParts has a regular expression for each part of a URL. Its first group is that part.
var urlParts = map[string]string{
	"PROTOCOL":  `^(?i)(https?|ftp|file|mailto):`,
	"HOST":      urlScheme + `//(?:[^/?#@]*@)?(\[[^\]]*\]|[^/?#:]*)`,
	"AUTHORITY": urlScheme + `//([^/?#]*)`,
	"USERINFO":  urlScheme + `//([^/?#@]*)@`,
	"PATH":      urlAuthority + `([^?#]*)`,
	"FILE":      urlAuthority + `([^#]*)`,
	"QUERY":     urlScheme + `[^?#]*\?([^#]*)`,
	"REF":       urlScheme + `[^#]*#((?s).*)`,
}

func parseURL(t *translator, c *sql.Call, args []Expr) Expr {
	typ := Type{Kind: Text}
	part := t.constant(c.Args[1], "a part")
	x := Call("extract", typ, Call("trim", typ, args[0]), Quoted(urlParts[part]))
	switch {
	case urlParts[part] == "", len(args) == 3 && part != "QUERY":
		return t.fail(c.Args[1], sql.WrongValue, "'PROTOCOL', 'HOST', 'AUTHORITY', 'USERINFO', 'PATH', 'FILE', 'REF', or 'QUERY' and perhaps a name", "a URL has no such part")
	case len(args) == 3:
		return Call("extract", typ, x, Quoted(`(?:&|^)`+regexp.QuoteMeta(t.constant(c.Args[2], "a name"))+`=([^&]*)`))
	case part == "PROTOCOL":
		return Call("lower", typ, x)
	}
	return x
}
