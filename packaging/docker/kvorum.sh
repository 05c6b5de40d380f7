#!/bin/sh
# The kvorum command of the image. `docker exec` bypasses the entrypoint, but `recover` needs the
# agent's directories and user.
if [ "${1:-}" = recover ]; then
  exec docker-entrypoint.sh "$@"
fi
exec /kvorum/bin/kvorum "$@"
