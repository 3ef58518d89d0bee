package special

// Placeholder is what Debezium writes for a large value that an update has left unchanged.
const Placeholder = "__debezium_unavailable_value"
