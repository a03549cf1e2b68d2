# See "Make a release" in docs/development/contributing.md.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yaml

  nightly:
    uses: ./.github/workflows/ccf-release.yaml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    outputs:
      image: ${{ steps.release.outputs.image }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@e797f83bcb11b83ae66e0230d6156d7c80228e7c # v6.0.0
        with:
          python-version-file: .python-version
      - name: Build the release
        id: release
        env:
          REGISTRY: ${{ vars.REGISTRY }}
        run: |
          version=$(PYTHONPATH=operator python3 -B -c 'import ccf_operator; print(ccf_operator.__version__)')
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but the source has version $version."
            exit 1
          fi
          image="${REGISTRY:?Set the repository variable REGISTRY.}/${GITHUB_REPOSITORY,,}:$version"
          make release OPERATOR_IMAGE="$image" RELEASE_URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download"
          echo "image=$image" >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: release
          path: build/release
          if-no-files-found: error
          retention-days: 7

  # Only this job can write. It runs neither the project's code nor its dependencies.
  publish:
    needs: [test, nightly, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: release
      - name: Push the image and create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          IMAGE: ${{ needs.build.outputs.image }}
          REGISTRY_AUTH_FILE: ${{ runner.temp }}/registry.json
        run: |
          sha256sum --check SHA256SUMS
          skopeo login --username "$GITHUB_ACTOR" --password-stdin "${IMAGE%%/*}" <<< "$GH_TOKEN"
          skopeo copy "docker-archive:ccf-operator-${GITHUB_REF_NAME#v}-image.tar" "docker://$IMAGE"
          changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --draft --verify-tag \
            --notes "See the [changelog]($changelog). Install the charts with \`--set image.repository=${IMAGE%:*}\`."
