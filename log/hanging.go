package log

import "context"

// HangingEnder is a Transactor in a cluster that may report a transaction as ended while a partition still has it open.
type HangingEnder interface {
	// EndHanging ends the transactions that earlier Transactors of the id have left hanging in some topics, as they were decided.
	// Otherwise the outcome of the next transaction would apply to their records too. It is called between transactions, and looks at
	// each topic once. Where the cluster does not tell, it does nothing.
	EndHanging(ctx context.Context, topics ...string) error
}

// EndHanging calls that method of a writer that has it.
func EndHanging(ctx context.Context, writer any, topics ...string) error {
	if ender, ok := writer.(HangingEnder); ok {
		return ender.EndHanging(ctx, topics...)
	}
	return nil
}
