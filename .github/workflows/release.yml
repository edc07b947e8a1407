name: Release

# A tag such as v0.2.0 publishes the packages and the site, once CI has passed on it. A run that is started by hand only builds them.
on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    if: github.event_name == 'push'
    uses: ./.github/workflows/ci.yml

  # CI compiles pasc for x86-64 Linux and, in .ci/platforms, for macOS on Arm. The other targets are optional: if one fails to build,
  # the release goes out without it.
  packages:
    strategy:
      fail-fast: false
      matrix:
        include:
          # A binary needs at least the C library that it was built with. These images have glibc 2.28, whatever the runner has.
          - runner: ubuntu-24.04
            image: quay.io/pypa/manylinux_2_28_x86_64
          - runner: ubuntu-24.04-arm
            image: quay.io/pypa/manylinux_2_28_aarch64
            optional: true
          - runner: macos-26
          - runner: macos-26-intel
            optional: true
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.image }}
    continue-on-error: ${{ matrix.optional == true }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag names this version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Set up the manylinux image
        if: matrix.image
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          curl --proto =https -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain none
          printf '%s\n' "$HOME/.cargo/bin" /opt/python/cp313-cp313/bin >>"$GITHUB_PATH"
      - run: rustup default 1.100
      - run: packaging/dist
      - name: Check that the wheel has a tag that PyPI accepts
        if: matrix.image
        run: ls target/packages/*-manylinux_2_*.whl
      - name: Try the wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install --no-index target/packages/*.whl
          "$RUNNER_TEMP/venv/bin/pasc" test examples/spending
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: target/packages/
          if-no-files-found: error

  debian:
    strategy:
      fail-fast: false
      matrix:
        include:
          - runner: ubuntu-24.04
          - runner: ubuntu-24.04-arm
            optional: true
    runs-on: ${{ matrix.runner }}
    # cargo-deb asks Debian's tools for the package's dependencies.
    container: rust:1.100-bookworm
    continue-on-error: ${{ matrix.optional == true }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: mkdir -p target/packages && packaging/deb --output target/packages/
      - uses: actions/upload-artifact@v4
        with:
          name: packages-debian-${{ matrix.runner }}
          path: target/packages/
          if-no-files-found: error

  site:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: rustup default 1.100
      - run: docs/site/build
      - uses: actions/upload-pages-artifact@v4
        with:
          path: target/site/html

  publish-packages:
    if: github.event_name == 'push'
    needs: [checks, packages, debian, site]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: packages-*
          merge-multiple: true
      - run: sha256sum pasc* >SHA256SUMS
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." SHA256SUMS pasc*

  # To turn this on, add this workflow and the environment `pypi` as a trusted publisher on PyPI. Then set the repository's variable
  # PUBLISH_TO_PYPI to `true`.
  publish-wheels:
    if: vars.PUBLISH_TO_PYPI == 'true'
    needs: publish-packages
    runs-on: ubuntu-latest
    permissions:
      id-token: write
    environment: pypi
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: packages-*
          merge-multiple: true
      - run: mkdir dist && mv pasc-*.whl dist/
      - uses: pypa/gh-action-pypi-publish@release/v1

  publish-site:
    needs: publish-packages
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    # In the repository's settings, this environment must admit the tags.
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
