name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag names this version
        run: test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
      - uses: actions/setup-node@v4
        with:
          node-version: 24
          check-latest: true
      - run: npm ci
      - run: npm run release
      - run: npm pack --pack-destination release
      - run: npm run pack:client
      - run: sha256sum -- *.tgz >> SHA256SUMS
        working-directory: release
      - name: Install the Debian package
        run: |
          sudo apt-get install -y --no-install-recommends ./release/*.deb
          kvorum version | grep -F "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: release/
          if-no-files-found: error

  publish:
    needs: [ci, packages]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - run: echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" >> "$GITHUB_ENV"
      - run: scripts/image-check
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ secrets.GITHUB_TOKEN }}
      - uses: docker/build-push-action@v6
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          sbom: true
          tags: ${{ env.IMAGE }}
          labels: org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: release
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "$NOTES" release/*
        env:
          GH_TOKEN: ${{ github.token }}
          NOTES: See ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/CHANGELOG.md
