package deploycmd

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/cmd/watershed/internal/controller"
	"github.com/watershed-db/watershed/cmd/watershed/internal/daemon"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/base/config"
)

// NewController returns `watershed controller`.
func NewController() *cobra.Command {
	var o controller.Options
	var listen string
	cmd := &cobra.Command{
		Use:   "controller --api URL --service-account DIR --namespace NAME",
		Short: "Bootstrap and update a region on Kubernetes",
		Long: "Run the controller of the Helm chart until SIGTERM. It bootstraps a new region once, raises its replication, and replaces\n" +
			"the pods that differ from the StatefulSet, one at a time, and each only while all others are available. Its log shows\n" +
			"what it waits for. Its HTTP port responds with 200 when nothing is left to do.",
		Example: "  watershed controller --api https://kubernetes.default.svc --namespace watershed \\\n" +
			"    --service-account /var/run/secrets/kubernetes.io/serviceaccount --endpoint watershed-0.watershed-nodes:7401",
	}
	f := cmd.Flags()
	f.StringVar(&o.API, "api", "", "the `URL` of Kubernetes' API server")
	f.StringVar(&o.ServiceAccount, "service-account", "", "the `directory` with the API server's ca.crt, and a token")
	f.StringVar(&o.Namespace, "namespace", "", "the namespace of the region")
	f.StringVar(&o.Values, "values", "", "act only while the StatefulSet's annotation watershed/values has this text")
	f.BoolVar(&o.Found, "found", false, "found the region, unless the ConfigMap watershed-founded says that this was done")
	f.StringArrayVar(&o.Without, "without", nil, "a region that need not answer at the founding; repeatable")
	f.Uint32Var(&o.Replication, "replication", 0, "raise the replicas of each shard to this number")
	f.StringVar(&o.ConfigMap, "config-map", "watershed", "the `name` of the ConfigMap with the nodes' node.yaml")
	f.BoolVar(&o.SkipCheck, "skip-check", false, "replace pods even if new residency rules would stop a running job, or replaced pods fail their checks")
	f.StringVar(&listen, "http", ":7405", "the `address` for the readiness probe")
	cli.RequireFlags(cmd, "api", "service-account", "namespace")
	return cli.Calls(cmd, 30*time.Second, func(ctx context.Context, nodes *client.Client, _ output.Format, _ []string) error {
		if !strings.HasPrefix(o.API, "https://") {
			return cli.Usagef("controller: --api is %q; want https://HOST", o.API)
		}
		o.Access = os.Getenv(client.AccessVariable)
		c, err := controller.New(o, nodes, daemon.NewLogger("controller", config.Log{Format: "json"}, cmd.ErrOrStderr()))
		if err != nil {
			return fmt.Errorf("controller: %w", err)
		}
		l, err := net.Listen("tcp", listen)
		if err != nil {
			return fmt.Errorf("controller: %w", err)
		}
		defer clock.Beside(ctx, c.Run)()
		server := &http.Server{Handler: c, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second, MaxHeaderBytes: 64 << 10}
		defer context.AfterFunc(ctx, func() { _ = server.Close() })()
		if err := server.Serve(l); ctx.Err() == nil {
			return fmt.Errorf("controller: %w", err)
		}
		return nil
	})
}
