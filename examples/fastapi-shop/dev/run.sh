#!/bin/sh
# `make shop`: installs what the shop needs, then starts it with a database and the provider simulator.
set -eu
cd "$(dirname "$0")/../../.."
scripts/check-go.sh
PAYONCE_DATABASE_URL='' scripts/install-postgres.sh
libraries=$(examples/fastapi-shop/dev/install-needs.sh)
go build -buildvcs=false -o bin/shop ./examples/fastapi-shop/dev
root=$PWD
cd examples/fastapi-shop
PYTHONPATH=$root/clients/python:$libraries exec "$root/bin/shop" "$(dirname "$libraries")/bin/python"
