# The .deb and the .rpm (https://nfpm.goreleaser.com/configuration). package.sh sets the variables; FILES has the archive's content.
name: pentad
version: ${VERSION}
arch: ${GOARCH}
maintainer: The Pentad maintainers
license: Apache-2.0
section: net
priority: optional
description: |-
  federates clusters and VM estates over regions
  Pentad gathers the registries of every cluster into one catalog, keeps what
  operators declare in a replicated control plane that survives the loss of a
  region, and tells every data plane about both over xDS.

  The package has the program, which is server, agent, relay and command line,
  and systemd units that are not enabled.

contents:
  - {src: "${FILES}/bin/pentad", dst: /usr/bin/pentad, expand: true}
  - {src: "${FILES}/lib/systemd/system/*", dst: /usr/lib/systemd/system/, expand: true}
  - {src: "${FILES}/share/pentad", dst: /usr/share/pentad, type: tree, expand: true}
  - {src: "${FILES}/share/doc/pentad", dst: /usr/share/doc/pentad, type: tree, expand: true}
  - {src: ops/package/needrestart.conf, dst: /etc/needrestart/conf.d/pentad.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {dst: /etc/pentad, type: dir, file_info: &private {mode: 0750, group: pentad}}
  - {dst: /etc/pentad/server, type: dir, file_info: *private}
  - {dst: /etc/pentad/agent, type: dir, file_info: *private}
  - {dst: /etc/pentad/relay, type: dir, file_info: *private}

scripts:
  preinstall: ops/package/scripts/preinstall.sh
  postinstall: ops/package/scripts/postinstall.sh
  preremove: ops/package/scripts/preremove.sh

deb:
  compression: gzip:6
  predepends: [passwd]
rpm:
  buildhost: localhost # the same on every machine
overrides:
  rpm:
    depends: [/usr/sbin/useradd]
