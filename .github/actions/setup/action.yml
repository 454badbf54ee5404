name: Set up Debian
description: Adds to a Debian container what .ci/run needs but does not install.

runs:
  using: composite
  steps:
    - name: Trust the checkout, and enable source packages for ZooKeeper's tests
      shell: bash
      run: |
        git config --system --add safe.directory '*'
        sed -i 's/^Types: deb$/Types: deb deb-src/' /etc/apt/sources.list.d/debian.sources
    - uses: actions/setup-dotnet@v4
      with:
        dotnet-version: 10.0.x
    - uses: actions/setup-node@v4
      with:
        node-version: 20
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
