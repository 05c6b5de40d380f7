#!/bin/bash
# Checks the Debian package under real systemd. Run it as root on a DISPOSABLE Debian host that has
# cgroup v2, one private address, Docker with busybox:latest, curl, jq and wireguard-tools.
#
#   systemd-check.sh upgrade OLD.deb NEW.deb   installs an earlier release, then upgrades it
#   systemd-check.sh features                  secrets, limits, overlay networks, restart, reload
#   systemd-check.sh rebooted                  after rebooting the host
#   systemd-check.sh removal NEW.deb           reinstall, remove and purge
#
# Run the phases in this order. Each prints one line per check and fails if any check fails.
set -u
failures=0
state=/var/tmp/kvorum-check
mkdir -p -m 777 $state
[ ! -f $state/env ] || . $state/env

report() { if [ "$1" = 0 ]; then echo "ok    $2"; else echo "FAIL  $2"; failures=$((failures + 1)); fi; }
check() { eval "$2"; report $? "$1"; }
eventually() {
  local deadline=$((SECONDS + ${PATIENCE:-240}))
  until eval "$2" > /dev/null 2>&1; do
    [ $SECONDS -lt $deadline ] || { report 1 "$1"; return; }
    sleep 2
  done
  report 0 "$1"
}
api() { curl -sf -H "X-Consul-Token: ${KVORUM_HTTP_TOKEN:-}" "http://127.0.0.1:8500/v1/$1"; }
create() { kvorum service create --detach --name "$@" > /dev/null; }
tasks() { api "engine/tasks?filters=%7B%22service%22:%5B%22$1%22%5D%7D"; }
running() { tasks "$1" | jq -e '.[] | select(.Status.State == "running") | .Status.ContainerStatus' | grep .; }
pid_of() { running "$1" | jq .PID; }
container_of() { running "$1" | jq -r .ContainerID; }
log_of() { cat "/var/lib/kvorum/tasks/processes/$(tasks "$1" | jq -r '.[0].ID')/output"; }
agent_pid() { systemctl show --property=MainPID --value kvorum; }
proxy_pid() { pgrep -n -u kvorum -f '^kvorum: proxy'; }
# Requests a URL until stop_requests, which succeeds if there were responses and all were 200.
start_requests() {
  while :; do curl -m 30 -s -o /dev/null -w '%{http_code}\n' "$1"; sleep 0.3; done > $state/requests &
  requester=$!
}
stop_requests() { kill $requester; sort $state/requests | uniq -c; [ "$(sort -u $state/requests)" = 200 ]; }
read_status() { kvorum status > $state/status; [ -s $state/status ]; }
journal_since() { journalctl -q -u kvorum --since "@$1" "${@:2}"; }

upgrade() {
  mkdir -p /var/log/journal && journalctl --flush
  dpkg -i "$1" > /dev/null && adduser --quiet kvorum docker
  printf 'enable_process_tasks = true\nbind_addr = "%s"\n' "$(hostname -I | cut -d' ' -f1)" > /etc/kvorum/check.hcl
  systemctl enable --quiet --now kvorum
  kvorum init | grep -o 'KVORUM_HTTP_TOKEN=[^ ]*' | sed 's/^/export /' > $state/env
  . $state/env
  create old-process process sleep 1d
  create old-container --stop-grace-period 1s -p 8081:80 busybox httpd -f -h /etc
  eventually "the old release runs tasks" 'running old-process && running old-container'
  eventually "the old release publishes a port" 'curl -m 5 -sf http://127.0.0.1:8081/hostname'
  local process container proxy program=/usr/lib/kvorum/dist/proxy.mjs
  # Releases before 0.3.0 have no proxy process.
  if proxy=$(proxy_pid); then
    cp $program $state/old-proxy
    start_requests http://127.0.0.1:8081/hostname
  fi
  process=$(pid_of old-process) container=$(container_of old-container)

  # docker0 is up now, so the agent has two private addresses to choose from.
  sed -i /bind_addr/d /etc/kvorum/check.hcl
  check "the upgrade succeeds without bind_addr" "dpkg -i $2 > /dev/null && systemctl -q is-active kvorum kvorum-tasks"
  eventually "the old process is adopted" 'ls /var/lib/kvorum/tasks/processes/*/stop'
  eventually "no task was restarted" '[ "$(pid_of old-process)" = $process ] && [ "$(container_of old-container)" = $container ]'
  check "the agent and the old process have moved to the slice" '[ "$(cat /proc/$process/cgroup /proc/$(agent_pid)/cgroup | grep -c system-kvorum.slice)" = 2 ]'
  if [ -n "$proxy" ]; then
    cmp -s $program $state/old-proxy || eventually "a changed proxy is replaced" '! kill -0 $proxy && proxy_pid'
    check "no request failed during the upgrade" stop_requests
  fi
  check "the UI is served" 'curl -sf http://127.0.0.1:8500/ui/ | grep -qi "<html"'
  check "the UI listens only on loopback" '[ "$(ss -Hltn sport = 8500 | tr -s " " | cut -d" " -f4)" = 127.0.0.1:8500 ]'
  kvorum service rm old-process old-container > /dev/null
  eventually "the adopted process can be stopped" '! kill -0 $process'
}

features() {
  local since agent process proxy container
  since=$(date +%s)
  printf hunter2 | kvorum secret create password - > /dev/null
  kvorum network create --subnet 10.80.1.0/24 plain > /dev/null
  kvorum network create --subnet 10.80.2.0/24 --opt encrypted hidden > /dev/null
  create web --network plain --network hidden -p 8080:80 --secret source=password,uid=999,gid=998,mode=0400 --stop-grace-period 1s \
    busybox httpd -f -h /run/secrets
  create limited --secret password --limit-memory 32M --limit-cpu 0.5 --limit-pids 20 process \
    sh -c 'cat $SECRETS_DIR/password; echo; grep CapEff /proc/self/status; exec sleep 1d'
  create hog --limit-memory 16M --restart-condition none process sh -c 'exec tail /dev/zero'
  create slow --stop-signal SIGUSR1 --stop-grace-period 5m process \
    sh -c "trap 'sleep 12; touch $state/stopped; exit' USR1; sleep 1d & wait"

  eventually "a container serves its secret on a published port" '[ "$(curl -m 5 -s http://127.0.0.1:8080/password)" = hunter2 ]'
  check "the secret has its owner and mode" '[ "$(docker exec "$(container_of web)" stat -c %u:%g:%a /run/secrets/password)" = 999:998:400 ]'
  check "both networks use the overlay driver" '[ "$(docker network ls -q --filter driver=kvorum | wc -l)" = 2 ]'
  check "the encrypted network has a tunnel" 'ip netns exec kvorum-tunnel wg show | grep -q "listening port"'
  eventually "a container reaches a service by name" '[ "$(docker exec "$(container_of web)" timeout 10 wget -qO- http://web/password)" = hunter2 ]'
  check "virtual addresses are in the kernel" 'ip netns exec kvorum iptables-save -t nat | grep -q DNAT'
  ip netns delete kvorum
  eventually "a deleted namespace name is restored" 'ip -n kvorum link | grep kvb'
  eventually "a process reads its secret and has no administrative capability" '[ "$(log_of limited | xargs)" = "hunter2 CapEff: 0000000000000400" ]'
  eventually "the process is reported as running" 'running limited'
  process=$(pid_of limited) agent=$(agent_pid)
  check "a process has its limits" '[ "$(cd "/sys/fs/cgroup$(cut -d: -f3 /proc/$process/cgroup)" && cat memory.max memory.swap.max cpu.max pids.max | xargs)" = "33554432 33554432 50000 100000 20" ]'
  eventually "a process over its limit is reported" 'tasks hog | grep "out of memory"'
  check "the OOM kill leaves the agent and other tasks alone" '[ "$(agent_pid)" = $agent ] && kill -0 $process'

  check "reload succeeds" 'systemctl reload kvorum'
  echo 'bogus = 1' > /etc/kvorum/wrong.hcl
  check "reload fails for an invalid file" '! systemctl reload kvorum 2> /dev/null && [ "$(agent_pid)" = $agent ]'
  rm /etc/kvorum/wrong.hcl
  eventually "errors have their journal priority" 'journal_since $since -p err | grep "Cannot reload"'

  proxy=$(proxy_pid)
  check "the proxy has no administrative capability" 'grep -q "CapEff:.0000000000000400" /proc/$proxy/status'
  start_requests http://127.0.0.1:8080/password
  since=$(date +%s)
  kill -KILL "$agent"
  eventually "a crashed agent is restarted and adopts the proxy" 'journal_since $since | grep "running proxy: pid=$proxy" && running web'
  printf 'engine_api = "unix:///run/kvorum/docker.sock"\npublish_path = "kernel"\n' >> /etc/kvorum/check.hcl
  since=$(date +%s)
  # The process has its title before it listens.
  eventually "the DNS proxy runs" 'journalctl -q _PID="$(agent_pid)" | grep "Started the DNS proxy" && pgrep -P "$(agent_pid)" -f "^kvorum: dns"'
  container=$(container_of web)
  systemctl stop kvorum
  check "service names resolve without the agent" '[ "$(docker exec $container timeout 30 wget -qO- http://web/password)" = hunter2 ]'
  check "the proxy serves without the agent" '[ "$(curl -m 5 -s http://127.0.0.1:8080/password)" = hunter2 ]'
  systemctl start --no-block kvorum
  until journal_since "$since" | grep -q '==> Starting'; do sleep 0.1; done
  check "a stop during startup is clean" 'systemctl stop kvorum; ! systemctl -q is-failed kvorum'
  systemctl start kvorum
  eventually "a restart keeps processes" '[ "$(pid_of limited)" = $process ] && kill -0 $process'
  eventually "the new agent adopts the proxy" 'journal_since $since | grep "running proxy: pid=$proxy"'
  check "no request failed during the crash and the restart" stop_requests
  check "systemd sees no leftover processes" '! journal_since $since | grep -iE "left-over|remains running"'
  check "the banner shows the settings in effect" 'journal_since $since | grep -q "Gossip: true, TLS-Outgoing: true"'
  eventually "the Engine API listens in the runtime directory" 'test -S /run/kvorum/docker.sock'
  eventually "the kernel forwards the published port" 'iptables-save -t nat | grep KVORUM-PORT && [ "$(curl -m 5 -s "http://$(hostname -I | cut -d" " -f1):8080/password")" = hunter2 ]'
  date +%s > $state/finished
  sync
}

rebooted() {
  check "a task got its own signal and grace period" '[ -e $state/stopped ]'
  check "tasks stopped before the network" 'journalctl -q -b -1 | grep -E "Stopped (kvorum-tasks|target network)" | head -1 | grep -q kvorum-tasks'
  check "no unit failed at shutdown" '! journalctl -q -b -1 --since "@$(cat $state/finished)" -u kvorum -u kvorum-tasks | grep "Failed with result"'
  check "Docker did not wait for the network plugin" '! journalctl -q -b -u docker | grep "Unable to locate plugin"'
  eventually "the container is back" '[ "$(curl -m 5 -s http://127.0.0.1:8080/password)" = hunter2 ]'
  eventually "the process is back, once in the catalog" 'kill -0 "$(pid_of limited)" && [ "$(api health/service/limited?passing | jq length)" = 1 ]'
  # The requests above did fail until the container was back, which is a problem of its own.
  check "the reboot is not reported as a task failure" 'read_status && ! grep -v "web: Requests failing" $state/status | grep -E "(web|limited|slow).*(fail|exit)"'
  eventually "requests are no longer reported as failing" 'curl -m 5 -sf http://127.0.0.1:8080/password && read_status && ! grep "^critical.*Requests failing" $state/status'
}

removal() {
  local agent process
  agent=$(agent_pid) process=$(pid_of limited)
  printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d
  mv /etc/kvorum/kvorum.hcl /etc/kvorum/server.hcl
  check "a reinstall respects policy-rc.d and a removed conffile" "dpkg -i $1 > /dev/null && [ \$(agent_pid) = $agent ]"
  rm /usr/sbin/policy-rc.d
  check "the package is removed" 'dpkg -r kvorum > /dev/null'
  check "no process is left" '! kill -0 $process 2> /dev/null && ! pgrep -a -u kvorum'
  check "no container or network is left" '[ -z "$(docker ps -aq; docker network ls -q --filter driver=kvorum; ip netns list)" ]'
  check "no secret or firewall rule is left" '! ls -d /dev/shm/kvorum-* 2> /dev/null && ! iptables-save | grep KVORUM'
  check "the unit is still enabled after installing again" "dpkg -i $1 > /dev/null && systemctl -q is-enabled kvorum"
  check "a purge leaves no files" 'dpkg --purge kvorum > /dev/null && [ -z "$(find /etc /run /var/lib -name "kvorum*")" ]'
}

case ${1:-} in
  upgrade | features | rebooted | removal) "$@" ;;
  *) sed -n '2,10s/^# \?//p' "$0" >&2; exit 2 ;;
esac
[ $failures = 0 ]
