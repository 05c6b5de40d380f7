# Adds a line to a volume at each start. docker stack 20.10 requires a version.
version: "3.8"
services:
  log:
    image: redis:test
    command: [sh, -c, 'echo started >> /data/log; trap "exit 0" TERM; sleep 1000 & wait']
    volumes: [data:/data]
volumes:
  data:
