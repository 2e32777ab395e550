# The checks that need neither root nor a container engine. .ci/run runs the complete set of tests.
name: Checks

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 5 * * 1" # weekly, because vulnerabilities are also found in code that hasn't changed

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make test
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./cmd/...

  lint:
    runs-on: ubuntu-latest
    container: golang:1.26-bookworm # the console is checked with Debian's versions of TypeScript and ESLint
    timeout-minutes: 30
    env:
      GOFLAGS: -buildvcs=false # the checkout belongs to another user, so git would refuse to read it
    steps:
      - uses: actions/checkout@v5
      - run: apt-get update && apt-get install --yes --no-install-recommends eslint node-typescript
      - run: make lint
