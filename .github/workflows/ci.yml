name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    container:
      # The peers come from Debian's archive, and the end-to-end tests create namespaces.
      image: node:24-bookworm
      options: --privileged --init --cgroupns=host
      # Docker cannot keep its overlay storage on the container's own overlay file system.
      volumes: [/tmp]
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  other-versions:
    strategy:
      matrix:
        node: ["20.19", "26"]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      - run: npm test
