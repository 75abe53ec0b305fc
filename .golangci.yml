# make lint applies this to the lines that tools/new-code.sh selects.
version: "2"

run:
  build-tags: [planted, e2e, mosn, dubbo]
  allow-parallel-runners: true

linters:
  default: standard
  enable: [errorlint, lll]
  settings:
    lll:
      line-length: 140
    staticcheck: # staticcheck's own defaults, as in tools/lint
      checks: [all, -QF*, -SA9003, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    presets: [std-error-handling] # the errors of Close, Flush, Remove and printing may go unchecked

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
