version: "2"
run:
  timeout: 30m
linters:
  enable:
    - bodyclose
    - contextcheck
    - depguard
    - errorlint
    - exhaustive
    - gosec
    - misspell
    - nilerr
    - noctx
    - nolintlint
    - revive
    - rowserrcheck
    - sqlclosecheck
    - unconvert
    - unparam
  settings:
    depguard:
      rules:
        # What serves production never needs what tests and demonstrates it.
        product:
          files:
            - "**/internal/**/*.go"
            - "**/migrations/*.go"
            - "**/cmd/payonce/*.go"
            - "!**/internal/{demo,pspsim,rig,testkit}/**"
            - "!**/internal/cli/dev*.go"
            - "!**/internal/cli/demo.go"
            - "!**/internal/cli/unguarded.go"
            - "!**/bench/**/*.go"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/demo, desc: not for production}
            - {pkg: github.com/payonce/payonce/internal/pspsim, desc: not for production}
            - {pkg: github.com/payonce/payonce/internal/rig, desc: not for production}
        # The program includes the demo and the simulator, but nothing that exists only for tests.
        shipped:
          files:
            - "**/internal/**/*.go"
            - "**/migrations/*.go"
            - "**/cmd/**/*.go"
            - "!**/internal/testkit/**"
            - "!**/bench/**/*.go"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/tests, desc: tests only}
            - {pkg: github.com/payonce/payonce/internal/testkit, desc: tests only}
        # The layers, from the top: entry points, services, core, adapters, base.
        # A package imports lower layers and its own subtree. Base packages may import each other.
        # Only commands, and the package that assembles the server, import an entry point.
        entry:
          files:
            - "**/internal/**"
            - "!**/internal/{cli,demo,pspsim,rig,testkit,server}/**"
            - "!**/bench/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/api$, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/cli, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/console, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/merchants, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/proxy, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/server, desc: entry point}
            - {pkg: github.com/payonce/payonce/internal/verify, desc: entry point}
        # Only entry points import a service.
        services:
          files:
            - "**/internal/**"
            - "!**/internal/{demo,pspsim,rig,testkit}/**"
            - "!**/bench/**"
            - "!**/internal/{api,cli,console,merchants,proxy,server,verify,operator/decisions,operator/timeline}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/doctor, desc: service layer}
            - {pkg: github.com/payonce/payonce/internal/operator, desc: service layer}
            - {pkg: github.com/payonce/payonce/internal/outbox, desc: service layer}
            - {pkg: github.com/payonce/payonce/internal/reconciliation, desc: service layer}
        # Only entry points and services import the core.
        core:
          files:
            - "**/internal/{apikeys,casetext,httpserver,guard,providers}/**"
            - "**/internal/{clock,config,csvexport,database,i18n,money,statements,telemetry,timeouts,version}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/payments, desc: core layer}
        # The same for the rest of the core.
        core-helpers:
          files:
            - "**/internal/{apikeys,casetext,httpserver,payments,guard,providers}/**"
            - "**/internal/{clock,config,csvexport,database,i18n,money,statements,telemetry,timeouts,version}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/casetext, desc: core layer}
            - {pkg: github.com/payonce/payonce/internal/httpserver, desc: core layer}
        # Base packages and providers do not know the guard.
        guard:
          files:
            - "**/internal/providers/**"
            - "**/internal/{clock,config,csvexport,database,i18n,money,statements,telemetry,timeouts,version}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/guard, desc: adapter layer}
        # The proxy, the guard and base packages work without payments.
        payment-free:
          files:
            - "**/internal/{proxy,guard}/**"
            - "**/internal/{clock,config,csvexport,database,i18n,money,statements,telemetry,timeouts,version}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/payments, desc: needs payments}
            - {pkg: github.com/payonce/payonce/internal/providers, desc: needs payments}
        # Only the registry imports a provider.
        registry:
          list-mode: lax
          allow: [github.com/payonce/payonce/internal/providers/psp]
          files:
            - "**/internal/**"
            - "!**/internal/{demo,pspsim,rig,testkit}/**"
            - "!**/bench/**"
            - "**/cmd/payonce/*.go"
            - "!**/internal/providers/providers.go"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/internal/providers/, desc: use the registry}
        # Only installers and the doctor know the migrations.
        migrations:
          files:
            - "**/internal/**"
            - "!**/internal/{demo,pspsim,rig,testkit}/**"
            - "!**/bench/**"
            - "!**/internal/{cli,doctor,guard/guardsql}/**"
            - "!$test"
          deny:
            - {pkg: github.com/payonce/payonce/migrations, desc: installers only}
    nolintlint:
      require-explanation: true
      require-specific: true
    exhaustive:
      default-signifies-exhaustive: true
    revive:
      rules:
        - name: exported
        - name: context-as-argument
        - name: error-return
        - name: error-strings
        - name: receiver-naming
        - name: unused-parameter
        - name: var-naming
  exclusions:
    rules:
      # Test code: a parameter that always has one value today says what varies tomorrow.
      - linters: [unparam]
        path: _test\.go$
      # Work that a client's hang-up must not stop runs on purpose under context.WithoutCancel.
      - linters: [contextcheck]
        path: (internal/(payments|proxy|database/localpg|demo|pspsim|rig|testkit)|tests/(guard|payments|upgrade))/
      # The test apps take each context from the request, which contextcheck cannot follow into a closure.
      - linters: [contextcheck]
        path: (tests/packages/(conformance|matrix)/apps|clients/go/internal/integration)/
      # Tests use fixed weak secrets, start programs by variable paths and read files that they made.
      - linters: [gosec]
        path: _test\.go$
        text: G(101|107|115|122|204|30[1246]|40[147]|505|602|70[23])
      # The middleware replays what its shop answered, and the shop calls the provider that its settings name.
      - linters: [gosec]
        path: (clients/go|tests/packages/conformance|tests/packages/matrix/apps|examples/checkout)/
        text: G70[45]
      # Its cookie is Secure wherever the shop has TLS, which a shop on one's own machine has not.
      # The client_secret of a payment is made for the buyer's browser.
      - linters: [gosec]
        path: examples/checkout/
        text: G1(17|24)
      # The simulator's pages show what its own tables say, and send the buyer where the shop's request asks.
      - linters: [gosec]
        path: internal/pspsim/
        text: G7(05|10)
      # The test helper runs PostgreSQL and reads files whose names it made itself.
      - linters: [gosec]
        path: internal/(testkit/pgtest|database/localpg)/
        text: G(204|304)
      # Released sources and binaries are kept in the cache folder that the contributor names.
      - linters: [gosec]
        path: (tests/upgrade|internal/testkit/clientapps)/
        text: G703
