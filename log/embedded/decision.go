package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kfake ends a transaction partition by partition. If it is killed midway, it treats the transaction as aborted wherever
// the marker is missing, which leaves some of its rows and perhaps not its offsets. So each commit is logged before it
// begins.
//
// kfake handles one request after the other: at most one decision is outstanding, and the next request says that it was carried out.

// decision is a transaction that is to be committed.
type decision struct {
	Producer int64    `json:"producer"`
	Epoch    int16    `json:"epoch"`
	Bumps    bool     `json:"bumps"` // its end gives the producer the next epoch
	Offsets  []offset `json:"offsets,omitempty"`
}

// offset is one that a transaction commits for a consumer group.
type offset struct {
	Group     string  `json:"group"`
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Offset    int64   `json:"offset"`
	Epoch     int32   `json:"epoch"`
	Metadata  *string `json:"metadata,omitempty"`
}

// bumpsFrom is the version of EndTxn from which on it gives the producer the next epoch (KIP-890).
const bumpsFrom = 5

// decisions writes the outstanding decision into a file. kfake calls it for each request, one at a time.
type decisions struct {
	file        *os.File
	logger      hclog.Logger
	offsets     map[int64][]offset // of transactions that are open, by producer
	outstanding bool
}

func openDecisions(name string, logger hclog.Logger) (*decisions, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	return &decisions{file: f, logger: logger, offsets: map[int64][]offset{}}, nil
}

// maxDecision bounds what is read of the file.
const maxDecision = 64 << 20

// read returns the outstanding decision, nil for none. A partly written one was never started.
func (d *decisions) read() (*decision, error) {
	b, err := io.ReadAll(io.LimitReader(d.file, maxDecision))
	var out decision
	if err != nil || json.Unmarshal(b, &out) != nil {
		return nil, err
	}
	return &out, nil
}

// write replaces what the file holds.
func (d *decisions) write(content []byte) error {
	err := d.file.Truncate(0)
	if err == nil {
		_, err = d.file.WriteAt(content, 0)
	}
	return errors.Join(err, d.file.Sync())
}

// observe is a control function of kfake: it sees a request before that is handled.
func (d *decisions) observe(in kmsg.Request) (kmsg.Response, error, bool) {
	if d.outstanding {
		if err := d.write(nil); err != nil {
			return nil, fmt.Errorf("clear the embedded Kafka's record of the last transaction commit: %w", err), true
		}
		d.outstanding = false
	}
	switch r := in.(type) {
	case *kmsg.TxnOffsetCommitRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				d.offsets[r.ProducerID] = append(d.offsets[r.ProducerID], offset{r.Group, t.Topic, p.Partition, p.Offset, p.LeaderEpoch, p.Metadata})
			}
		}
	case *kmsg.InitProducerIDRequest:
		delete(d.offsets, r.ProducerID)
	case *kmsg.EndTxnRequest:
		if !r.Commit {
			delete(d.offsets, r.ProducerID)
			return nil, nil, false
		}
		d.outstanding = true // also where it can't be kept: nothing may be left of it
		b, err := json.Marshal(decision{r.ProducerID, r.ProducerEpoch, r.Version >= bumpsFrom, d.offsets[r.ProducerID]})
		if err = errors.Join(err, d.write(b)); err != nil {
			d.logger.Error("a transaction is not committed: the decision can't be kept", "error", err)
			return nil, err, true
		}
		delete(d.offsets, r.ProducerID)
	}
	return nil, nil, false
}
