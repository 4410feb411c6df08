# The quick checks. CONTRIBUTING.md describes the others, which full.yml runs.
name: Check

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        go: [stable]
        include:
          - os: ubuntu-latest
            go: "1.25" # the oldest that CONTRIBUTING.md allows
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
          cache-dependency-path: "**/go.sum"
      - name: Demo
        run: go run ./cmd/nekton demo
      - name: Test
        run: go test -short -vet=off ./... ./memberlist/...
      - name: Race
        if: runner.os == 'Linux' && matrix.go == 'stable'
        # The Makefile says why the race detector gets one thread, and .ci/run why these tests are left out.
        run: >
          go test -race -cpu 1 -short -vet=off -skip 'OnlyTrueCauses|Deployments'
          $(go list ./... ./memberlist/... | grep -v -e /perftest -e /sim$ -e /broadcast$ -e /codec$)
      - name: Lint
        if: runner.os == 'Linux'
        run: make lint
