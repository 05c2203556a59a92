name: languages
description: Installs the releases of Python, Node.js, Java and Maven that the packages require
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
    - shell: bash
      run: |
        for folder in tests/packages/conformance scripts/node; do
          echo "$(scripts/conda-packages.sh "$folder")/bin" >>"$GITHUB_PATH"
        done
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: "25"
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
