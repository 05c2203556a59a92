package localpg

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"strconv"
)

// Address is where the server listens, host:port.
func (c *Cluster) Address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(c.port)) }

// Replicate starts a hot standby of c in options.DataDir. name is the standby's name in synchronous_standby_names.
// through is the address of a proxy between the standby and c, or empty for a direct connection.
func (c *Cluster) Replicate(ctx context.Context, name, through string, options Options) (*Cluster, error) {
	options.Database = c.options.Database
	if options.Logger == nil {
		options.Logger = c.options.Logger
	}
	dir, err := c.account.home(options.DataDir, options.Logger)
	if err != nil {
		return nil, err
	}
	standby := &Cluster{dir: dir, account: c.account, options: options, binaries: c.binaries, password: c.password}
	if standby.lock, err = lockFolder(dir); err != nil {
		return nil, err
	}
	if through == "" {
		through = c.Address()
	}
	if err := standby.copyFrom(ctx, name, through); err != nil {
		return nil, errors.Join(err, standby.lock.Close())
	}
	if err := standby.launch(ctx); err != nil {
		return nil, errors.Join(err, standby.lock.Close())
	}
	return standby, nil
}

func (c *Cluster) copyFrom(ctx context.Context, name, address string) error {
	if err := c.account.writeFile(c.passwordFile(), c.password+"\n"); err != nil {
		return err
	}
	primary := url.URL{
		Scheme: "postgres", User: url.UserPassword(superuser, c.password), Host: address,
		RawQuery: url.Values{"application_name": {name}, "sslmode": {"disable"}}.Encode(),
	}
	// --write-recovery-conf configures the copy as a standby of the server that it was copied from.
	backup := exec.CommandContext(ctx, c.binaries.path("pg_basebackup"), "--pgdata", c.dataDir(),
		"--dbname", primary.String(), "--wal-method", "stream", "--checkpoint", "fast", "--write-recovery-conf")
	backup.Dir = c.dir
	backup.Env = append(os.Environ(), "LC_ALL=C")
	c.account.apply(backup)
	if output, err := backup.CombinedOutput(); err != nil {
		return fmt.Errorf("pg_basebackup into %s: %w\n%s", c.dir, err, tail(string(output)))
	}
	return nil
}
