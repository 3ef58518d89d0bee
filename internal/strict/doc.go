// Package strict reads YAML files that people write, such as jobs and tables: an unknown field, a duplicate name or a value
// of the wrong type is refused with file, line, column and what was expected. It is pure.
package strict
