// Package trace follows a sample of records from their log to the sinks, and exports the spans by OTLP. Nothing travels with a record:
// each stage computes by itself which records are traced, and their ids.
package trace
