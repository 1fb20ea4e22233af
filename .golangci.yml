# The linters that .ci/run calls. Everything that is off, or told to look away,
# has its reason beside it.
version: "2"

run:
  timeout: 45m
  tests: true
  build-tags: [slow]

linters:
  default: none
  enable:
    - bidichk        # characters that make source read differently from what it does
    - bodyclose
    - copyloopvar
    - dogsled
    - durationcheck
    - errcheck
    - errname        # ErrX for sentinels, XError for types
    - errorlint      # errors.Is and As, %w
    - fatcontext
    - gocheckcompilerdirectives
    - govet
    - ineffassign
    - makezero
    - misspell
    - nilnesserr
    - nolintlint     # every nolint names its linter and gives its reason
    - nosprintfhostport
    - reassign
    - revive
    - rowserrcheck
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars

  # Off, for a reason:
  #   depguard, funlen, gocyclo, godox    internal/rigs/archtest checks imports; sizes are for a reader to judge
  #   containedctx                        a task's session and a loop's life are contexts in structs on purpose
  #   contextcheck, noctx                 clean-up after the end of a context needs another one
  #   err113                              an error that nobody tells apart needs no name
  #   exhaustive                          defaults are meant where they are written
  #   exhaustruct                         zero values are defaults here
  #   forbidigo                           internal/rigs/archtest knows the types, a pattern does not
  #   gochecknoglobals, gochecknoinits    remote functions are package variables; recursive ones are set in init
  #   gosec                               reads memory maps and starts processes for a living: all noise here
  #   ireturn                             the sealed types of events and effects are interfaces
  #   mnd                                 constants stand beside their reason, not above every use
  #   nestif, cyclop, gocognit            the same
  #   nlreturn, wsl, whitespace           taste
  #   paralleltest, tparallel             only tests that mostly wait are parallel
  #   prealloc                            a slice that is short and rare needs no capacity; hot ones are measured
  #   wastedassign                        a declaration may give the value of the branch that is not there
  #   varnamelen                          short names for short lives
  #   wrapcheck                           errors are wrapped where there is something to say, not at each step

  settings:
    errcheck:
      exclude-functions:
        # Writing to a terminal or a buffer: there is nobody to tell.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*strings.Builder).WriteString
        - (*bytes.Buffer).Write
    govet:
      enable-all: true
      disable:
        - fieldalignment # fields stand in the order in which they are understood; hot structs are measured
        - shadow         # err in an inner scope is how Go is written
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
          arguments:
            - allowTypesBefore: "*testing.T,testing.TB,*testing.B"
        - name: context-keys-type
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: errorf
        - name: exported
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
    staticcheck:
      checks:
        - all
        - -ST1000 # package comments: internal/rigs/archtest asks for more
        - -ST1003 # initialisms: revive's var-naming argues with the names of system calls
        - -ST1005 # errors may begin with a name, as $GOROOT or Go's
        - -ST1016 # receiver names: revive has it
        - -ST1020 # doc comments: internal/rigs/archtest has them
        - -ST1021
        - -ST1022
        - -QF1008 # an embedded field named in full says where a method comes from
    nolintlint:
      require-explanation: true
      require-specific: true

  exclusions:
    generated: strict
    rules:
      - path: _test\.go
        linters:
          - errcheck      # a test that does not look at an error is about something else
          - durationcheck # tests count in durations
          - fatcontext    # TestMain keeps its session's context
      - linters: [errname]
        # Not errors in the first place: an outcome that travels, an exit code,
        # another name for the standard library's own.
        text: "Failure|exitCode|contextDeadline"
      - path: sdk/cause\.go
        linters: [errorlint] # it walks the trees of errors itself, node by node
      - linters: [errcheck]
        # Closing what was only read, or is being given up.
        text: "Error return value of `.*(Close|SetDeadline|SetReadDeadline|SetWriteDeadline|Munmap|Kill|Process.Signal)` is not checked"
      - linters: [errcheck]
        # An error that nobody could act on during clean-up.
        text: "Error return value of `os.(Remove|RemoveAll)` is not checked"
      - path: sdk/examples/
        linters: [revive]
        text: "exported" # an example's tasks are explained where they are used

formatters:
  enable:
    - gofmt
    - goimports

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
