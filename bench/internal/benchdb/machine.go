package benchdb

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
)

// The magic numbers by which statfs(2) identifies in-memory file systems.
const (
	tmpfsMagic = 0x01021994
	ramfsMagic = 0x858458f6
)

func inMemory(dir string) bool {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return false
	}
	kind := uint64(stat.Type) //nolint:gosec // its sign differs between platforms
	return kind == tmpfsMagic || kind == ramfsMagic
}

// nameProcessor returns the processor's model name. A virtual machine may give every generation the same one, such as
// "AMD EPYC", so a name without a number gets the family and the model.
func nameProcessor() string {
	read := func(field string) string { return fromFile("/proc/cpuinfo", `(?m)^`+field+`\s*:\s*(.+)$`) }
	name, family := read("model name"), read("cpu family")
	if family == "unknown" || strings.ContainsAny(name, "0123456789") {
		return name
	}
	return fmt.Sprintf("%s family %s model %s", name, family, read("model"))
}

// Machine describes the machine that the benchmark runs on. It includes no host name or user name.
func (l *Server) Machine(ctx context.Context) (map[string]string, error) {
	facts := map[string]string{
		"os": runtime.GOOS + "/" + runtime.GOARCH, "go": runtime.Version(), "cores": fmt.Sprint(runtime.NumCPU()),
		"cpu": nameProcessor(), "kernel": fromFile("/proc/version", `^Linux version (\S+)`),
		"memory": fromFile("/proc/meminfo", `(?m)^MemTotal:\s*(.+)$`),
	}
	if l.loan == nil {
		flush, err := flushTime(l.dir)
		if err != nil {
			return nil, err
		}
		facts["flush"] = fmt.Sprintf("%d µs (median of writing and syncing 8 kB)", flush.Microseconds())
	}
	return facts, l.inspect(ctx, func(conn *pgx.Conn) error {
		var version string
		if err := conn.QueryRow(ctx, "SELECT pg_catalog.version()").Scan(&version); err != nil {
			return fmt.Errorf("read the server's version: %w", err)
		}
		facts["postgresql"] = strings.TrimPrefix(strings.SplitN(version, " on ", 2)[0], "PostgreSQL ")
		return nil
	})
}

// Settings returns the server's non-default settings, and the settings that make a commit durable.
func (l *Server) Settings(ctx context.Context) (map[string]string, error) {
	found := map[string]string{}
	return found, l.inspect(ctx, func(conn *pgx.Conn) error {
		rows, err := conn.Query(ctx, `SELECT name, pg_catalog.current_setting(name) FROM pg_catalog.pg_settings
  WHERE (source IN ('command line', 'configuration file') AND category NOT IN ('File Locations', 'Reporting and Logging / Where to Log'))
        OR name IN ('fsync', 'synchronous_commit', 'full_page_writes', 'wal_sync_method', 'wal_level', 'commit_delay', 'autovacuum')`)
		if err != nil {
			return fmt.Errorf("read the server's settings: %w", err)
		}
		var name, value string
		_, err = pgx.ForEachRow(rows, []any{&name, &value}, func() error {
			if name != "port" && name != "listen_addresses" && name != "unix_socket_directories" {
				found[name] = value
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("read the server's settings: %w", err)
		}
		return nil
	})
}

func fromFile(path, pattern string) string {
	content, err := os.ReadFile(path) //nolint:gosec // of /proc
	if err != nil {
		return "unknown"
	}
	match := regexp.MustCompile(pattern).FindSubmatch(content)
	if match == nil {
		return "unknown"
	}
	return strings.TrimSpace(string(match[1]))
}

// flushTime is the median time to write 8 kB and flush it to disk, which is the lower bound for a durable commit.
func flushTime(dir string) (time.Duration, error) {
	file, err := os.Create(filepath.Join(dir, "flush-test")) //nolint:gosec // in a folder of our own
	if err != nil {
		return 0, fmt.Errorf("measure a flush: %w", err)
	}
	defer func() { _ = os.Remove(file.Name()) }()
	defer func() { _ = file.Close() }()
	page := make([]byte, 8192)
	times := make([]time.Duration, 0, 200)
	for range cap(times) {
		start := time.Now()
		if _, err := file.WriteAt(page, 0); err != nil {
			return 0, fmt.Errorf("measure a flush: %w", err)
		}
		if err := file.Sync(); err != nil {
			return 0, fmt.Errorf("measure a flush: %w", err)
		}
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}
