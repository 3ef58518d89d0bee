// Package cli is what all commands share: connecting to a deployment, printing, asking for confirmation, and the errors and exit
// statuses of wrong usage.
//
// A command that calls a deployment is a cobra.Command passed through [Calls]. One that also reads the connection's flags, or
// works without a deployment too, holds a [Connection]. Data goes to standard output in the format of [OutputFlags], and
// everything else to standard error through [Tell] and [Warn].
package cli
