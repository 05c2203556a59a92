#!/usr/bin/env bash
# Copies what a release archive holds besides the programs into the folder $1: the manual, and the files that its
# commands name. Links to any other file lead to the release's tag on GitHub.
set -euo pipefail
folder=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
tar --exclude '*.go' --exclude '*_test.yaml' --exclude debian-packages.txt --exclude docs/site \
    --exclude testdata -cf - \
    LICENSE CHANGELOG.md SECURITY.md docs deploy \
    clients/guard.sql clients/*/README*.md clients/*/docs internal/api/openapi.yaml | tar -xf - -C "$folder"

SOURCE=https://github.com/payonce/payonce/blob/v$(cat internal/version/VERSION)
export SOURCE
cd "$folder"
# The first alternative skips code, which can look like a link.
# shellcheck disable=SC2016 # Perl's variables
find . -name '*.md' -print0 | xargs -0 perl -0777 -i -pe '
    sub resolve {
        my ($link, $fragment) = @_;
        my $path = $ARGV =~ s{^\./}{}r =~ s{[^/]*$}{$link}r;
        1 while $path =~ s{[^/.][^/]*/\.\./?}{};
        my $is_shipped = -f $path || -d $path && $path =~ m{^(docs|deploy)};
        return ($is_shipped ? $link : "$ENV{SOURCE}/$path") . $fragment;
    }
    s{(^\ *```.*?^\ *```$|`[^`\n]*`) | (\]\(|^\[[^]\n]+\]:\ ) ([^\s:)\#]+) (\#[^\s)]*|) (?=\)|$)}
     {$1 // "$2" . resolve("$3", "$4")}gemsx'

# The repository's README needs a checkout, so the archive has its own.
cat >README.md <<'END'
# payonce

This folder has the program `payonce`, the provider simulator `pspsim`, and the [manual](docs/README.md).
With PostgreSQL installed, these commands start the payment API with simulated providers, and print a request to try:

```sh
export PATH="$PWD:$PATH"
payonce dev
```

Continue with the [tutorial](docs/tutorial-api.md), whose first command you can skip, or [go live](docs/going-live.md).

这个目录包含程序 `payonce`、渠道模拟器 `pspsim` 和[手册](docs/README.zh-CN.md)。
装好 PostgreSQL 之后，上面的命令会启动支付 API 和模拟的支付渠道。
接下来请看[教程](docs/tutorial-api.zh-CN.md)（可以跳过它的第一条命令）或[上线清单](docs/going-live.zh-CN.md)。
END
