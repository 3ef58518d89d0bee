// Package service serves a node's ports: the gRPC services for clients, workers and nodes of any region, and the HTTP pages.
// It guards and translates calls, and forwards them to the node that can answer. Reads of jobs' rows are in region/api/read, the
// decisions about jobs in region/jobs/lifecycle, and operations that span regions in region/jobs/workflow.
package service
