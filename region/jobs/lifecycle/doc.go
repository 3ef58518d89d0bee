// Package lifecycle decides how jobs and pipes are checked, applied, replayed, switched, rescaled and deleted. It works on job files and
// on this node's copy of the catalog, and enters its decisions through region/jobs/workflow. It knows neither callers nor their
// grants: wherever a decision depends on those, it asks a Guard.
package lifecycle
