package clientapps

import "context"

// These are commits of earlier releases. Tests run their client packages beside the current ones, on the same
// idempotency keys.
const (
	// RowRelease is 0.4.0, which claims every key by inserting a row.
	RowRelease = "f9bf0018"
	// LockRelease is 0.5.0, which claims the key of a transactional route by taking a lock.
	LockRelease = "3eff043c"
	// JobsRelease is 0.6.0, which added jobs. It claims with a row, and renews no lease during a transaction.
	JobsRelease = "226500bc"
	// NotesRelease is 0.7.0, which added notes and reconcilers, and renews leases during a transaction.
	NotesRelease = "687f9d10"
	// PagesRelease is 0.8.0, whose manual printed one checkout for all four languages.
	PagesRelease = "91e15ee4"
	// HeldRelease is 0.9.0, which added the case order_held, and no feature to the packages.
	HeldRelease = "24235081"
	// FailoverRelease is 0.10.0, whose packages get past a failed database host, and wait for middleware's commit.
	FailoverRelease = "7fd44f9e"
)

// extractScript takes a release's Git commit as $0, extracts it into the cache, and prints the folder. It replaces the
// release's dependency lists with the current ones, because only the current libraries are installed. It creates the
// symbolic link to the folder last, so that concurrent callers never see a half-written folder.
const extractScript = `
suite=tests/packages/conformance
lists=$(ls $suite/package*.json $suite/conda-packages.txt clients/python/tests/requirements*.txt scripts/node/conda-packages.txt)
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}
link=$cache/release-$0-$(cat $lists | cksum | cut -d ' ' -f 1)
if [ ! -e "$link" ]; then
    mkdir -p "$cache"
    folder=$(mktemp -d "$link.XXXXXX")
    git archive --output "$folder/source.tar" "$0" clients examples scripts
    tar -xf "$folder/source.tar" -C "$folder"
    rm "$folder/source.tar"
    old=clients/conformance # where releases before 0.9.0 had the suite
    [ -d "$folder/$old" ] || { old=$suite; git archive "$0" $suite | tar -x -C "$folder"; }
    for list in $lists; do cp "$list" "$folder/$(echo "$list" | sed "s|^$suite|$old|")"; done
    ln -sn "$folder" "$link" || rm -r "$folder"
fi
cd "$link"
pwd -P`

// ExtractCommit returns a cached folder with the packages and apps of a release's commit. To build those apps, pass the
// folder as Build's root argument.
func ExtractCommit(ctx context.Context, root, commit string) (string, error) {
	return Run(ctx, root, "sh", "-euc", extractScript, commit)
}

// BuildReleased is Build for an app and its package as they were in a release.
func BuildReleased(ctx context.Context, root, dir, runtime, release string) ([]string, error) {
	released, err := ExtractCommit(ctx, root, release)
	if err != nil {
		return nil, err
	}
	return Build(ctx, released, dir, runtime)
}
