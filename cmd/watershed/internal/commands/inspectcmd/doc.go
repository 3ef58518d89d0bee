// Package inspectcmd has the commands that look into a running job: `source` for its progress, `explain` for its open windows,
// and `audit` for the equality of its copies.
package inspectcmd
