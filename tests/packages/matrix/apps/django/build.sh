#!/bin/sh
# Usage: build.sh PACKAGES OUT. See ../README.md.
set -eu
venv=$(clients/python/install-needs.sh path)
cp -R "$1/python/payonce" "$(dirname "$0")"/*.py "$2"
cat >"$2/run" <<END
#!/bin/sh
exec "$venv/bin/python" "$2/main.py"
END
chmod +x "$2/run"
