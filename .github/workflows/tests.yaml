name: tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        part: [core, protocol, library, server, programs, database, objects, volume, deployed]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # .ci/run expects Debian and root. The tests of deploy/ create namespaces.
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: ./.github/actions/prepare
      - run: .ci/run --no-core ${{ matrix.part }}

  # The suites need Linux, so these run the tests of the portable parts, and use the library and the server for real.
  others:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: node scripts/test.js src/base src/paxos library/wire library/wal server/kv
      - name: Use the library, the server and its commands
        run: |
          for part in library lock sqlite testing offline dev; do
            (cd "$(mktemp -d)" && node "$GITHUB_WORKSPACE/dist/test/platforms/tour.js" "$part" 12000)
          done

  # The only test that has a container engine.
  compose:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm run release
      - name: Write through one container and read through another
        run: |
          tar -xzf release/synod-*-linux-x64.tar.gz -C "$RUNNER_TEMP"
          cd "$RUNNER_TEMP"/synod-*-linux-x64
          echo "SYNOD_PEER_SECRET=$(openssl rand -hex 32)" > deploy/.env
          docker compose -f deploy/compose.yaml up --detach --wait --wait-timeout 300
          bin/synod put greeting hello
          test "$(bin/synod --endpoints 127.0.0.1:22379 get greeting --print-value-only)" = hello
