#!/bin/sh
# machine_boot.sh FOLDER NAME: the first process of a machine's namespaces (machines.py). Makes a root in FOLDER
# and becomes systemd.
set -eu
[ $$ -eq 1 ] || { echo "$0 is started by machines.py, in namespaces of its own" >&2; exit 2; }

umask 022
mount -t tmpfs -o mode=755 machine "$1"
cd "$1"
for folder in etc usr var; do
    mkdir -p $folder .changes/$folder .work/$folder
    mount -t overlay -o "lowerdir=/$folder,upperdir=$1/.changes/$folder,workdir=$1/.work/$folder" overlay $folder
done
for folder in bin sbin lib lib64; do
    ln -s usr/$folder $folder
done
mkdir dev home proc root run srv sys .outside
mkdir -m 1777 tmp

# The kernel is shared: the machine cannot change its settings, and has none of its disks or terminals.
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 dev dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . .outside
umount --lazy /.outside
mount --make-rshared /

# From here on paths are the machine's. It has none of the services, data and habits of the one outside.
rm -rf /etc/systemd/system/* /usr/lib/systemd/system/*.wants /usr/lib/systemd/system-generators /etc/fstab \
    /usr/sbin/policy-rc.d /etc/dpkg/dpkg.cfg.d/* /etc/apt/sources.list* /etc/apt/apt.conf.d/* /etc/resolv.conf \
    /var/lib/man-db/auto-update /var/log/journal
if [ -e /var/lib/dpkg/info/lockstep.list ]; then
    dpkg --purge lockstep
fi
rm -rf /etc/lockstep /var/lib/lockstep
systemd-id128 new >/etc/machine-id
echo "$2" >/etc/hostname
printf '[Unit]\nWants=systemd-journald.service dbus.socket dbus.service\n' >/etc/systemd/system/machine.target

exec env -i container=other setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-syslog,-audit_control \
    /lib/systemd/systemd --unit=machine.target
