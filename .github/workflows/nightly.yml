name: Nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A failure prints the command that replays its seed.
  fresh-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm run sim -- --first "$(date +%s)" --cpu-seconds 3000 --with workloads --keep-going

  # Every promise against every ordered pair of events, in each kind of cluster.
  promises:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm run sim -- --world promises --seed "$(date +%s)" --keep-going

  fresh-traces:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm run spec -- --first "$(date +%s)" --seeds 1500
      - run: npm run spec -- --first "$(date +%s)" --runs 1000
        if: ${{ !cancelled() }}

  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      # Most devDependencies are bundled into the program.
      - run: npm audit --include=dev
