package clientapps

import "context"

// PreviousRelease is the commit of the last release. Tests run its packages and apps beside the current ones, on the
// same idempotency keys.
const PreviousRelease = "b7cd4617"

// extractScript takes a release's Git commit as $0, extracts it into the cache, and prints the folder. It replaces the
// release's dependency lists with the current ones, because only the current libraries are installed. It creates the
// symbolic link to the folder last, so that concurrent callers never see a half-written folder.
const extractScript = `
suite=tests/packages/conformance
lists=$(ls $suite/package*.json $suite/conda-packages.txt clients/python/tests/requirements*.txt scripts/node/conda-packages.txt)
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}
link=$cache/sources-$0-$(cat $lists | cksum | cut -d ' ' -f 1)
if [ ! -e "$link" ]; then
    mkdir -p "$cache"
    folder=$(mktemp -d "$link.XXXXXX")
    git archive --output "$folder/source.tar" "$0" clients examples scripts tests/packages
    tar -xf "$folder/source.tar" -C "$folder"
    rm "$folder/source.tar"
    for list in $lists; do cp "$list" "$folder/$list"; done
    ln -sn "$folder" "$link" || rm -r "$folder"
fi
cd "$link"
pwd -P`

// ExtractCommit returns a cached folder with the packages and apps of a release's commit. To build those apps, pass the
// folder as Build's root argument.
func ExtractCommit(ctx context.Context, root, commit string) (string, error) {
	return Run(ctx, root, "sh", "-euc", extractScript, commit)
}

// BuildReleased is Build for an app and its package as they were in the previous release.
func BuildReleased(ctx context.Context, root, dir, runtime string) ([]string, error) {
	released, err := ExtractCommit(ctx, root, PreviousRelease)
	if err != nil {
		return nil, err
	}
	return Build(ctx, released, dir, runtime)
}
