package dev

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// lifetime is that of the authority, the certificates and the token: a folder may be taken up again after years.
const lifetime = 10 * 365 * 24 * time.Hour

// Access returns the folder with which clients may do everything, or "" without TLS.
func (d *Deployment) Access() string {
	if !d.options.TLS {
		return ""
	}
	return filepath.Join(d.options.Data, "access")
}

func (d *Deployment) tokensFile() string { return filepath.Join(d.options.Data, "tokens.yaml") }

// openAuthority makes the deployment's authority and an operator's token, unless an earlier run has.
func (d *Deployment) openAuthority() (err error) {
	if !d.options.TLS {
		return nil
	}
	dir := filepath.Join(d.options.Data, "authority")
	d.authority, err = secure.LoadAuthority(dir)
	if errors.Is(err, fs.ErrNotExist) {
		d.authority, err = secure.NewAuthority("watershed.local", secure.ValidFor(lifetime))
		if err == nil {
			err = d.authority.Save(dir)
		}
	}
	if err == nil {
		err = secure.AddAuthorities(d.Access(), d.authority.PEM())
	}
	if err != nil {
		return fmt.Errorf("set up the deployment's certificate authority: %w", err)
	}
	file := filepath.Join(d.Access(), secure.TokenFile)
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	token, sum := access.NewToken()
	entry := config.Token{Name: "dev", Role: secure.Operator, Until: config.Time{Time: time.Now().Add(lifetime)}, SHA256: sum}
	if err := access.AddToken(d.tokensFile(), entry); err != nil {
		return fmt.Errorf("create the deployment's access token: %w", err)
	}
	return secure.WriteFile(file, []byte(token+"\n"))
}

// certify writes a process's certificate below its folder, and returns the sections of its configuration; nil without TLS.
func (d *Deployment) certify(dir string, name secure.Name) (*config.Security, *config.Access, error) {
	if !d.options.TLS {
		return nil, nil, nil
	}
	dir, name.Deployment = filepath.Join(dir, "tls"), "dev"
	_, err := d.authority.Issue(dir, name, []string{"localhost", "127.0.0.1"}, secure.ValidFor(lifetime))
	return &config.Security{
		Mode: secure.Require, CA: filepath.Join(dir, secure.CAFile), Cert: filepath.Join(dir, secure.CertFile), Key: filepath.Join(dir, secure.KeyFile),
	}, &config.Access{Tokens: d.tokensFile()}, err
}

// dial returns a connection to a node, over which everything is allowed.
func (d *Deployment) dial(address string) (conn *grpc.ClientConn, err error) {
	options := []grpc.DialOption{grpc.WithTransportCredentials(insecure.NewCredentials())}
	if d.options.TLS {
		if options, err = secure.Folder(d.Access()).DialOptions(); err != nil {
			return nil, err
		}
	}
	return grpc.NewClient("passthrough:///"+address, options...)
}
