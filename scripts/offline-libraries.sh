#!/usr/bin/env bash
# Source this in the repository's root. pip and Maven then use the libraries that `make tools` has installed, so a
# page's commands need no network.
PATH=$(scripts/conda-packages.sh tests/packages/conformance path)/bin:$PATH
libraries=$(echo "$(clients/python/install-needs.sh path)"/lib/python3.??/site-packages)
libraries+=:$(tests/payments/shops/install-needs.sh)
export PYTHONPATH=$libraries PIP_NO_INDEX=1 PIP_NO_BUILD_ISOLATION=0 # pip reads the 0 as "no isolation"
MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
MAVEN_OPTS+=" -Dmaven.repo.local=$(clients/java/install-needs.sh path)/repository"
export MAVEN_OPTS
