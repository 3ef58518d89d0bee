package expr

// listFunctions are those of choices and lists.
var listFunctions = []function{
	{
		name: coalesceName, usage: coalesceUsage,
		doc: "the first argument that is not null", sql: []string{"coalesce"},
	},
	{
		name: "isnull", usage: "isnull(x)", takes: []Type{anything}, nulls: true, gives: Bool, evaluate: fnIsNull,
		doc: "true if x is null, and otherwise false", inSQL: "`x IS NULL`",
	},
	{
		name: "same", usage: "same(x, y)", takes: []Type{anything, anything}, nulls: true, gives: Bool, evaluate: fnSame,
		doc: "true if x equals y or both are null, and otherwise false", inSQL: "`x IS NOT DISTINCT FROM y`",
	},
	{
		name: "nullif", usage: "nullif(x, y)", takes: []Type{anything, anything}, nulls: true, evaluate: fnNullIf, prepare: givesOne,
		doc: "null if x equals y, and otherwise x", inSQL: sameInSQL,
	},
	{
		name: "within", usage: "within(x, least, most)",
		takes: []Type{Number, Number, Number}, gives: Number | Null, evaluate: fnWithin,
		doc: "x if it is between the two bounds, and otherwise null", sql: []string{"nullif_outside"},
	},
	{
		name: "try", usage: "try(x)", takes: []Type{anything}, nulls: true, prepare: givesOne,
		doc:   "x, or null if evaluating x fails. A field whose value does not match its column's declared type is still an error",
		inSQL: "`TRY_CAST(x AS BIGINT)`, which also checks the precision of a decimal",
	},
	{
		name: "if_defined", usage: "if_defined(x)", takes: []Type{anything}, nulls: true, prepare: givesOne,
		doc: "x, or null if evaluating x fails with a division by zero, an overflow, an argument outside a function's domain, or a string " +
			"that is not a valid number or time. Other errors, such as a string that is too long, are still errors",
		sql: []string{"if_defined"},
	},
	{
		name: copiedName, usage: "copied(x)", takes: []Type{anything}, nulls: true, prepare: givesOne,
		doc:   "x. If it only converts a field that has a [special value](types.md#special-values), that value as a string",
		inSQL: "used for a column that is only selected",
	},
	{
		name: "deduplicate", usage: "deduplicate(list)", takes: []Type{Null | List}, gives: List, evaluate: fnDeduplicate,
		doc: "the list without duplicates. The first occurrence of each item is kept", sql: []string{"array_distinct"},
	},
	{
		name: "uncut", usage: "uncut(list, count)", takes: []Type{Null | List, Integer}, gives: List, evaluate: fnUncut,
		subject: "string_agg, listagg or array_agg",
		doc:     "the list unchanged. It fails if the list has fewer than count items, which detects a list that an aggregate has truncated",
		sql:     []string{"uncut"}, inSQL: "used by `string_agg`",
	},
	{
		name: "nulls_last", subject: "an ORDER BY", usage: "nulls_last(list)", takes: []Type{Null | List}, gives: List, evaluate: fnNullsLast,
		doc: "a list that sorts as if null items were the greatest", inSQL: "used by `ORDER BY`",
	},
	{
		name: "descending", subject: "an ORDER BY", usage: "descending(x)", takes: []Type{anything}, gives: anything, evaluate: fnDescending,
		doc: "a value that sorts in the opposite order", inSQL: "used by `ORDER BY`",
	},
	{
		name: "hash_bucket", usage: "hash_bucket(list, n)",
		takes: []Type{Null | List, Integer}, gives: Number, numbers: Integers, evaluate: fnHashBucket,
		doc: "a hash of the list, from 0 to n - 1", sql: []string{"hash_bucket"}, inSQL: "used by joins without an equality",
	},
	{
		name: "least", usage: "least(x, y, ...)",
		takes: []Type{Null | Number | Text}, folds: true, nulls: true, prepare: prepareExtreme(-1),
		doc: "the smallest of some numbers, strings or times. Null arguments are ignored", sql: []string{"least"},
	},
	{
		name: "greatest", usage: "greatest(x, y, ...)",
		takes: []Type{Null | Number | Text}, folds: true, nulls: true, prepare: prepareExtreme(1),
		doc: "the largest of some numbers, strings or times. Null arguments are ignored", sql: []string{"greatest"},
	},
	{
		name: rowName, usage: "row(x, y, ...)",
		doc: "a [list](aggregates.md#rows-and-lists) of the arguments. `x[0]` is the first item of the list x",
		sql: []string{"row"}, inSQL: "there the first item is `x[1]`",
	},
	{
		name: "index_of", usage: "index_of(list, x)",
		takes: []Type{Null | List, anything}, gives: Number, numbers: Integers, evaluate: fnIndexOf,
		doc: "the position of the first item that equals x, or -1 if there is none",
		sql: []string{"array_position"}, inSQL: "it counts from 1. Also used by `RANK()`",
	},
	{
		name: "object", usage: "object(row(name, value, ...))", takes: []Type{aList}, gives: List, evaluate: ofList(fnObject),
		doc:   "an [object](fields.md#nested-columns) built from a list of alternating field names and values",
		inSQL: "a cast of `ROW(...)` to a row type",
	},
	{
		name: "map_of", usage: "map_of(row(name, value, ...))", takes: []Type{aList}, gives: List, evaluate: ofList(fnMapOf),
		doc: "a map built from a list of alternating keys and values. It is an object sorted by key, and the last value of a repeated key " +
			"wins",
		inSQL: "`MAP['a', 1]`",
	},
	{
		name: "member", usage: "member(object, name)", takes: []Type{aList, Text}, gives: anything, evaluate: fnMember,
		doc: "the value of the object's field with that name, or null if there is none", inSQL: "`r.a`, `m['a']`",
	},
	{
		name: "entries", usage: "entries(object)", takes: []Type{aList}, gives: List,
		evaluate: fnEntries,
		doc:      "the object's fields, as a list of (name, value) pairs", inSQL: "used by `UNNEST` of a map",
	},
	{
		name: "size", usage: "size(list)", takes: []Type{aList}, gives: Number, numbers: Integers, evaluate: ofList(fnSize),
		doc: "the number of items in a list, or of fields in an object", sql: []string{"cardinality"},
	},
	{
		name: "list", usage: "list(x)", takes: []Type{aList}, gives: List, evaluate: ofList(fnList),
		doc: "x unchanged. It fails unless x is a list or an object",
	},
	{
		name: "chain", usage: "chain(list, list)", takes: []Type{aList, aList}, gives: List,
		evaluate: ofList(fnChain),
		doc:      "the concatenation of two lists",
	},
	{
		name: "slice", usage: "slice(list, first, last)", takes: []Type{aList, Number, Number}, gives: List, evaluate: ofList(fnSlice),
		doc: "the items at those positions, from 1", inSQL: "`x[2:3]`",
	},
	{
		name: "numbered", usage: "numbered(list)", takes: []Type{aList}, gives: List,
		evaluate: ofList(fnNumbered),
		doc:      "a list of (item, position) pairs, with positions that begin at 1", inSQL: "`UNNEST(...) WITH ORDINALITY`",
	},
	{
		name: "pluck", usage: "pluck(list, index)", takes: []Type{aList, Number}, gives: List, evaluate: ofList(fnPluck),
		doc:   "for a list of lists, the item at the given position of each inner list: `pluck(list, 0)` returns all their first items",
		inSQL: "used by `map_keys` and `map_values`",
	},
	{
		name: eachName, subject: "a cast of an array", usage: `each(list, "item + 1")`, takes: []Type{aList, Text}, gives: List, prepare: prepareEach,
		doc: "the values of an expression for each `item` of the list", inSQL: "`a::text[]`",
	},
	{
		name: "compact", usage: "compact(list)", takes: []Type{aList}, gives: List, evaluate: ofList(fnCompact),
		doc: "the list without its null items", sql: []string{"array_compact"},
	},
	{
		name: "without", usage: "without(list, x)",
		takes: []Type{Null | List, anything}, nulls: true, gives: List | Null, evaluate: fnWithout,
		doc: "the list without the items that equal x, which may be null", sql: []string{"array_remove"},
	},
	{
		name: "flatten", usage: "flatten(list of lists)", takes: []Type{aList}, gives: List, evaluate: ofList(fnFlatten),
		doc: "the concatenation of all inner lists. An inner list that is null is skipped", sql: []string{"array_flatten"},
	},
	{
		name: "among", usage: "among(list, list)", takes: []Type{aList, aList}, gives: List, evaluate: ofList(fnAmong),
		doc: "the items of the first list that also occur in the second list, without nulls", sql: []string{"array_among"},
	},
	{
		name: "first_null", usage: "first_null(list)",
		takes: []Type{aList}, gives: Number, numbers: Integers, evaluate: ofList(fnFirstNull),
		doc: "the position of the first null item, or -1 if there is none",
		sql: []string{"null_position"}, inSQL: "it counts from 1, and returns null if there is none",
	},
	{
		name: "characters", usage: "characters(text)", takes: []Type{Text}, gives: List, evaluate: fnCharacters,
		doc: "the string split into a list of its characters", sql: []string{"characters"},
	},
	{
		name: "join_items", usage: "join_items(list, separator)",
		takes: []Type{aList, Text, Text}, optional: 1, gives: Text,
		evaluate: ofList(fnJoinItems),
		doc: "the items joined into one string, with the separator between them. Null items are skipped, unless a third argument gives a " +
			"string to write in their place",
		sql: []string{"array_join", "array_to_string"},
	},
	{
		name: "steps", usage: "steps(first, last, step)",
		takes: []Type{Number, Number, Number}, gives: List, evaluate: fnSteps,
		doc:   "the integers from first to last in increments of step, like `generate_series`, as a list of at most 10,000 items",
		inSQL: "used by `HOP`",
	},
	{
		name: "series", subject: "generate_series", usage: "series(first, last, step)",
		takes: []Type{Number, Number, anything}, gives: List, evaluate: fnSeries,
		doc: "likewise, also downwards. The step `row(months, ms)` makes times of microseconds", inSQL: "`series_array`",
	},
}
