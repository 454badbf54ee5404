# The stages and suites of `.ci/run full`, each in a job of its own. The soak tier runs at night.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  sdk:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        stage: [default, lint, commands]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: .ci/run ${{ matrix.stage }}

  portable:
    name: default (${{ matrix.system }})
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        system: [windows-2025, macos-15, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test KvActors.sln

  # The native program as a release links it, on each processor.
  native:
    name: native (${{ matrix.architecture }})
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: x64, system: ubuntu-24.04 }
          - { architecture: arm64, system: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: build/packaging/native ${{ matrix.architecture }} artifacts/native/program
      - run: dotnet test tests/Kv.Chaos -c Release -p:KvReadyToRun=false --filter A_cluster_heals_with_TLS
        env:
          KV_SERVER: ${{ github.workspace }}/artifacts/native/program/Kv.Gateway

  # The tests expect the clients of Debian 12. They mount file systems and create namespaces, so the container is privileged.
  system:
    name: ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init --cgroupns=private
    strategy:
      fail-fast: false
      matrix:
        suite: [core, operations, dotnet, browser, packages, kubernetes, programs, releases, timing, aspnetcore]
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the tests build earlier releases
      - uses: ./.github/actions/setup
      - uses: actions/cache@v5
        if: matrix.suite == 'core' || matrix.suite == 'releases'
        with:
          path: ~/.cache/kvactors/released-*
          key: released-${{ matrix.suite }}-${{ hashFiles('.ci/build-release', 'tests/Kv.Testing/Processes/ReleasedBuild.cs', 'tests/Kv.AkkaApplication/*.cs*') }}
      - run: .ci/run ${{ matrix.suite }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: ${{ matrix.suite }}
          path: |
            artifacts/logs
            artifacts/test-results

  soak:
    name: soak (${{ matrix.part }})
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init --cgroupns=private
    strategy:
      fail-fast: false
      matrix:
        part: [simulation, tests, chaos, kubernetes, zookeeper, wine, guest]
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: .ci/run soak --only ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: soak-${{ matrix.part }}
          path: |
            artifacts/soak
            artifacts/kubernetes/*.log
            artifacts/guest
            artifacts/zookeeper
