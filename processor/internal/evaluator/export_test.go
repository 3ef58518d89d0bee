package evaluator

// SchemaLost is a doubt that tests expect.
const SchemaLost = schemaLost
