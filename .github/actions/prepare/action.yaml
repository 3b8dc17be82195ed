name: prepare
description: Installs what .ci/run expects beside Node.js, in a Debian container.

runs:
  using: composite
  steps:
    # The checkout belongs to another user than the container's root.
    - run: git config --global --add safe.directory '*'
      shell: bash
    - uses: actions/setup-go@v6
      with:
        go-version-file: test/go/go.mod
        cache-dependency-path: test/go/go.sum
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
