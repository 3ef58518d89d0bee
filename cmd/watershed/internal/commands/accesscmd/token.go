package accesscmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// NewToken returns `watershed token`.
func NewToken() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "token",
		Short: "Create and revoke access tokens",
		Long: "A token gives a name and a role to whoever has it. Nodes know tokens by their SHA-256, from the file that\n" +
			"access.tokens names. These commands change a copy of that file on this machine: copy it to every node of every\n" +
			"region. Running nodes reload it within two seconds.",
		Example: "  watershed token new --name ana --role operator --tokens tokens.yaml --ca authority/ca.crt --out ana\n" +
			"  watershed token revoke ana --tokens tokens.yaml",
	}, newTokenNew(), newTokenRevoke())
}

// tokenFlags holds the flags of `token new`.
type tokenFlags struct {
	entry         config.Token
	until         lifetime
	file, out, ca string
}

func newTokenNew() *cobra.Command {
	o := tokenFlags{until: days(90)}
	cmd := &cobra.Command{
		Use:   "new --name NAME (--role ROLE | --team TEAM)",
		Short: "Create a token",
		Long: "Create a token and print it; no copy is stored. With --out it goes to a directory instead, which you can then use as\n" +
			"WATERSHED_ACCESS. --tokens adds the token's line to the nodes' file; without it the line is printed to standard error.",
		Example: "  watershed token new --name ana --role operator --tokens tokens.yaml --ca authority/ca.crt --out ana\n" +
			"  watershed token new --name bo --team pay --tokens tokens.yaml\n" +
			"  watershed token new --name prometheus --role monitor --until 365d --tokens tokens.yaml",
		Args: cli.ExactArgs(0), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if (o.out == "") != (o.ca == "") {
				return cli.Usagef("--out and --ca must be given together: a client needs the CA certificate to verify the nodes")
			}
			if o.entry.Role == "" && len(o.entry.Teams) == 0 {
				return cli.Usagef("a token needs --role, which applies to everything, or --team")
			}
			if err := o.entry.CheckName(); err != nil {
				return cli.Usage(err)
			}
			if err := o.run(cmd); err != nil {
				return fmt.Errorf("token new: %w", err)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.entry.Name, "name", "", "the holder's name, as shown in the audit log")
	f.Var(&o.until, "until", "when it expires: days, a duration or a date")
	f.StringVar(&o.file, "tokens", "", "the nodes' `file` of tokens; it is created if missing")
	f.StringVar(&o.out, "out", "", "a `directory` to write token and ca.crt to")
	f.StringVar(&o.ca, "ca", "", "the `file` of CA certificates, for --out")
	f.StringSliceVar(&o.entry.Teams, "team", nil, "a `team` of the nodes' file, whose grants and limits the token has; repeatable")
	roleFlag(cmd, &o.entry.Role)
	cli.RequireFlags(cmd, "name")
	return cmd
}

func (o *tokenFlags) run(cmd *cobra.Command) error {
	if o.out != "" {
		ca, err := os.ReadFile(o.ca)
		if err == nil {
			err = secure.AddAuthorities(o.out, ca)
		}
		if err != nil {
			return err
		}
	}
	token, sum := access.NewToken()
	e := o.entry
	e.SHA256, e.Until.Time = sum, time.Now().Add(o.until.left)
	until := e.Until.UTC().Format(time.RFC3339)
	var fields, is []string
	if e.Role != "" {
		fields = append(fields, "role: "+string(e.Role))
		is = append(is, string(e.Role))
	}
	if len(e.Teams) > 0 {
		fields = append(fields, "teams: ["+strings.Join(lists.Map(e.Teams, strconv.Quote), ", ")+"]")
		is = append(is, "a member of "+strings.Join(e.Teams, ", "))
	}
	if o.file == "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: add this line below `tokens:` in every node's file of tokens:\n"+
			"  - {name: %q, %s, until: %q, sha256: %q}\n", e.Name, strings.Join(fields, ", "), until, sum)
	} else if err := access.AddToken(o.file, e); err != nil {
		return err
	} else {
		fmt.Fprintf(cmd.ErrOrStderr(), "watershed: %s is %s until %s, once every node has %s\n", e.Name, strings.Join(is, " and "), until, o.file)
	}
	if o.out != "" {
		return secure.WriteFile(filepath.Join(o.out, secure.TokenFile), []byte(token+"\n"))
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), token)
	return err
}

func newTokenRevoke() *cobra.Command {
	var file string
	var user bool
	cmd := &cobra.Command{
		Use:   "revoke NAME|SHA256 --tokens FILE",
		Short: "Remove tokens from the nodes' file",
		Long: "Take all tokens of a name out of a file of tokens, or the one with a SHA-256. A node that gets the file refuses\n" +
			"them, and ends the watches that were begun with them. All nodes that reach it do so within seconds, and the\n" +
			"overview names the others. With --user, also refuse all tokens and sessions of a user of the OIDC provider. The name\n" +
			"may then be the user's address, login or id, in any letter case. The command prints what it has matched in the file,\n" +
			"and each node reports the tokens and sessions that it has matched, in its log and among the console's events.",
		Example: "  watershed token revoke ana --tokens tokens.yaml\n  watershed token revoke --user bo@example.org --tokens tokens.yaml",
		Args:    cli.ExactArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			revoke := revokeTokens
			if user {
				revoke = refuseUser
			}
			lines, err := revoke(file, args[0])
			if err != nil {
				return fmt.Errorf("token revoke: %w", err)
			}
			return output.Text(cmd.ErrOrStderr(), lists.Map(lines, func(line string) string { return "watershed: " + output.Printable(line) })...)
		},
	}
	cmd.Flags().StringVar(&file, "tokens", "", "the nodes' `file` of tokens")
	cmd.Flags().BoolVar(&user, "user", false, "the name is that of a user of the OIDC provider")
	cli.RequireFlags(cmd, "tokens")
	return cmd
}

func revokeTokens(file, name string) (lines []string, err error) {
	removed, err := access.RemoveTokens(file, func(t config.Token) bool { return t.Name == name || strings.EqualFold(t.SHA256, name) })
	if err != nil {
		return nil, err
	}
	if len(removed) == 0 {
		return nil, fmt.Errorf("%s has no token with that name or SHA-256; for a user of the OIDC provider, add --user", file)
	}
	summary := fmt.Sprintf("%d %s revoked, once a node has %s", len(removed), cli.Plural(len(removed), "token"), file)
	return append([]string{summary}, lists.Map(removed, matchedToken)...), nil
}

func matchedToken(t config.Token) string {
	return fmt.Sprintf("matched the token %s (SHA-256 %.12s, until %s), and removed it", t.Name, t.SHA256, t.Until.UTC().Format(time.DateOnly))
}

func refuseUser(file, name string) (lines []string, err error) {
	r, err := access.RefuseUser(file, name)
	if err != nil {
		return nil, err
	}
	lines = append(lines, fmt.Sprintf("the user %s is refused, once a node has %s", name, file))
	if r.Already {
		lines = append(lines, "the file listed that name as refused already")
	}
	lines = append(lines, lists.Map(r.Removed, matchedToken)...)
	for _, team := range r.Teams {
		lines = append(lines, "matched a user of the team "+team)
	}
	if len(r.Removed)+len(r.Teams) == 0 {
		lines = append(lines, "matched no token and no team's user in the file")
	}
	for _, token := range r.Similar {
		lines = append(lines, fmt.Sprintf("the token %s stays valid; if it is this user's, run `watershed token revoke %[1]s` too", token))
	}
	return append(lines, "only nodes see the provider's tokens and sessions: the console's events and the nodes' logs say which they have matched"), nil
}
