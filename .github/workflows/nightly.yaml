name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: Repeats the night that had this seed
        required: false

permissions:
  contents: read

jobs:
  searches:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: node:20-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
      - uses: ./.github/actions/prepare
      - name: Install the programs that were written for etcd
        run: |
          apt-get update
          apt-get install -y --no-install-recommends fish haproxy postgresql python3-venv zsh
          micromamba create -y -q -p /opt/kubernetes --override-channels -c conda-forge \
            kubernetes-server=1.34.3 kubernetes-client=1.34.3
      - run: .ci/nightly
        env:
          TEST_KUBERNETES_DIR: /opt/kubernetes/bin
          SEED: ${{ inputs.seed }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: sim-failures
          path: sim-failures
          if-no-files-found: ignore
