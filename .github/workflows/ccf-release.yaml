# This workflow has never run. See "Hosted CI" in docs/development/testing.md.
name: Nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_call:
  workflow_dispatch:
    inputs:
      version:
        description: The CCF release to test in addition to the newest, such as 7.0.34. The default is that of examples/ccf-image.
        type: string

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version-file: .python-version
      - name: Audit the packages of the image and the plugin
        run: make audit
      - name: Report on the packages of the tests and tools too, which users do not install
        if: ${{ !cancelled() }}
        continue-on-error: true
        run: make audit LOCKS=all

  extended:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        slice: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24]
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          fetch-depth: 0 # The upgrade tests are skipped without the released commits.
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.27"
          cache: false
      - name: Install micromamba, without which some tests are skipped
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/micromamba
      - name: Run the slice as root, which the test cluster requires
        run: sudo env "PATH=$PATH" make test-extended SLICE=${{ matrix.slice }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: results-slice-${{ matrix.slice }}-${{ github.run_attempt }}
          path: build/results
          retention-days: 14

  scenarios:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        release: ["${{ inputs.version }}", newest] # Without the input, the first is the release of examples/ccf-image.
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.27"
          cache: false
      - name: Build the example image from CCF's published package
        env:
          BASE: ${{ vars.CCF_BASE_IMAGE }} # Optional. It overrides the image that the release names.
          GH_TOKEN: ${{ github.token }}
          RELEASE: ${{ matrix.release }}
        run: |
          default_of() { sed -n "s/^ARG $1=//p" examples/ccf-image/Dockerfile; }
          RELEASE=${RELEASE:-$(default_of CCF_VERSION)}
          if [ "$RELEASE" = newest ]; then
            # Sort by version, because the release that was published last can be a patch of an older major version.
            RELEASE=$(gh release list --repo microsoft/CCF --exclude-drafts --exclude-pre-releases --json tagName --jq '.[].tagName' |
              sed -En 's/^ccf-([0-9.]+)$/\1/p' | sort --version-sort | tail -n 1)
          fi
          if [ -z "$RELEASE" ]; then
            echo "::error::Cannot find the newest release of CCF."
            exit 1
          fi
          if [ -z "$BASE" ]; then
            manifest="$(default_of CCF_RELEASES)/ccf-$RELEASE/reproduce.json"
            BASE=$(curl --fail --silent --show-error --location "$manifest" | jq -r '.build_container_image // empty') || BASE=
          fi
          if [ -z "$BASE" ]; then
            echo "::error::Cannot read the base image from $manifest. Check the version, or set the repository variable CCF_BASE_IMAGE."
            exit 1
          fi
          docker build --build-arg "BASE=$BASE" --build-arg "CCF_VERSION=$RELEASE" --tag ccf-app:released examples/ccf-image
          docker run --rm --read-only ccf-app:released --version --config unused | tee --append "$GITHUB_STEP_SUMMARY"
          docker save --output "$RUNNER_TEMP/ccf.tar" ccf-app:released
        shell: bash # This sets pipefail.
      - name: Install micromamba, which provides Kubernetes without a build
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/mamba" --override-channels --channel conda-forge micromamba=2.9.0
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/micromamba
      - name: Run the scenarios as root, which the test cluster requires
        run: sudo env "PATH=$PATH" make prerequisites e2e-ccf "CCF_ARCHIVE=$RUNNER_TEMP/ccf.tar"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: ${{ !cancelled() }}
        with:
          name: results-ccf-${{ strategy.job-index }}-${{ github.run_attempt }}
          path: build/results
          retention-days: 14
