name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  schedule:
    - cron: "17 5 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.ref != 'refs/heads/main' }}

jobs:
  vuln:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make vuln

  test:
    name: test on PostgreSQL ${{ matrix.postgresql }}
    runs-on: ubuntu-24.04
    container: debian:bookworm
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        postgresql: ["15", "16", "17", "18"]
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - name: Packages, and PostgreSQL's own repository of them
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends \
            ca-certificates curl gcc git libc6-dev make procps postgresql-common
          /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y
          apt-get install -y -qq --no-install-recommends postgresql-${{ matrix.postgresql }}
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make test test-unit

  checks:
    name: ${{ matrix.steps }}
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined # one test mounts a small tmpfs
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        steps:
          - manual
          - guard
          - payments
          - server
          - upgrade
          - examples
          - go proxy
          - java
          - node
          - python
          - matrix
          - lint
          - race
          - quickstart
          - simulation
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - name: Packages
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build the released versions
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: ./.github/actions/languages
      - run: .ci/run postgres tools ${{ matrix.steps }}

  nightly:
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init --privileged --volume /var/lib/docker # the docker step starts a daemon of its own
    timeout-minutes: 240
    env:
      DEBIAN_FRONTEND: noninteractive
      DOCKER_HOST: unix:///run/payonce-docker.sock # the runner's daemon would publish ports outside this container
    steps:
      - name: Packages
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --global --add safe.directory '*'
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests build the released versions
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: ./.github/actions/languages
      - run: .ci/run nightly
