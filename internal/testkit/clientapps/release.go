package clientapps

import "context"

// release is the last release whose packages make a durable claim on every route.
const release = "f9bf0018"

// The release gets today's lists of libraries, because only those libraries are installed.
// The link appears atomically, so concurrent callers never see a partial folder.
const extractScript = `
lists=$(ls clients/conformance/package*.json clients/conformance/conda-packages.txt clients/python/tests/requirements*.txt scripts/node/conda-packages.txt)
cache=${PAYONCE_CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/payonce}
link=$cache/release-$0-$(cat $lists | cksum | cut -d ' ' -f 1)
if [ ! -e "$link" ]; then
    mkdir -p "$cache"
    folder=$(mktemp -d "$link.XXXXXX")
    git archive --output "$folder/source.tar" "$0" clients examples scripts
    tar -xf "$folder/source.tar" -C "$folder"
    rm "$folder/source.tar"
    for list in $lists; do cp "$list" "$folder/$list"; done
    ln -sn "$folder" "$link" || rm -r "$folder"
fi
cd "$link"
pwd -P`

// ExtractRelease returns a cached folder with the released packages and their apps. It can serve as the root of Build.
func ExtractRelease(ctx context.Context, root string) (string, error) {
	return Run(ctx, root, "sh", "-euc", extractScript, release)
}

// BuildReleased is Build for the released version of an app and its package.
func BuildReleased(ctx context.Context, root, dir, runtime string) ([]string, error) {
	released, err := ExtractRelease(ctx, root)
	if err != nil {
		return nil, err
	}
	return Build(ctx, released, dir, runtime)
}
