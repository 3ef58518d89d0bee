// Package phrases keeps the values of records out of texts that others may read. The errors of sinks and functions may quote anything
// anywhere, so only known phrases are kept of them.
package phrases

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// ownPhrases are patterns of what Watershed's errors say about a cause. None may match more of a text than fixed words, a number, a duration, or the
// name of a region. A test checks that the code still says them.
var ownPhrases = []string{
	// Sources, and their functions.
	`its function has not answered(?: a batch for [0-9hms]+)?`,
	`its function answers otherwise than when a shard took the same records`,
	`its log has more, up to offset \d+`,
	`its log does not tell where it ends`,
	`its log can't be read`,
	`a transaction is open in its log from offset \d+ on`,
	`it is read to its end, and counts as idle when nothing has come for [0-9.hms]+`,
	`it is paused`,
	`its cursor is being read`,
	`no worker reads it`,
	`skipped records can't be written to (?:topic watershed-rejected|their side output)`,
	`no schema registry is configured`,
	`no such topic or partition`,
	`access denied`,
	`records are gone`,
	`log was cut`,
	`log was rewritten`,
	`topic was made again`,

	// Sinks, and their repairs.
	`the target does not fit the job's rows`,
	`the target can't be read back`,
	`the target has lost what it had committed`,
	`the target in [a-z0-9-]+:`,
	`the endpoint answers \d{3}\b`,
	`the endpoint does not answer`,
	`the sink holds rows of a newer epoch`,
	`the sink is written under epoch \d+`,
	`the sink was removed`,
	`cursor of another version`,
	`another writer keeps fencing this region`,
	`no quorum of the regions has heard that this one owns the shard(?:, so this region does not write the shard's rows to the sink yet(?:\. Writing starts once enough regions have confirmed this region as the shard's writer)?(?:\. If this persists, check the connections between the regions)?)?`,
	`this region is joining the deployment`,
	`no region is known to own the shard`,
	`the last stage is not fed yet, or waits for a region(?:: the sink can't be checked for missing or wrong rows until the job's earlier stages have delivered their results(?:\. No action is needed if all regions are running)?)?`,
	`it waits for its turn`,
	`it waits for the state of a sealed source`,

	// Stages, and other regions.
	`it waits for shard \d+`,
	`it waits for memory that other stages' rows take`,
	`the region can't be reached`,
	`region [a-z0-9-]+(?:, which owns the registry and decides,)? can't be reached`,
	`the two regions hold different histories of it`,
	`the log is being read`,
	`the log shows that the histories differ`,
	`run: watershed region resync [a-z0-9-]+`,
	`it can't read all records that the job has of [a-z0-9-]+ \(`,
	`details stay in [a-z0-9-]+: ask a node there`,

	// What an audit can't compare.
	`the job is regional; only a recount can check its state`,
	`no other region holds data; only a recount can check its state`,
	`the regions stand at different offsets, and the windows still take records`,
	`a later stage is compared where its windows are final(?: in both regions|, and the global window never is|, and with a ttl none is)?`,
	`only its first stage is recounted`,
	`its later stages are made of the logs of all regions, so only the first is recounted`,
	`the regions run different jobs under this name(?:, so the audit can't compare their results)?(?:: check the job in each region with watershed job show)?`,
	`one region has counted records of a source that the other does not know yet(?:, so their results can't be compared: run the audit again later)?`,
	`nothing proves that the regions have read the same records(?:: the audit found no matching record hash at a common offset, so it can't compare their results)?(?:\. Run the audit again later)?`,
}

// foreignPhrases are the same for the network, Kafka, PostgreSQL, MySQL, Valkey and S3.
var foreignPhrases = []string{
	`connection refused`, `connection reset`, `no such host`, `no route to host`, `i/o timeout`, `context deadline exceeded`,
	`certificate has expired`, `certificate signed by unknown authority`, `no space left on device`,

	`UNKNOWN_TOPIC_OR_PARTITION`, `UNKNOWN_TOPIC_ID`, `(?:TOPIC|GROUP|CLUSTER|TRANSACTIONAL_ID)_AUTHORIZATION_FAILED`, `SASL_AUTHENTICATION_FAILED`,
	`MESSAGE_TOO_LARGE`, `NOT_ENOUGH_REPLICAS`, `INVALID_RECORD`, `POLICY_VIOLATION`,

	`SQLSTATE [0-9A-Z]{5}\b`, `permission denied`, `password authentication failed`, `does not exist`, `read-only transaction`,

	`Error \d{4} \([0-9A-Z]{5}\)`, `Access denied`, `command denied`, `Lock wait timeout exceeded`,

	`NOAUTH`, `NOPERM`, `WRONGPASS`, `READONLY`, `OOM command not allowed`,

	`AccessDenied`, `NoSuchBucket`, `SlowDown`,
}

var known = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.Join(slices.Concat(ownPhrases, foreignPhrases), "|"))
})

// At most maxPhrases are kept of the first maxSearched bytes of a text.
const maxPhrases, maxSearched = 4, 2048

// Of returns the known phrases in a text, and a note in place of the rest.
func Of(text, note string) string {
	found := slices.Compact(known().FindAllString(text[:min(len(text), maxSearched)], maxPhrases))
	if text == "" || len(found) == 1 && found[0] == text {
		return text
	}
	if len(found) == 0 {
		return note
	}
	for i := range found {
		found[i] = strings.TrimRight(found[i], ": (")
	}
	return strings.Join(found, ": ") + " (" + note + ")"
}
