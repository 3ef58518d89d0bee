// Package view finds a job's fields in a record where one decoder is not enough: behind a schema, in an envelope, in the elements of an
// array, or in the record's key and headers. It fills a decode.Row, and decides no outcome.
//
// It also tells what the schema of a record's writer says about those fields (Writer), and what a job may get wrong about a change event.
package view
