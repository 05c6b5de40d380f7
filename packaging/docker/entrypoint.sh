#!/bin/sh
# Starts Kvorum in a container. Accepts the same arguments and environment as Consul's image:
#
#   CONSUL_BIND_INTERFACE           interface for cluster traffic (-bind)
#   CONSUL_CLIENT_INTERFACE         interface for the client APIs (-client)
#   CONSUL_LOCAL_CONFIG             JSON to write to a file in the configuration directory
#   CONSUL_DATA_DIR                 data directory (default: /consul/data)
#   CONSUL_CONFIG_DIR               configuration directory (default: /consul/config)
#   CONSUL_UID, CONSUL_GID          user and group to run the agent as
#   CONSUL_ALLOW_PRIVILEGED_PORTS   allow ports below 1024
#   CONSUL_DISABLE_PERM_MGMT        keep the container's user and the directories' ownership
#
# Each variable has a KVORUM_ form, which takes precedence. The last two are enabled by any value.
set -e

# Prints the first argument that is not empty.
first() {
  for value in "$@"; do
    if [ -n "$value" ]; then
      printf '%s' "$value"
      return 0
    fi
  done
}

program="${KVORUM_PROGRAM:-/kvorum/bin/kvorum}"
data_dir="$(first "$KVORUM_DATA_DIR" "$CONSUL_DATA_DIR" /consul/data)"
config_dir="$(first "$KVORUM_CONFIG_DIR" "$CONSUL_CONFIG_DIR" /consul/config)"
bind_interface="$(first "$KVORUM_BIND_INTERFACE" "$CONSUL_BIND_INTERFACE")"
client_interface="$(first "$KVORUM_CLIENT_INTERFACE" "$CONSUL_CLIENT_INTERFACE")"
local_config="$(first "$KVORUM_LOCAL_CONFIG" "$CONSUL_LOCAL_CONFIG")"
as_started="${KVORUM_DISABLE_PERM_MGMT+yes}${CONSUL_DISABLE_PERM_MGMT+yes}"
low_ports="${KVORUM_ALLOW_PRIVILEGED_PORTS+yes}${CONSUL_ALLOW_PRIVILEGED_PORTS+yes}"

# The agent resolves the interface's address itself, and exits with an error if there is none.
bind=""
if [ -n "$bind_interface" ]; then
  bind="-bind={{ GetInterfaceIP \"$bind_interface\" }}"
  echo "==> Using interface '$bind_interface' for cluster traffic"
fi
client=""
if [ -n "$client_interface" ]; then
  client="-client={{ GetInterfaceIP \"$client_interface\" }}"
  echo "==> Using interface '$client_interface' for the client APIs"
fi

if [ -n "$local_config" ]; then
  mkdir -p "$config_dir"
  (umask 077 && printf '%s' "$local_config" >"$config_dir/local.json") # It may contain keys.
fi

# Leading options go to `agent`, a Kvorum command goes to Kvorum, and anything else is run directly.
case "${1:-}" in
  -h | -help | --help | -v | -version | --version) set -- "$program" "$@" ;;
  -*) set -- agent "$@" ;;
esac
case "${1:-}" in
  agent)
    shift
    set -- "$program" agent "-data-dir=$data_dir" "-config-dir=$config_dir" ${bind:+"$bind"} ${client:+"$client"} "$@"
    mkdir -p "$data_dir" "$config_dir"
    ;;
  recover)
    shift
    set -- "$program" recover "-data-dir=$data_dir" "-config-dir=$config_dir" "$@"
    ;;
  acl | backup | catalog | compose | config | connect | context | debug | env | event | events | exec | force-leave | info | init | intention | join | keygen | keyring | kubeconfig | kv | \
    leave | lock | login | logout | maint | members | migrate | monitor | network | node | notify | operator | reload | rtt | secret | service | services | snapshot | stack | status | swarm | template | tls | top | validate | \
    version | volume | watch | why)
    set -- "$program" "$@"
    ;;
  kvorum | consul)
    shift
    set -- "$program" "$@"
    ;;
esac

if [ "$(id -u)" != 0 ] || [ "${1:-}" != "$program" ] || [ -n "$as_started" ]; then
  exec "$@"
fi

# Drop to the user kvorum, or to consul if the mounts were prepared for Consul's image.
user=kvorum
if [ -n "$(find "$data_dir" "$config_dir" -maxdepth 2 -user consul -print -quit 2>/dev/null)" ]; then
  user=consul
fi
uid="$(first "$KVORUM_UID" "$CONSUL_UID" "$(id -u $user 2>/dev/null)")"
gid="$(first "$KVORUM_GID" "$CONSUL_GID" "$(id -g $user 2>/dev/null)" "$uid")"
[ -n "$uid" ] || exec "$@"
as_agent="setpriv --reuid=$uid --regid=$gid --clear-groups"
# The agent and its commands may not enter root's home directory.
if [ "${HOME:-}" = /root ]; then
  HOME="$(getent passwd "$uid" | cut -d: -f6)"
  export HOME="${HOME:-/}"
fi

# Makes the agent's user the owner of the files in a directory that match a find expression.
# A failure is not fatal, because a read-only mount may still be readable.
change_owner() {
  [ -d "$1" ] || return 0
  find "$@" ! -user "$uid" -exec chown -h "$uid:$gid" {} + 2>/dev/null ||
    echo "==> Failed to change the owner of '$1' to user $uid; continuing" >&2
}
change_owner "$data_dir"
change_owner /backups -maxdepth 0 -empty -user root
change_owner "$config_dir" -maxdepth 0
# Configuration files often belong to a user of the host, so readable ones keep their owner.
change_owner "$config_dir" ! -exec $as_agent test -r {} ';'

exec $as_agent ${low_ports:+--inh-caps=+net_bind_service --ambient-caps=+net_bind_service} "$@"
