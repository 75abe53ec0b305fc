name: suites

on:
  schedule:
    - cron: "17 2 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "suites=$(tools/suites.sh | jq --raw-input --null-input --compact-output '[inputs]')" >>"$GITHUB_OUTPUT"

  suite:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # lint and the upgrade tests need the released commits
          persist-credentials: false
      - if: ${{ !startsWith(matrix.suite, 'kind-') }}
        uses: ./.github/actions/debian
        with:
          command: make verify SUITES=${{ matrix.suite }}
      # The kind suites use the runner's own Docker and kind.
      - if: startsWith(matrix.suite, 'kind-')
        uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - if: startsWith(matrix.suite, 'kind-')
        run: make verify
        env:
          SUITES: ${{ matrix.suite }}

  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make vulncheck
