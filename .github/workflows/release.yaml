name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yaml

  draft:
    needs: tests
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - name: Check the tag, and take the notes from the changelog
        run: |
          version=$(node -p 'require("./package.json").version')
          if [ "$GITHUB_REF_NAME" != "v$version" ] || grep -q '^## .*unreleased' CHANGELOG.md; then
            echo "::error::the tag must be v$version, and CHANGELOG.md must not call it unreleased"
            exit 1
          fi
          awk '/^## / { section++; next } section == 1' CHANGELOG.md > "$RUNNER_TEMP/notes.md"
      - run: npm run release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file "$RUNNER_TEMP/notes.md" release/*
        env:
          GH_TOKEN: ${{ github.token }}
