#!/bin/bash
# Runs a command on an imitation of a Mac: an ordinary user, only 127.0.0.1, no /proc, /sys or
# /dev/shm, and BusyBox in place of GNU's tools. Needs root. Everything ends with the command.
#
#   enter.sh DIRECTORY COMMAND...
#
# DIRECTORY becomes /home. It has Node in node/, npm in npm/, and the checkout in "Jo Doe/kvorum".
set -euo pipefail
[ $$ = 1 ] || exec unshare --net --uts --mount --pid --fork --mount-proc --kill-child "$0" "$@"

hostname node-1
ip link set lo up
ip address del 127.0.0.1/8 dev lo
ip address add 127.0.0.1/32 dev lo

mount -t tmpfs -o mode=755 tmpfs /run
mkdir /run/{linux,bin,dev}
cp "${0%/*}/platform.cjs" /run
# The real system stays here, for what macOS provides without /proc: ps and /dev/fd.
mount --rbind / /run/linux
linux=/run/linux/usr/bin

# The real shell is bash, as on macOS. BusyBox's would run its Linux-only applets without a link.
ln -s $linux/{bash,curl,dig,git,openssl} /home/npm/bin/npm-cli.js /run/bin
mv /run/bin/npm{-cli.js,}
ln -s bash /run/bin/sh
for tool in awk basename cat chmod cp cut date dd df diff dirname du echo env expr false find grep \
  gzip head hostname id kill ln ls mkdir mkfifo mktemp mv od printf pwd readlink rm rmdir sed seq \
  sleep sort stty tail tar tee test touch tr true uname uniq wc xargs yes; do
  ln -s $linux/busybox /run/bin/$tool
done
# Debian's BusyBox lacks these POSIX tools.
ln -s $linux/{nice,nohup} /run/bin

cat > /run/bin/ps << END
#!/bin/sh
exec $linux/unshare --user --root=/run/linux /bin/ps "\$@"
END
# Without /proc, Node takes its path from argv[0], so child processes use this wrapper too.
cat > /run/bin/node << 'END'
#!/bin/bash
export LD_ORIGIN_PATH=/home/node OPENSSL_CONF=/dev/null
exec -a /usr/bin/node /home/node/node --require=/run/platform.cjs "$@"
END
chmod +x /run/bin/{ps,node}

cp -a /dev/{null,zero,random,urandom,tty} /run/dev
ln -s /run/linux/proc/self/fd /run/dev/fd
ln -s fd/0 /run/dev/stdin
ln -s fd/1 /run/dev/stdout
ln -s fd/2 /run/dev/stderr

# macOS's temporary directory is as long as this one, and is also behind a symbolic link.
temporary=var/folders/zz/zyxvpxvq6csfxvn_n00000000/T
install -d -o nobody "$1/private/$temporary"
ln -sfn private/var "$1/var"
mount --bind "$1" /home
shift
mount --bind /run/dev /dev
for directory in /usr/sbin /usr/local /sys /proc; do mount -t tmpfs -o ro tmpfs $directory; done
mount --bind /run/bin /usr/bin

cd "/home/Jo Doe/kvorum"
# This shell remains the init process, and reaps orphans.
$linux/setpriv --reuid=nobody --regid=nogroup --clear-groups \
  env -i PATH=/usr/bin HOME="/home/Jo Doe" TMPDIR="/home/$temporary" "$@"
exit
