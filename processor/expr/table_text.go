package expr

import (
	"strings"
)

// textFunctions are those of texts.
var textFunctions = []function{
	{
		name: "len", usage: "len(text), in characters", takes: []Type{Text}, gives: Number, evaluate: fnLen,
		doc: "the length of the string", sql: []string{"length", "char_length", "character_length"},
	},
	{
		name: "lower", usage: "lower(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(strings.ToLower),
		doc: "the string converted to lower case", sql: []string{"lower"},
	},
	{
		name: "upper", usage: "upper(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(strings.ToUpper),
		doc: "the string converted to upper case", sql: []string{"upper"},
	},
	{
		name: "trim", usage: "trim(text) or trim(text, characters)",
		takes: []Type{Text, Text}, optional: 1, gives: Text, evaluate: trimming(strings.TrimFunc),
		doc: "the string without white space at its start and end. With a second argument, the characters in it are removed instead: " +
			"`trim(s, \"0x\")`",
		sql: []string{"btrim"}, inSQL: "also `trim`. By default they remove only spaces",
	},
	{
		name: "ltrim", usage: "ltrim(text) or ltrim(text, characters)",
		takes: []Type{Text, Text}, optional: 1, gives: Text, evaluate: trimming(strings.TrimLeftFunc),
		doc: "like `trim`, but only at the start of the string", sql: []string{"ltrim"}, inSQL: "by default it removes only spaces",
	},
	{
		name: "rtrim", usage: "rtrim(text) or rtrim(text, characters)",
		takes: []Type{Text, Text}, optional: 1, gives: Text, evaluate: trimming(strings.TrimRightFunc),
		doc: "like `trim`, but only at the end of the string", sql: []string{"rtrim"}, inSQL: "by default it removes only spaces",
	},
	{
		name: "lpad", usage: "lpad(text, length) or lpad(text, length, fill)",
		takes: []Type{Text, Integer, Text}, optional: 1, gives: Text,
		evaluate: padding(true),
		doc:      "the string padded on the left to the given length, by default with spaces. A longer string is truncated", sql: []string{"lpad"},
	},
	{
		name: "rpad", usage: "rpad(text, length) or rpad(text, length, fill)",
		takes: []Type{Text, Integer, Text}, optional: 1, gives: Text,
		evaluate: padding(false),
		doc:      "the string padded on the right to the given length, by default with spaces. A longer string is truncated", sql: []string{"rpad"},
	},
	{
		name: "left", usage: "left(text, count)", takes: []Type{Text, Integer}, gives: Text, evaluate: counting(left),
		doc: "the first count characters. A negative count removes characters from the end: `left(s, -3)` returns all but the last three",
		sql: []string{"left"},
	},
	{
		name: "right", usage: "right(text, count)", takes: []Type{Text, Integer}, gives: Text, evaluate: counting(right),
		doc: "the last count characters. A negative count removes characters from the start: `right(s, -3)` returns all but the first three",
		sql: []string{"right"},
	},
	{
		name: "substring", usage: "substring(text, from) or substring(text, from, count)",
		takes: []Type{Text, Integer, Integer}, optional: 1, gives: Text, evaluate: counting(substring),
		doc: "the count characters that begin at position from, or all the rest if count is omitted. Positions outside the string are " +
			"ignored",
		sql: []string{"substr"}, inSQL: "also `substring(s FROM 1 FOR 3)`. They count from 1",
	},
	{
		name: "position", usage: "position(text, part)", takes: []Type{Text, Text}, gives: Number, numbers: Integers, evaluate: fnPosition,
		doc: "the position of the first occurrence of part, or -1 if there is none",
		sql: []string{"strpos"}, inSQL: "also `position(part IN s)`. They count from 1, and return 0 if there is none",
	},
	{
		name: "split", usage: "split(text, separator) or split(text, separator, index)",
		takes: []Type{Text, Text, Number}, optional: 1, gives: Text, prepare: prepareSplit,
		doc: "the string split at each separator, as a list. With an index, only that part: 0 is the first and -1 the last, and a part that" +
			" does not exist is `\"\"`",
		inSQL: "`split_part(s, '/', 1)`, `string_to_array`",
	},
	{
		name: "replace", usage: "replace(text, old, new)", takes: []Type{Text, Text, Text}, gives: Text,
		evaluate: fnReplace,
		doc:      "the string with every occurrence of old replaced by new", sql: []string{"replace"},
	},
	{
		name: "concat", usage: "concat(x, y, ...)",
		takes: []Type{Bool | Number | Text}, folds: true, nulls: true, gives: Text,
		evaluate: fnConcat,
		doc:      "the arguments converted to strings and concatenated. Null arguments are ignored",
		sql:      []string{"concat"}, inSQL: "`a \\|\\| b` is `a + b` in a job file",
	},
	{
		name: "like", usage: "like(text, pattern)", takes: []Type{Text, Text}, gives: Bool, prepare: prepareLike,
		doc: "true if the whole string matches the pattern, in which `%` matches any sequence of characters, `_` matches one character, and" +
			" `\\` escapes the next character",
		inSQL: "`LIKE`, `ILIKE`, also with `ESCAPE`",
	},
	{
		name: "split_at", usage: "split_at(text, separator, index)",
		takes: []Type{Text, Text, Integer}, gives: Text | Null, evaluate: fnSplitAt,
		doc: "the part at the given index after splitting the string at each separator, or null if there is no such part. The first part " +
			"has index 0",
		sql: []string{"split_index"},
	},
	{
		name: "split_pairs", usage: "split_pairs(text, pair separator, key separator)",
		takes: []Type{Text, Text, Text}, gives: List, evaluate: fnSplitPairs,
		doc: "key-value pairs parsed into a list of alternating keys and values: `split_pairs(\"a=1,b\", \",\", \"=\")` returns \"a\", \"1\", \"b\" and" +
			" null",
		sql: []string{"str_to_map"}, inSQL: "it returns a map",
	},
	{
		name: "reverse", usage: "reverse(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(reverse),
		doc: "the string with its characters in reverse order", sql: []string{"reverse"},
	},
	{
		name: "repeat", usage: "repeat(text, count)", takes: []Type{Text, Integer}, gives: Text,
		evaluate: counting(repeat),
		doc:      "the string repeated count times", sql: []string{"repeat"},
	},
	{
		name: "initcap", usage: "initcap(text)", takes: []Type{Text}, gives: Text, evaluate: textFunction(initcap),
		doc: "the string with the first letter of each word in upper case and the rest in lower case. A word is a sequence of ASCII letters" +
			" and digits",
		sql: []string{"initcap"},
	},
	{
		name: "translate", usage: "translate(text, from, to)",
		takes: []Type{Text, Text, Text}, gives: Text,
		evaluate: fnTranslate,
		doc: "the string with each character of from replaced by the corresponding character of to, or removed if there is none: " +
			"`translate(\"abc\", \"abc\", \"xy\")` is `\"xy\"`",
		sql: []string{"translate"},
	},
	{
		name: "chr", usage: "chr(code)", takes: []Type{Integer}, gives: Text, evaluate: fnChr,
		doc: "the character with the given Unicode code point", sql: []string{"chr"},
	},
	{
		name: "codepoint", usage: "codepoint(text)",
		takes: []Type{Text}, gives: Number, numbers: Integers, evaluate: fnCodepoint,
		doc: "the Unicode code point of the first character", sql: []string{"ascii"},
	},
	{
		name: "hex", usage: "hex(integer)", takes: []Type{Number}, gives: Text, evaluate: fnHex,
		doc: "the integer as a hexadecimal string", inSQL: "`to_hex`",
	},
	{
		name: "digest", usage: `digest(text, "sha256")`, takes: []Type{Text, Text}, gives: Text, prepare: prepareDigest,
		doc:   "the hash of the string, in hexadecimal. The other algorithms are `md5`, `sha1`, `sha224`, `sha384` and `sha512`",
		inSQL: "`md5(s)`, `sha256(s)` and so on; `sha2(s, 256)`",
	},
	{
		name: "encode", usage: `encode(text, "base64")`, takes: []Type{Text, Text}, gives: Text, prepare: prepareEncode,
		doc: "the string in the given encoding: `base64`, `hex` or `url`", inSQL: "`to_base64`, `to_hex`, `url_encode`",
	},
	{
		name: "decode", usage: `decode(text, "base64")`, takes: []Type{Text, Text}, gives: Text, prepare: prepareDecode,
		doc: "the string decoded from the given encoding; the inverse of `encode`", inSQL: "`from_base64`, `url_decode`",
	},
	{
		name: "to_bytes", subject: "a cast to bytea", usage: "to_bytes(text)", takes: []Type{Text}, gives: Text, evaluate: fnToBytes,
		doc: "bytes, which are strings such as `\\x01ff`. A backslash in the text begins an escape", inSQL: "`s::bytea`",
	},
	{
		name: "encode_bytes", subject: "encode or convert_from", usage: `encode_bytes(bytes, "hex")`,
		takes: []Type{Text, Text}, gives: Text, prepare: prepareEncodeBytes,
		doc: "the bytes as `base64`, `escape`, `hex` or `utf8`", inSQL: "`encode`, `convert_from`",
	},
	{
		name: "decode_bytes", subject: "decode", usage: `decode_bytes(text, "hex")`, takes: []Type{Text, Text}, gives: Text, prepare: prepareDecodeBytes,
		doc: "the inverse of `encode_bytes`", inSQL: "`decode`, `convert_to`",
	},
	{
		name: "digest_bytes", usage: `digest_bytes(bytes, "sha256")`, takes: []Type{Text, Text}, gives: Text, prepare: prepareDigestBytes,
		doc: "like `digest`, from bytes to bytes", inSQL: "`sha256(b)` and so on, `digest`",
	},
	{
		name: "format_number", usage: `format_number(x, "FM990.00")`, takes: []Type{Number, Text}, gives: Text, prepare: prepareFormatNumber,
		doc: "x in a pattern of PostgreSQL, with `9`, `0`, `,`, `.`, `FM`, `S`, `MI` and `PR`", inSQL: "`to_char`",
	},
}

// jsonFunctions are those of JSON in texts.
var jsonFunctions = []function{
	{
		name: "json_value", usage: `json_value(text, "$.a[0]")`,
		takes: []Type{Text, Text}, gives: Text | Null, prepare: atPath(jsonScalar),
		doc:   "the string, number or boolean at the path, as a string. An object or an array gives null",
		inSQL: "the same, also with `RETURNING` and `DEFAULT`",
	},
	{
		name: "json_query", usage: `json_query(text, "$.a[0]")`,
		takes: []Type{Text, Text}, gives: Text | Null, prepare: atPath(normalJSON),
		doc: "the value at the path, as JSON", sql: []string{"json_query"}, inSQL: "also used by `json_exists`",
	},
	{
		name: "parse_json", usage: "parse_json(text)", takes: []Type{Text}, gives: Text, evaluate: fnParseJSON,
		doc: "the text as JSON. Unlike the others, it fails for invalid JSON", inSQL: "`s::jsonb`",
	},
	{
		name: "json_get", usage: "json_get(text, name or index)",
		takes: []Type{Text, Text | Number}, gives: Text | Null, evaluate: fnJSONGet,
		doc:   "the object's field with that name, or the array's element at that index, as JSON",
		inSQL: "`s -> 'a'`, `s #> '{a,b}'`, `jsonb_extract_path`",
	},
	{
		name: "json_text", usage: "json_text(text)", takes: []Type{Text}, gives: Text | Null, evaluate: ofJSON(jsonText),
		doc:   "the JSON value as a string: a JSON string loses its quotes, JSON's `null` becomes null, and any other value is unchanged",
		inSQL: "`->>` and `#>>` of a `json`",
	},
	{
		name: "json_type", usage: "json_type(text)", takes: []Type{Text}, gives: Text | Null, evaluate: ofJSON(jsonType),
		doc: "the type of the JSON value: `object`, `array`, `string`, `number`, `boolean` or `null`",
		sql: []string{"json_typeof"}, inSQL: "also `jsonb_typeof`, and used by `IS JSON`",
	},
	{
		name: "json_length", usage: "json_length(text)",
		takes: []Type{Text}, gives: Number | Null, numbers: Integers, evaluate: ofJSON(jsonLength),
		doc: "the number of elements in a JSON array", sql: []string{"json_array_length"}, inSQL: "also `jsonb_array_length`",
	},
	{
		name: "json_items", usage: "json_items(text, true or false)",
		takes: []Type{Text, Bool}, gives: List | Null, evaluate: fnJSONItems,
		doc: "the elements of a JSON array, as a list. They are JSON if the second argument is `false`, and converted as by `json_text` if " +
			"it is `true`",
		inSQL: "`json_items(s)` and `json_items_text(s)`, for use with `UNNEST`",
	},
	{
		name: "json_entries", usage: "json_entries(text, true or false)",
		takes: []Type{Text, Bool}, gives: List | Null, evaluate: fnJSONEntries,
		doc: "likewise, an object's (name, value) pairs", inSQL: "`json_entries`, `json_entries_text`, `json_names`",
	},
	{
		name: "json_select", subject: "jsonb_path_query", usage: `json_select(text, "$.a[*].b")`,
		takes: []Type{Text, Text}, gives: List, prepare: prepareJSONSelect,
		doc: "all values at a lax path of names, indexes and `[*]`", inSQL: "`jsonb_path_query_array`, `_first`, `jsonb_path_exists`",
	},
	{
		name: "json_without", subject: "-", usage: "json_without(text, names)",
		takes: []Type{Text, aList}, gives: Text, evaluate: fnJSONWithout,
		doc: "the object or array without those fields or strings", inSQL: "`s - 'a'`",
	},
	{
		name: "json_set", subject: "jsonb_set", usage: "json_set(text, names, value)",
		takes: []Type{Text, aList, Text}, gives: Text, evaluate: fnJSONSet,
		doc: "the JSON with a new value at that path", inSQL: "`jsonb_set`",
	},
	{
		name: "json_strip_nulls", usage: "json_strip_nulls(text)",
		takes: []Type{Text}, gives: Text, evaluate: fnJSONStripNulls,
		doc: "the JSON without fields that are null", sql: []string{"json_strip_nulls"},
	},
	{
		name: "json_keys", usage: "json_keys(text)", takes: []Type{Text}, gives: List | Null, evaluate: fnJSONKeys,
		doc: "the list of strings that PostgreSQL's operator `?` searches: the keys of an object, the string elements of an array, or a " +
			"JSON string itself",
		sql: []string{"json_keys"},
	},
	{
		name: "json_contains", usage: "json_contains(text, part)",
		takes: []Type{Text, Text}, gives: Bool | Null, evaluate: fnJSONContains,
		doc: "true if the first JSON value contains the second, like PostgreSQL's operator `@>`. It fails if it would have to compare more " +
			"than 64 MiB",
		sql: []string{"json_contains"},
	},
	{
		name: "to_json", usage: `to_json(x) or to_json(x, "[j]")`,
		takes: []Type{anything, Text}, optional: 1, nulls: true, gives: Text,
		evaluate: fnToJSON, prepare: prepareToJSON,
		doc:   "x converted to JSON. Null becomes JSON's `null`. A pattern marks parts that are JSON already: `[j]` all elements, `(_j)` a row's second field. `{_j}` also names its fields `f1` and `f2`",
		inSQL: "`to_json(x)`, `to_jsonb`, `row_to_json`, and used by `jsonb_build_object`, `jsonb_build_array`, `json_object` and `json_array`",
	},
	{
		name: "json_canonical", subject: "a comparison", usage: `json_canonical(x, "[j]")`,
		takes: []Type{anything, Text}, optional: 1, gives: Text, prepare: rewriting(CanonicalJSON),
		doc: "one spelling for all equal JSON. Invalid JSON is unchanged. The pattern is optional", inSQL: "used by `=` and keys",
	},
	{
		name: "json_sort_key", subject: "a comparison", usage: `json_sort_key(x, "[j]")`,
		takes: []Type{anything, Text}, optional: 1, gives: Text, prepare: rewriting(sortKeyOfJSON),
		doc: "likewise, a string that sorts as `jsonb` does", inSQL: "used by `<` and `ORDER BY`",
	},
	{
		name: "jsonb_string", subject: "a cast of jsonb to text", usage: "jsonb_string(text)", takes: []Type{Text}, gives: Text, evaluate: fnJSONBString,
		doc:   "the JSON as PostgreSQL prints a `jsonb`: with spaces, and with the shortest names first. Invalid JSON is unchanged",
		inSQL: "`s::text`",
	},
	{
		name: "jsonb_text", subject: "->>", usage: "jsonb_text(text)", takes: []Type{Text}, gives: Text | Null, evaluate: fnJSONBText,
		doc: "like `json_text`, but other values than strings are printed as by `jsonb_string`", inSQL: "`s ->> 'a'`, `#>>`, `jsonb_extract_path_text`",
	},
	{
		name: "json_spaced", usage: "json_spaced(text)", takes: []Type{Text}, gives: Text | Null,
		evaluate: fnJSONSpaced, sql: []string{"json_spaced"},
		doc: "like `json_text`, but objects and arrays are printed as in RisingWave", inSQL: "used by its `->>`",
	},
	{
		name: "json_pair", subject: "jsonb_object_agg", usage: "json_pair(name, text)",
		takes: []Type{Text | Null, Text | Null}, nulls: true, gives: Text, evaluate: fnJSONPair,
		doc: "an object of one field. A null name is an error", inSQL: "used by `jsonb_object_agg`",
	},
	{
		name: "json_concat", usage: "json_concat(list)",
		takes: []Type{aList}, gives: Text | Null, evaluate: ofList(fnJSONConcat),
		doc: "JSON objects merged, or other JSON joined into an array. Invalid JSON is an error", inSQL: "`a \\|\\| b`",
	},
}

// patternFunctions are those of regular expressions.
var patternFunctions = []function{
	{
		name: "matches", usage: `text matches "pattern"`, takes: []Type{Text, Text}, gives: Bool, prepare: prepareMatches,
		doc:   "true if the pattern matches anywhere in the string. This is an operator",
		inSQL: "`s ~ 'pattern'`, `~*`, `regexp_like`, `SIMILAR TO`",
	},
	{
		name: "extract", usage: `extract(text, "pattern") or extract(text, "pattern", group)`,
		takes: []Type{Text, Text, Number}, optional: 1, gives: Text | Null, prepare: prepareExtract,
		doc: "the first capture group of the first match, or the whole match if the pattern has no group, or null if nothing matches. A " +
			"third argument selects another group",
		inSQL: "`substring(s FROM 'pattern')`, `regexp_extract`",
	},
	{
		name: "extract_all", subject: "regexp_matches", usage: `extract_all(text, "pattern", limit)`,
		takes: []Type{Text, Text, Number}, optional: 1, gives: List, prepare: prepareExtractAll,
		doc: "a list of each match's groups. The limit is optional", inSQL: "`regexp_match`, `regexp_matches`",
	},
	{
		name: "regexp_replace", usage: `regexp_replace(text, "pattern", "replacement")`,
		takes: []Type{Text, Text, Text, Number}, optional: 1, gives: Text, prepare: prepareRegexpReplace,
		doc: "the string with every match replaced. A fourth argument limits the number of replacements. In the replacement, `$0` to `$9` " +
			"insert capture groups, and `$$` inserts `$`",
		inSQL: "the same, but a group is written `\\1`, and only the first match is replaced unless you pass the flag `'g'`",
	},
}
