# The flags, streams and exit codes of the commands that work on containers.
. ../steps.sh

run up -d
head -c 300000 /dev/urandom > random
$COMPOSE exec -T box tee /shared/random < random | cmp - random && echo "exec passes bytes"
$COMPOSE run --rm -T box cat < random | cmp - random && echo "run passes bytes"
show exec -e A=1 -u 12 -w /tmp box sh -c 'echo $A $(id -u) $PWD; exit 7'
show exec extra true
show exec unknown true
show run --rm -e 'A=$B' --entrypoint sh box -c 'echo $A; wc -c < /shared/random; head -1 /run/secrets/token; exit 5'
run run --rm box /missing
script -qec "$COMPOSE run --rm box sh -c 'tty; exit 4' 2> /dev/null" /dev/null | grep -c /dev/pts
$COMPOSE run --rm -T box sh -c 'trap "exit 9" TERM; echo ready; sleep 1000 & wait' > signaled &
retry grep -q ready signaled
kill $! && wait $!
echo "status $?"

mkdir -p tree/empty && cp random tree/file && chmod 751 tree/file
ln tree/file tree/hard && ln -s /etc/passwd tree/link
run cp tree box:/copy
run cp box:/copy back
run cp box:/copy/file renamed
run cp box:/missing nothing
find back renamed -printf '%p %y %m %l\n' | sort
cmp back/hard random && [ back/hard -ef back/file ] && echo "cp keeps data and hard links"

tar -C tree -cf - link | run cp - box:/tmp
$COMPOSE cp box:/tmp/link - | tar -tf -
show exec -d box sh -c 'echo detached > /tmp/note'
retry $COMPOSE exec box cat /tmp/note
run kill -s HUP
retry sh -c "$COMPOSE logs --no-log-prefix box | grep reloaded"
run pull --policy missing

show port box 80
show -p tools port box 81
$COMPOSE top box | grep -q 'sleep 1000$' && echo "top lists processes"
$COMPOSE images --format json | jq -r '.[] | "\(.Repository) \(.Tag)"'
$COMPOSE ls --filter name=tools --format json | jq -r '.[] | "\(.Name) \(.Status)"'

run exec box sh -c 'rm /bin/wget; echo kept > /scratch/file'
run kill
$COMPOSE ps --all --format json | jq -r '"\(.State) \(.ExitCode)"'
run -p tools start box
run restart -t 1
show exec box sh -c 'ls /copy /bin/wget; cat /scratch/file'
run up -d extra
run stop extra
run cp tree extra:/late
run start extra
show exec extra ls /late
run stop extra
run rm -f extra
run rm -fsv box
show ps --all --quiet

run run -d -p 8082:80 -v shared:/www:ro box httpd -f -h /www
retry curl -fsSo served "http://$ADDRESS:8082/random" && cmp served random && echo "run publishes"
run down -v --remove-orphans
