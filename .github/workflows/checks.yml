# The stages of .ci/run, as separate jobs. docs/internals/testing.md describes them.
name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 5 * * 1" # weekly, because vulnerabilities are also found in code that hasn't changed

permissions:
  contents: read

defaults:
  run:
    shell: bash # this also sets pipefail

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: make test
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./cmd/...

  lint:
    runs-on: ubuntu-latest
    container: golang:1.27-bookworm # the console is checked with Debian's versions of TypeScript and ESLint
    timeout-minutes: 30
    env:
      GOFLAGS: -buildvcs=false # the checkout belongs to another user, so git would refuse to read it
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update && apt-get install --yes --no-install-recommends eslint node-typescript
      - run: make lint

  # These stages need only Go.
  go:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        stage: [check-generated, lint-rest, test-long, test-simulation]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: make ${{ matrix.stage }}

  # These stages need root, and Debian's browsers and databases.
  debian:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=8g # for mounts, network namespaces and systemd
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        stage:
          - test-machine
          - test-race
          - test-race-large
          - test-e2e-browser
          - test-e2e-faults
          - test-e2e-manual
          - test-e2e-mirror
          - test-e2e-release
          - test-e2e-sweep
          - test-e2e-systemd
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the releases are built from their commits
      - run: git config --system --add safe.directory "$PWD" # the checkout belongs to another user
      - run: |
          export PATH=$PATH:/opt/usr/bin:/opt/usr/sbin
          .ci/install /opt
          make TESTFLAGS=-v ${{ matrix.stage }} | tee /tmp/log
      - name: No test was skipped
        run: "! grep --text -e '--- SKIP' /tmp/log"

  # This stage includes the Compose cluster and its drills, so it runs beside the runner's Docker engine.
  compose:
    name: test-e2e-machine
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install --yes haproxy nginx-light prometheus tzdata
      - run: sudo git config --system --add safe.directory "$PWD"
      - run: sudo env "PATH=$PATH" make TESTFLAGS=-v test-e2e-machine | tee /tmp/log
      - name: No test was skipped
        run: "! grep --text -e '--- SKIP' /tmp/log"
