# Runs .ci/run on Debian 12 with GCC 16 and CMake 4.4, and attaches the archive and the packages to
# the release of a tag.
name: ci
"on":
  pull_request:
  push: { branches: [main], tags: ["v*"] }
permissions: { contents: read }

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # Tests make mounts, network namespaces and roots of other systems.
    container: { image: "debian:12", options: --privileged --init }
    steps:
      - run: apt-get update && apt-get install -y ca-certificates curl git
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - run: git config --global --add safe.directory '*'
      - uses: actions/setup-go@v7
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - name: Set up Maven
        env: { VERSION: 3.10.3 }
        run: |
          folder="https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/$VERSION"
          curl -fsS "$folder/apache-maven-$VERSION-bin.tar.gz" | tar -xz -C /opt
          echo "/opt/apache-maven-$VERSION/bin" >>"$GITHUB_PATH"
      - uses: mamba-org/setup-micromamba@v3
        with: { init-shell: none }
      - run: |
          ./deploy/install-toolchain
          echo "$HOME/.local/share/kvd/toolchain/bin" >>"$GITHUB_PATH"
      # setup-python has no builds for Debian. The link keeps conda-forge's libraries from CMake.
      - run: |
          micromamba create -y -p "$HOME/python" -c conda-forge python=3.15 pip
          ln -s "$HOME"/python/bin/python3 "$HOME"/python/bin/python3.15 /usr/local/bin
      - run: bash .ci/run
        env:
          KVD_CI_BASE: >-
            ${{ github.event.pull_request.base.sha
            || !github.event.created && !github.event.forced && github.event.before || '' }}
      # The released kvd-dbgsym gets line tables, which costs another build.
      - if: github.ref_type == 'tag'
        run: |
          grep -F "project(kvd VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
          bash .ci/full package archive
          CXXFLAGS="-g1 -fdebug-prefix-map=$PWD=." ./deploy/build-packages
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: release
          path: |
            build/archive/kvd-*.tar.gz*
            build/packages/*deb

  release:
    if: github.ref_type == 'tag'
    needs: check
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v8
        with: { name: release }
      - run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --notes "See deploy/manual/reference/releases.md."
          gh release upload --clobber "$GITHUB_REF_NAME" archive/* packages/*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
