name: Run on Debian
description: Runs a command as root in a Debian container, because the checks install Debian's packages and create network namespaces.
inputs:
  command:
    description: the command
    required: true
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: ${{ runner.temp }}/micromamba
    - shell: bash
      env:
        COMMAND: ${{ inputs.command }}
      # The container works on a copy, which belongs to root. /var/tmp is a volume, because an overlay can't write to another overlay.
      run: |
        docker run --rm --init --privileged --tmpfs /dev/shm:exec,size=8g --volume /var/tmp \
          --volume "$PWD:/source:ro" --volume "$RUNNER_TEMP/micromamba:/usr/local/bin/micromamba:ro" \
          golang:1.26-bookworm bash -c "cp -r /source /pentad && cd /pentad && $COMMAND"
