// Package evaluator does the work on a record that depends on no other record: it hashes and decodes it, reads its time, and
// evaluates where, the key and the arguments. Package operator settles the Result in the order of the log.
//
// An Evaluator takes one record at a time, or one row of an earlier stage. A PreEvaluator takes runs of records on any goroutine, and
// batches the calls of a user function. A Filter stops after where, which is all that a pipe needs.
package evaluator
