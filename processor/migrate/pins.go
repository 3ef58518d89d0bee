package migrate

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
)

// EditionPin marks a job whose sinks and parallelism have today's defaults.
const EditionPin = "edition"

// MayBeAdded reports whether a release has added a pin to a running job whose new file needed it.
func MayBeAdded(name string) bool {
	return strings.HasPrefix(name, "sink.") || strings.HasPrefix(name, "syntax.")
}

// brought lists the pins that each format has brought, as NAME for version 1 and NAME/VERSION for later ones. The encoding of a catalog's
// entry names the highest format of its pins, so no line ever changes.
var brought = map[uint32]string{
	2: `aggregate.max/2 aggregate.min/2 expression/2 format.csv/2 time/2 zones`,
	3: `max_past`,
	4: `process`,
	5: `envelope explode fold format.avro format.protobuf pipe record sink.files sink.filtered sink.global sink.kafka.format sink.postgres
		sink.session sink.webhook window`,
	7: `connect envelope/2 explode/2 fold/2 format.avro/2 format.protobuf/2 row_order sink.kafka.partition_by syntax.aliases syntax.lists`,
	8: `aggregate.approx_distinct aggregate.argmax aggregate.argmin aggregate.bottomn aggregate.collect aggregate.quantile aggregate.topk
		aggregate.topn aggregate_where columns connect/2 format.avro/3 format.protobuf/3 function.add_months function.bin_time function.concat
		function.day function.decimal function.div function.extract function.format_time function.from_zone function.greatest function.hour
		function.isnull function.least function.left function.like function.lpad function.ltrim function.matches function.millis function.minute
		function.month function.null function.nullif function.parse_time function.position function.quarter function.regexp_replace function.replace
		function.right function.round.more function.round_even function.row function.rpad function.rtrim function.same function.second function.sign
		function.split function.sqrt function.substring function.timestamp function.to_zone function.trim.more function.truncate_time function.week
		function.weekday function.year function.yearday months no_key not_null nulls show`,
	9:  `start`,
	10: `copy function.index_of join select stages syntax.forever table unique`,
	12: `sink.pulsar sink.valkey`,
	13: `aggregate.quantile/2 busy_key computed_select empty_total event_order format.csv/3 function.decimal/2 function.fit_time function.mean
		function.micros function.numeric function.parse_time_us function.quotient function.timestamp_us graph late_by_result long_rankings notes
		nulls/2 over plain_rows quotients semi_join sink.valkey/2 sorted_slots stage_time sweeps table/2 table_deletes time_digits totals ttl
		unique/2`,
	14: `bound_values fields function.acos function.asin function.atan2 function.bool function.cbrt function.chain function.chr function.codepoint
		function.compact function.cos function.cosh function.decode function.deduplicate function.digest function.divide function.encode
		function.entries function.exp function.float32 function.float_text function.hex function.initcap function.interval function.interval_micros
		function.join_items function.json_get function.json_items function.json_length function.json_query function.json_text function.json_type
		function.json_value function.list function.ln function.log function.log10 function.map_of function.member function.months_between
		function.numbered function.object function.pluck function.pow function.read_date function.read_time function.repeat function.reverse
		function.round_float32 function.saturate function.scan_time function.sin function.sinh function.size function.split_at function.split_pairs
		function.steps function.tan function.tanh function.to_json function.translate function.trunc function.try function.uncut function.within
		function.wrap function.write_time regional_rows scope sink.kafka.form sink.postgres.form syntax.global wide_columns`,
	16: `function.add96 function.checked_product function.checked_quotient function.decimal96 function.divide96 function.multiply96 function.sqrt96
		read_as`,
	17: `delivery event_total event_watermark fixed_epoch function.among function.characters function.first_null function.flatten function.if_defined
		function.json_contains function.json_keys old_numbers plain_table processing_time rebuilds sink.kafka.encoding sink.kafka.form/2
		sink.kafka.timestamp sink.postgres.lookup source_order startup stateless syntax.long_expressions syntax.max_lag unique_rows`,
	18: `aggregate.distinct_list aggregate.mode aggregate.percentile_cont aggregate.percentile_disc busy_key/2 clock distinct edition event_copy
		freeze function.hash_bucket function.time_of_day function.to_uuid function.without idle_after_delay large_rows merge_repeated_hour old_rows
		open_windows patches peak_records peak_rows read_as.missing sink.files.form sink.kafka.enums sink.mysql sink.rules sorted_frequencies
		sorted_inputs sorted_sketches syntax.edition syntax.parallelism upsert_revisions shards.first shards.count`,
	19: `consistent database_types function.copied function.extract_all function.fit_date function.from_zone.more function.inet_bits
		function.inet_network function.json_canonical function.json_concat function.json_entries function.json_pair function.json_select
		function.json_set function.json_sort_key function.json_strip_nulls function.json_without function.parse_json function.series function.slice
		function.to_inet function.to_json.more function.without_offset keep_order nearest_join sink.database_types sink.json syntax.partial_auto
		upsert_revisions/2`,
	20: `file`,
}

// Version is a pin, with the format that has brought it.
type Version struct {
	Name    string
	Version uint16
	Format  uint32
}

// Versions has all pins of the formats from 2 on. Those of a name are in the order of their versions. Callers must not change it.
var Versions = sync.OnceValue(func() map[string][]Version {
	all := map[string][]Version{}
	for format := uint32(2); format <= 20; format++ {
		for pin := range strings.FieldsSeq(brought[format]) {
			name, number, _ := strings.Cut(pin, "/")
			version, _ := strconv.ParseUint(cmp.Or(number, "1"), 10, 16)
			all[name] = append(all[name], Version{name, uint16(version), format})
		}
	}
	return all
})

// FormatOf returns the format that has brought a pin. The pins of a range of shards hold numbers from 0 on in place of versions.
func FormatOf(name string, version uint16) uint32 {
	format := uint32(1)
	for _, v := range Versions()[name] {
		if v.Version <= max(version, 1) {
			format = v.Format
		}
	}
	return format
}
