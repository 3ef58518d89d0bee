// Package workflow runs the operations that involve several regions, or several nodes of one: catalog commands that every
// region must hear of, sealing a log, adding or removing a region, changing a shard's owner, settling a conflict, raising a
// format and rebuilding a replica.
//
// A workflow keeps no state. Each step is a command to the catalog or to shards, so a call that failed half way can be made again.
//
// A Runner reaches shards, workers and other nodes by the interfaces Router, Coordinator and Calls, so tests can run a
// workflow without nodes. Most workflows take and return the messages of the API: a request may reach any node of any
// region, and is forwarded unchanged.
package workflow
