// Package operator decides a record's outcome from the record and its own source's prefix alone. It adds to an evaluator's result what
// depends on earlier records: the watermark, lateness and the point. Of a counted record it then tells the slot, and what goes into that.
package operator
