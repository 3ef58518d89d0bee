package outcome

import "fmt"

// MaxHaltReason bounds the bytes of a Halt's Reason.
const MaxHaltReason = 400

// Halt is the error for a record at which its partition stops, until the job is changed or an operator skips the record.
type Halt struct {
	Offset int64
	Reason string // may quote the record
}

// Error quotes nothing of the record.
func (h *Halt) Error() string {
	return fmt.Sprintf("the job can't apply the record at offset %d", h.Offset)
}
