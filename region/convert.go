package region

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/node/admission"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/shard"
)

// Convert converts a data folder of an earlier release, together with the region's other nodes. It comes before Open, and returns at
// once if this build has run on the folder. fatal is as in Options. After an error the process must end.
func Convert(ctx context.Context, c config.Config, logger hclog.Logger, fatal func(error)) (err error) {
	if !datadir.IsUnchecked(c.Data) {
		return nil
	}
	lock, err := datadir.Open(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	guard, err := access.OfNode(c, logger.Named("access"))
	if err != nil {
		return err
	}
	defer guard.Close()
	first, err := admission.StoredOwnership(c)
	if err != nil {
		return err
	}
	d, err := migrate.OpenDirectory(migrate.Options{
		Config: c, Raft: raftConfig(c, guard, logger, fatal), Logger: logger.Named("migrate"),
		Shard: func(id int) shard.Config { return shardConfig(c, id, first) },
	})
	if err != nil {
		return datadir.Wrap(c.Data, err)
	}
	if d.IsNeeded() {
		stop, err := serveStatus(c, guard, d.Status)
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := d.Convert(ctx); err != nil {
		return fmt.Errorf("the conversion has stopped, and continues at the next start; nothing is lost: %w", datadir.Wrap(c.Data, err))
	}
	if err := datadir.MarkChecked(c.Data); err != nil { // the node starts on a full disk too
		logger.Warn("the next start inspects the data directory again", "error", err)
	}
	return nil
}

// statusWithin bounds a request for the status of a conversion.
const statusWithin = 5 * time.Second

// serveStatus answers on the HTTP port that the node is alive, and why it is not ready.
func serveStatus(c config.Config, guard *access.Guard, status func() string) (stop func(), err error) {
	l, err := service.Listen("http", c.Listen.HTTP)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, status(), http.StatusServiceUnavailable) })
	server := &http.Server{Handler: guard.Pages(mux), ConnContext: secure.ConnContext, ReadTimeout: statusWithin, WriteTimeout: statusWithin}
	served := make(chan struct{})
	go func() {
		defer close(served)
		_ = server.Serve(guard.HTTP(limit.Listener(l, limit.New("http_connections", "connections", int64(c.Limits.HTTP), connectionWait))))
	}()
	return func() {
		server.Close()
		<-served
	}, nil
}

// noteOlder returns the error of a replica. If that has been sent what needs a conversion, the next start converts the folder.
func (n *Node) noteOlder(err error) error {
	if errors.Is(err, shard.ErrOlder) {
		return errors.Join(err, datadir.MarkUnchecked(n.o.Config.Data))
	}
	return err
}
