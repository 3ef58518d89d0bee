package schema

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
)

// wellKnown are the types of google.protobuf that no file replaces.
var wellKnown = func() map[string]*Type {
	all := make(map[string]*Type)
	add := func(name string, logical Logical, fields ...Field) {
		all["google.protobuf."+name] = &Type{Kind: Record, Name: "google.protobuf." + name, Logical: logical, Fields: fields}
	}
	parts := []Field{{Name: "seconds", Number: 1, Type: &Type{Kind: Long}}, {Name: "nanos", Number: 2, Type: &Type{Kind: Int}}}
	add("Timestamp", Timestamp, parts...)
	add("Duration", "", parts...)
	for name, kind := range map[string]Kind{"Double": Double, "Float": Float, "Int64": Long, "UInt64": Uint64, "Int32": Int, "UInt32": Uint32,
		"Bool": Bool, "String": String, "Bytes": Bytes} {
		add(name+"Value", Wrapper, Field{Name: "value", Number: 1, Type: &Type{Kind: kind}})
	}
	return all
}()

// knownFiles declare the types that Confluent's clients import without registering them. Hashes that are stored depend on these
// declarations, so they are not a library's, and never change. A file's package is its folder.
var knownFiles = map[string]string{
	"google/protobuf/any.proto":        `message Any { string type_url = 1; bytes value = 2; }`,
	"google/protobuf/empty.proto":      `message Empty {}`,
	"google/protobuf/field_mask.proto": `message FieldMask { repeated string paths = 1; }`,
	"google/protobuf/struct.proto": `message Struct { map<string, Value> fields = 1; } message ListValue { repeated Value values = 1; }
		enum NullValue { NULL_VALUE = 0; }
		message Value { oneof kind { NullValue null_value = 1; double number_value = 2; string string_value = 3; bool bool_value = 4;
			Struct struct_value = 5; ListValue list_value = 6; } }`,
	"google/type/calendar_period.proto": `enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3; MONTH = 4;
		QUARTER = 5; HALF = 6; YEAR = 7; }`,
	"google/type/color.proto": `import "google/protobuf/wrappers.proto";
		message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; }`,
	"google/type/date.proto": `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
	"google/type/datetime.proto": `import "google/protobuf/duration.proto"; message TimeZone { string id = 1; string version = 2; }
		message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
			oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }`,
	"google/type/dayofweek.proto": `enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5;
		SATURDAY = 6; SUNDAY = 7; }`,
	"google/type/decimal.proto":  `message Decimal { string value = 1; }`,
	"google/type/expr.proto":     `message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }`,
	"google/type/fraction.proto": `message Fraction { int64 numerator = 1; int64 denominator = 2; }`,
	"google/type/interval.proto": `import "google/protobuf/timestamp.proto";
		message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; }`,
	"google/type/latlng.proto": `message LatLng { double latitude = 1; double longitude = 2; }`,
	"google/type/money.proto":  `message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`,
	"google/type/month.proto": `enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7;
		AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }`,
	"google/type/phone_number.proto": `message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; }
		oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
	"google/type/postal_address.proto": `message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3;
		string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string locality = 7; string sublocality = 8;
		repeated string address_lines = 9; repeated string recipients = 10; string organization = 11; }`,
	"google/type/quaternion.proto": `message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }`,
	"google/type/timeofday.proto":  `message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`,
	"confluent/type/decimal.proto": `message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`,
	"confluent/type/variant.proto": `message Variant { bytes metadata = 1; bytes value = 2; }`,
	"confluent/meta.proto": `import "google/protobuf/descriptor.proto";
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; } extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; } extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
}

// KnownFile returns the text of a Protobuf file that schemas may import although nobody has it.
func KnownFile(name string) (text string, ok bool) {
	if text, ok = knownFiles[name]; !ok {
		return "", false
	}
	return `syntax = "proto3"; package ` + strings.ReplaceAll(name[:strings.LastIndexByte(name, '/')], "/", ".") + "; " + text, true
}

// knownLogicals are the messages that are values.
var knownLogicals = map[string]Logical{"google.protobuf.Duration": Span, "google.protobuf.Struct": Struct, "google.protobuf.Value": Dynamic,
	"google.protobuf.ListValue": DynamicList, "google.type.Date": Date, "google.type.TimeOfDay": TimeOfDay, "google.type.Decimal": TextDecimal,
	"confluent.type.Decimal": VariableDecimal}

// knownTypes are the types that need no file.
var knownTypes = sync.OnceValue(func() map[string]*Type {
	l := linker{named: maps.Clone(wellKnown)}
	span := *wellKnown["google.protobuf.Duration"]
	l.named[span.Name] = &span
	var files []File
	for _, name := range lists.SortedKeys(knownFiles) {
		text, _ := KnownFile(name)
		files = append(files, File{name, text})
	}
	if _, err := l.link(files); err != nil {
		panic("schema: " + err.Error())
	}
	for name, logical := range knownLogicals {
		l.named[name].Logical = logical
	}
	return l.named
})

// annotateMessage gives a message of a file the logical type of the known one that it copies, or that of Debezium's decimal. Kafka Connect's
// converter leaves only the last part of that name.
func (t *Type) annotateMessage(known *Type) {
	same := func(a, b Field) bool { return a.Name == b.Name && a.Number == b.Number && a.Type.Kind == b.Type.Kind }
	if known != nil && slices.EqualFunc(t.Fields, known.Fields, same) {
		t.Logical = known.Logical
	} else if t.Kind == Record {
		t.annotateConnect(t.Name, nil)
	}
}

// Within returns the path that a name or Each stands for in google.protobuf.Struct, Value or ListValue, so that a job reads them like
// JSON. It is nil for other types, and for the names of their own fields.
func (t *Type) Within(name string) []string {
	switch {
	case t.Field(name) != nil:
	case t.Logical == Struct && name != Each:
		return []string{"fields", name}
	case t.Logical == DynamicList && name == Each:
		return []string{"values", Each}
	case t.Logical == Dynamic && name == Each:
		return []string{"list_value", Each}
	case t.Logical == Dynamic:
		return []string{"struct_value", name}
	}
	return nil
}
