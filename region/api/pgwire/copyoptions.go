package pgwire

import (
	"cmp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// The formats of COPY.
const (
	textFormat   = "text"
	csvFormat    = "csv"
	binaryFormat = "binary"
)

// copyOptions say how COPY writes rows. They have the defaults, checks and SQLSTATEs of PostgreSQL 15.
type copyOptions struct {
	format                   string
	header                   bool
	null                     string
	delimiter, quote, escape byte
	quoted                   []bool // by column: FORCE_QUOTE
}

// formatsOf has the formats that take each option.
var formatsOf = map[string][]string{
	"format": {textFormat, csvFormat, binaryFormat}, "encoding": {textFormat, csvFormat, binaryFormat},
	"header": {textFormat, csvFormat, binaryFormat}, // false is allowed in binary
	"null":   {textFormat, csvFormat}, "delimiter": {textFormat, csvFormat},
	"quote": {csvFormat}, "escape": {csvFormat}, "force_quote": {csvFormat},
}

func readCopyOptions(c *sql.Copy, columns []query.Column) (*copyOptions, error) {
	o := &copyOptions{format: textFormat, null: `\N`, delimiter: '\t', quote: '"', quoted: make([]bool, len(columns))}
	for i, given := range c.Options {
		switch {
		case slices.ContainsFunc(c.Options[:i], func(earlier sql.CopyOption) bool { return earlier.Text == given.Text }):
			return nil, sql.Errorf(given, sql.Syntax, "", "the option %.64q of COPY is given twice", given.Text)
		case given.Text == "force_not_null", given.Text == "force_null":
			return nil, sql.Errorf(given, sql.Unsupported, "", "the option %q is only for COPY FROM", given.Text)
		case formatsOf[given.Text] == nil:
			return nil, sql.Errorf(given, sql.Syntax, "FORMAT, HEADER, DELIMITER, NULL, QUOTE, ESCAPE, FORCE_QUOTE or ENCODING",
				"COPY has no option %.64q", given.Text)
		case given.Text == "format" && given.Value != nil:
			o.format = given.Value.Text
			if !slices.Contains(formatsOf["format"], o.format) {
				return nil, sql.Errorf(given.Value, sql.WrongValue, "text, csv or binary", "COPY has no format %.64q", o.format)
			}
		}
	}
	if o.format == csvFormat {
		o.null, o.delimiter = "", ','
	}
	for _, given := range c.Options {
		if err := o.set(given, columns); err != nil {
			return nil, err
		}
	}
	o.escape = cmp.Or(o.escape, o.quote)
	return o, o.check()
}

// set takes an option, once the format is known.
func (o *copyOptions) set(given sql.CopyOption, columns []query.Column) error {
	if formats := formatsOf[given.Text]; !slices.Contains(formats, o.format) {
		code := sql.Unsupported
		if len(formats) > 1 {
			code = sql.Syntax
		}
		return sql.Errorf(given, code, "the format "+strings.Join(formats, " or "), "the format %s has no option %q", o.format, given.Text)
	}
	switch {
	case given.Text == "header":
		return o.setHeader(given)
	case given.Text == "force_quote":
		return o.setQuoted(given, columns)
	case given.Value == nil:
		return sql.Errorf(given, sql.Syntax, "", "the option %q of COPY needs a value", given.Text)
	}
	value := given.Value.Text
	character := map[string]*byte{"delimiter": &o.delimiter, "quote": &o.quote, "escape": &o.escape}[given.Text]
	switch encoding, _ := settingOf("client_encoding"); {
	case given.Text == "null":
		o.null = value
	case given.Text == "encoding" && !encoding.same.MatchString(value):
		return sql.Errorf(given.Value, sql.Unsupported, "'UTF8'", "COPY can't write the encoding %.64q", value)
	case character != nil && len(value) != 1:
		return sql.Errorf(given.Value, sql.Unsupported, "one character of one byte", "the %s of COPY is %.64q", given.Text, value)
	case character != nil:
		*character = value[0]
	}
	return nil
}

func (o *copyOptions) setHeader(given sql.CopyOption) error {
	value := "true"
	if given.Value != nil {
		value = strings.ToLower(given.Value.Text)
	}
	o.header = value == "true" || value == "on" || value == "1"
	switch {
	case value == "match":
		return sql.Errorf(given, sql.Unsupported, "true or false", "HEADER MATCH is only for COPY FROM")
	case given.All, given.Columns != nil, !o.header && value != "false" && value != "off" && value != "0":
		return sql.Errorf(given, sql.Syntax, "true or false", "the option \"header\" of COPY has another value")
	case o.header && o.format == binaryFormat:
		return sql.Errorf(given, sql.Unsupported, "the format text or csv", "the format binary has no option \"header\"")
	}
	return nil
}

func (o *copyOptions) setQuoted(given sql.CopyOption, columns []query.Column) error {
	if given.All {
		o.quoted = slices.Repeat([]bool{true}, len(columns))
	} else if given.Columns == nil {
		return sql.Errorf(given, sql.WrongValue, "columns in parentheses, or *", "the option \"force_quote\" of COPY names no columns")
	}
	for _, name := range given.Columns {
		i := slices.IndexFunc(columns, func(c query.Column) bool { return c.Name == name.Text })
		if i < 0 {
			return sql.Errorf(name, sql.UnknownColumn, "one of the columns that are copied", "there is no column %.64q", name.Text)
		}
		o.quoted[i] = true
	}
	return nil
}

// check refuses options with which a reader could not tell the values apart.
func (o *copyOptions) check() error {
	csv := o.format == csvFormat
	switch {
	case o.delimiter == '\r' || o.delimiter == '\n' || strings.ContainsAny(o.null, "\r\n"):
		return errorf(sql.WrongValue, "", "the delimiter and the null string of COPY can't have a newline or a carriage return")
	case !csv && strings.IndexByte(`\.abcdefghijklmnopqrstuvwxyz0123456789`, o.delimiter) >= 0:
		return errorf(sql.WrongValue, "another character, or the format csv", "the delimiter %q would be read as an escape", o.delimiter)
	case csv && o.delimiter == o.quote:
		return errorf(sql.WrongValue, "two characters", "the delimiter and the quote of COPY are both %q", o.quote)
	case strings.IndexByte(o.null, o.delimiter) >= 0, csv && strings.IndexByte(o.null, o.quote) >= 0:
		return errorf(sql.Unsupported, "", "the null string %.64q of COPY has the delimiter or the quote in it", o.null)
	}
	return nil
}
