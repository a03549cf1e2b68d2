# This workflow has never run. See "Test a release of CCF" in docs/development/testing.md.
name: Released CCF

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
    inputs:
      version:
        description: The CCF release, such as 7.0.34. The default is that of examples/ccf-image.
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

  scenarios:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
          RELEASE: ${{ inputs.version }}
        run: |
          default_of() { sed -n "s/^ARG $1=//p" examples/ccf-image/Dockerfile; }
          RELEASE=${RELEASE:-$(default_of CCF_VERSION)}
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
          name: results-${{ github.run_attempt }}
          path: build/results
          retention-days: 14
