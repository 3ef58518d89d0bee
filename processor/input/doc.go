// Package input chooses the decoder and the clock for the records of a job's input, by what the job declares.
// So packages decode and times need not know plans.
package input
