// Package version reports the version of the running program.
package version

import (
	"cmp"
	_ "embed"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

// stamp sets the version in a build without git:
//
//	go build -ldflags "-X github.com/payonce/payonce/internal/version.stamp=v1.2.3"
var stamp string

//go:embed VERSION
var next string

// Next returns the version of the next release, such as 1.2.3, from the file VERSION. The client packages and
// `make dist` use that file too.
func Next() string { return strings.TrimSpace(next) }

// Info says what the running program was built from.
type Info struct {
	// Version is the release. Between releases it is Go's pseudo-version, or the next release followed by "-dev".
	Version string `json:"version"`
	// Revision is the commit's hash, and Time is its time in RFC 3339. Modified means that the build included
	// uncommitted changes. All three are empty if the program was built outside a git checkout.
	Revision string `json:"revision,omitempty"`
	Time     string `json:"time,omitempty"`
	Modified bool   `json:"modified,omitempty"`
	// Go is the version of the Go toolchain, and Platform is GOOS/GOARCH.
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Get returns the version information that was embedded in the program when it was built.
func Get() Info {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = &debug.BuildInfo{}
	}
	return of(build, stamp)
}

func of(build *debug.BuildInfo, stamp string) Info {
	module := build.Main.Version
	// If the repository has no tag, Go generates a version that starts with v0.0.0 and contains the commit's hash.
	// Drop that version if vcs.revision already names the commit.
	hasRevision := slices.ContainsFunc(build.Settings, func(s debug.BuildSetting) bool { return s.Key == "vcs.revision" })
	if module == "(devel)" || hasRevision && strings.HasPrefix(module, "v0.0.0-") {
		module = ""
	}
	info := Info{
		Version: cmp.Or(stamp, module, "v"+Next()+"-dev"),
		Go:      runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
	for _, setting := range build.Settings {
		switch setting.Key {
		case "vcs.revision":
			info.Revision = setting.Value
		case "vcs.time":
			info.Time = setting.Value
		case "vcs.modified":
			info.Modified = setting.Value == "true"
		}
	}
	return info
}

// String returns one line, such as "v1.2.3 (commit 0123456789ab of 2026-12-01T10:00:00Z, go1.27.5, linux/amd64)".
func (i Info) String() string {
	var details []string
	if i.Revision != "" {
		commit := fmt.Sprintf("commit %.12s of %s", i.Revision, i.Time)
		if i.Modified {
			commit += " with changes"
		}
		details = append(details, commit)
	}
	return fmt.Sprintf("%s (%s)", i.Version, strings.Join(append(details, i.Go, i.Platform), ", "))
}
