package accesscmd

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/secure"
)

// NewCert returns `watershed cert`.
func NewCert() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "cert",
		Short: "Create a certificate authority (CA) and TLS certificates",
		Long: "Create the files that TLS needs, if you have no issuer of your own: one certificate authority (CA), and a certificate\n" +
			"for each node. People usually get tokens instead (`watershed token`). docs/operations/security.md explains both.",
		Example: "  watershed cert authority --out authority\n" +
			"  watershed cert node --authority authority --deployment rides --region us-east --node us-east-1 --out us-east-1",
	}, newCertAuthority(), newCertNode(), newCertClient())
}

// lifetime is the value of --until.
type lifetime struct {
	text string
	left time.Duration
}

func days(n int) lifetime { return lifetime{fmt.Sprintf("%dd", n), time.Duration(n) * 24 * time.Hour} }

func (l *lifetime) String() string { return l.text }

func (*lifetime) Type() string { return "time" }

// Set reads a number of days, a duration, or a date.
func (l *lifetime) Set(text string) error {
	left, _ := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		n, err := strconv.Atoi(number)
		if err == nil && n > 0 && n <= 36500 {
			left = days(n).left
		}
	}
	for _, layout := range [...]string{time.DateOnly, time.RFC3339} {
		if at, err := time.Parse(layout, text); err == nil {
			left = time.Until(at) + time.Second/2 // ends are whole seconds, rounded down
		}
	}
	if left <= 0 {
		return fmt.Errorf("want a time in the future, such as 90d, 12h or %s", time.Now().AddDate(1, 0, 0).Format(time.DateOnly))
	}
	l.text, l.left = text, left
	return nil
}

func newCertAuthority() *cobra.Command {
	var out, trust string
	until := days(3650)
	cmd := &cobra.Command{
		Use:   "authority --out DIR",
		Short: "Create a certificate authority",
		Long: "Write a new certificate authority (CA) to a directory: ca.crt, which all nodes and clients need, and ca.key, which\n" +
			"signs certificates. Anyone with ca.key has full access, so keep it off the nodes.",
		Example: "  watershed cert authority --out authority",
		Args:    cli.ExactArgs(0), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := secure.ValidFor(until.left)
			a, err := secure.NewAuthority(trust, v)
			if err != nil {
				return cli.Usage(err)
			}
			if err := a.Save(out); err != nil {
				return fmt.Errorf("cert authority: %w", err)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: an authority of %s until %s; keep %s secret, and off the nodes\n", out, trust,
				v.Until.UTC().Format(time.RFC3339), secure.AuthorityKeyFile)
			return err
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "the `directory` to write to")
	cmd.Flags().StringVar(&trust, "trust", "watershed.local", "the trust `domain` in all certificate names; a CA that replaces another needs the same domain")
	cmd.Flags().Var(&until, "until", "when it expires: days, a duration or a date")
	cli.RequireFlags(cmd, "out")
	return cmd
}

// issueFlags holds the flags of the commands that make a certificate.
type issueFlags struct {
	authority, out string
	name           secure.Name
	hosts          []string
	until          lifetime
}

func (o *issueFlags) command(cmd *cobra.Command) *cobra.Command {
	o.until = days(365)
	cmd.Args, cmd.ValidArgsFunction = cli.ExactArgs(0), cobra.NoFileCompletions
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return o.run(cmd) }
	f := cmd.Flags()
	f.StringVar(&o.authority, "authority", "", "the `directory` of the CA that signs the certificate")
	f.StringVar(&o.name.Deployment, "deployment", "", "the deployment's `name`")
	f.StringSliceVar(&o.hosts, "host", nil, "a `name` or address that Prometheus, curl or a browser connects to; repeatable")
	f.StringVar(&o.out, "out", "", "the `directory` to write ca.crt, tls.crt and tls.key to")
	f.Var(&o.until, "until", "when it expires: days, a duration or a date")
	cli.RequireFlags(cmd, "authority", "deployment", "out")
	return cmd
}

func (o *issueFlags) run(cmd *cobra.Command) error {
	a, err := secure.LoadAuthority(o.authority)
	if err != nil {
		return fmt.Errorf("--authority: %w; `watershed cert authority` creates a certificate authority", err)
	}
	o.name.Trust = a.Trust
	if err := o.name.Validate(); err != nil {
		return cli.Usage(err)
	}
	cert, err := a.Issue(o.out, o.name, o.hosts, secure.ValidFor(o.until.left))
	if err == nil && o.name.Role != secure.Node {
		err = secure.WriteFile(filepath.Join(o.out, secure.NodesFile), []byte(o.name.Prefix()+"\n"))
	}
	if err != nil {
		return fmt.Errorf("cert %s: %w", cmd.Name(), err)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s until %s, SHA-256 %s\n", o.out, o.name, cert.NotAfter.UTC().Format(time.RFC3339), secure.Fingerprint(cert))
	return err
}

func newCertNode() *cobra.Command {
	o := issueFlags{name: secure.Name{Role: secure.Node}}
	cmd := o.command(&cobra.Command{
		Use:   "node --authority DIR --deployment NAME --region NAME --out DIR",
		Short: "Create or renew a node's certificate",
		Long: "Write a key and a certificate for a node to a directory, and add the CA to the directory's ca.crt. Without --node the\n" +
			"certificate is valid for every node of the region. A running node reloads the files within two seconds.",
		Example: "  watershed cert node --authority authority --deployment rides --region us-east --node us-east-1 --host us1.example.org --out us-east-1",
	})
	cmd.Flags().StringVar(&o.name.Region, "region", "", "the node's `region`")
	cmd.Flags().StringVar(&o.name.Name, "node", "", "the node's `id` (default any node of the region)")
	cli.RequireFlags(cmd, "region")
	return cmd
}

func newCertClient() *cobra.Command {
	o := issueFlags{name: secure.Name{Region: secure.NoRegion}}
	cmd := o.command(&cobra.Command{
		Use:   "client --authority DIR --deployment NAME --role ROLE --name NAME --out DIR",
		Short: "Create or renew a client certificate",
		Long: "Write a key and a client certificate with a role to a directory, which you can then use as WATERSHED_ACCESS. A mirror\n" +
			"needs the role reader, and --host because it also serves HTTP.",
		Example: "  watershed cert client --authority authority --deployment rides --role writer --name billing --out billing",
	})
	cmd.Flags().StringVar(&o.name.Name, "name", "", "the holder's name, as shown in the audit log")
	roleFlag(cmd, &o.name.Role)
	cli.RequireFlags(cmd, "role")
	cli.RequireFlags(cmd, "name")
	return cmd
}

// role is the value of --role.
type role secure.Role

const roles = "monitor, reader, writer, editor or operator"

func (r *role) String() string { return string(*r) }

func (*role) Type() string { return "role" }

func (r *role) Set(text string) error {
	if !secure.Role(text).OfPeople() {
		return fmt.Errorf("want %s", roles)
	}
	*r = role(text)
	return nil
}

func roleFlag(cmd *cobra.Command, into *secure.Role) {
	cmd.Flags().Var((*role)(into), "role", roles+"; each role includes the ones before it")
	complete := cobra.FixedCompletions(strings.Fields("monitor reader writer editor operator"), cobra.ShellCompDirectiveNoFileComp)
	if err := cmd.RegisterFlagCompletionFunc("role", complete); err != nil {
		panic(err)
	}
}
