#!/usr/bin/env bash
# boot.sh DIRECTORY NAME SHARED becomes the systemd of a machine. It is the first process of new namespaces, and mounts only below
# DIRECTORY, which keeps the machine's disk from one boot to the next. SHARED appears as /srv/shared.
set -euo pipefail
dir=$1 name=$2 shared=$3

mkdir -p "$dir"/{disk,work,root}
mount -t overlay -o "lowerdir=/,upperdir=$dir/disk,workdir=$dir/work" disk "$dir/root"
cd "$dir/root"

# Nothing starts that the test hasn't enabled, and nothing that would configure the kernel.
if [ ! -e "$dir/booted" ]; then
	rm -rf etc/systemd/system etc/fstab usr/lib/systemd/system/*.target.wants
	mkdir -p etc/systemd/system/sysinit.target.wants srv/shared
	ln -s /usr/lib/systemd/system/systemd-{journald,tmpfiles-setup}.service etc/systemd/system/sysinit.target.wants/
	tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
	rm -f etc/{hostname,hosts,resolv.conf}
	echo "$name" >etc/hostname
	echo "127.0.0.1 localhost $name" >etc/hosts
	echo 'nameserver 127.0.0.1' >etc/resolv.conf
	printf '#!/bin/sh\nexec "$@"\n' >usr/local/bin/sudo
	chmod 755 usr/local/bin/sudo
	touch "$dir/booted"
fi

mount --bind "$shared" srv/shared
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup sys/fs/cgroup
mount -t tmpfs -o mode=755 run run
mount -t tmpfs tmp tmp
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mkdir dev/{pts,shm}
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

pivot_root . mnt
umount --lazy /mnt
exec env -i container=pentad-test setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-syslog,-audit_read,-audit_control \
	/usr/lib/systemd/systemd --unit multi-user.target
