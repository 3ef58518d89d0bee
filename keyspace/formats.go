package keyspace

// Formats returns the versions of what a store holds, by name. The database's version is raised only deliberately, since
// older builds can't read a newer one.
func Formats() map[string]int {
	return map[string]int{"store": formatVersion, "store operand": operandVersion, "store database": int(pebbleFormat)}
}
