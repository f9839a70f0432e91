name: CI

on:
  push:
    branches: [main]
  pull_request:
  # New advisories, and new versions of the test counterparts, appear without a commit.
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # The counterparts are Debian 12 packages.
      image: node:26-bookworm
      # The fault tests create namespaces, and other tests need an init process that reaps orphans.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # Some counterparts come from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    # npm refuses to work in this package on an older Node.
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # The packages that the build bundles are development dependencies.
      - run: npm audit --include=dev --audit-level=high
