package evaluator

// The doubts that tests expect.
const (
	NotesIgnored = notesIgnored
	SchemaLost   = schemaLost
)
