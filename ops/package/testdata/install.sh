#!/usr/bin/env bash
# install.sh SCRATCH PACKAGE INSTALL VERIFY REMOVE tries a package with the three commands of its package manager. They run in a
# scratch root, an overlay of this machine's root, where systemctl only records its arguments. Start it with unshare --mount.
set -euxo pipefail
scratch=$1 root=$1/root
export package=/$2 install=$3 verify=$4 remove=$5

mount -t tmpfs tmpfs "$scratch"
mkdir "$scratch"/{root,upper,work}
mount -t overlay -o "lowerdir=/,upperdir=$scratch/upper,workdir=$scratch/work" overlay "$root"
cp "$2" "$root"

chroot "$root" env -u TMPDIR bash -euxo pipefail -c '
	mkdir -p /run/systemd/system
	printf "#!/bin/sh\necho \$1 >>/calls\n" >/usr/bin/systemctl
	chmod +x /usr/bin/systemctl

	$install $package
	$verify pentad
	/usr/bin/pentad version
	[ "$(stat -c "%a %U %G" /etc/pentad{,/server,/agent,/relay} | uniq)" = "750 root pentad" ]
	[ "$(stat -c "%a %U" /usr/bin/pentad /usr/share/pentad /usr/share/doc/pentad/docs | uniq)" = "755 root" ]
	[ "$(stat -c "%a %U" /usr/lib/systemd/system/pentad-{server,agent,relay,keeper@}.service | uniq)" = "644 root" ]

	touch /etc/pentad/server/server.yaml
	$install $package
	[ "$(uniq /calls)" = daemon-reload ]

	$remove pentad
	grep disable /calls
	[ ! -e /usr/bin/pentad ]
	[ -e /etc/pentad/server/server.yaml ]

	for before in "groupadd --system pentad" "useradd --system --gid nogroup pentad"; do
		userdel pentad
		! getent group pentad || groupdel pentad
		rm -r /etc/pentad
		$before
		$install $package
		setpriv --reuid pentad --regid "$(id -g pentad)" --init-groups ls /etc/pentad/server
	done

	if [[ $package = *.deb ]]; then
		dpkg-statoverride --update --add root adm 750 /etc/pentad/relay
		$install $package
		[ "$(stat -c %G /etc/pentad/relay)" = adm ]
	fi
'
