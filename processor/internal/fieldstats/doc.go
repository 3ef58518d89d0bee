// Package fieldstats notices what looks wrong in the records of a source together: a field that none has, times in the wrong unit, or a
// producer that has changed its schema. That decides no outcome, so it may see only some of the records.
package fieldstats
