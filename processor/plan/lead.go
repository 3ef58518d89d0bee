package plan

// An event's lead is how far its time is ahead of its record's timestamp. These leads are in milliseconds.
const (
	// ClockSkew is the lead that working clocks may cause.
	ClockSkew int64 = 5_000
	// FarLead is the greatest lead that is put down to a clock's drift. Beyond it, the time is taken to be unrelated to the record's own.
	FarLead int64 = 3_600_000
)

// MaxLead returns the greatest lead to expect of a record that can't be read, or NoMaxFuture. seen is the greatest that is known.
func (in *Input) MaxLead(seen int64) int64 {
	if in.CapsWatermark {
		return max(FarLead, seen)
	}
	return in.MaxFuture
}
