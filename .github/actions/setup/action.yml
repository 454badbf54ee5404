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
    # In cgroup v2, a group with processes cannot pass controllers to its children, so the container's processes move into a group of their own.
    # Later steps join the group of the first process.
    - name: Let the tests limit memory and CPU
      shell: bash
      run: |
        cd /sys/fs/cgroup
        mkdir job
        mapfile -t processes < cgroup.procs
        for process in "${processes[@]}"; do echo "$process" > job/cgroup.procs || true; done
        echo '+memory +cpu' > cgroup.subtree_control
    - uses: actions/setup-dotnet@v5
      with:
        dotnet-version: 11.0.x
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
