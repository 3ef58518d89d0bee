package kafka

import "github.com/watershed-db/watershed/log"

// Pause stops fetching a partition until Resume.
func (r *Reader) Pause(p log.Partition)  { r.cl.PauseFetchPartitions(byTopic([]log.Partition{p})) }
func (r *Reader) Resume(p log.Partition) { r.cl.ResumeFetchPartitions(byTopic([]log.Partition{p})) }

// Held returns the bytes of fetched records that are in the client, and that have bypassed it.
func (r *Reader) Held() (client, bypassed int64) { return r.cl.BufferedFetchBytes(), r.bypass.Held() }
