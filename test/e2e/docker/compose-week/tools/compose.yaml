name: tools
x-idle: &idle
  image: redis:test
  command: [sh, -c, 'trap "echo reloaded" HUP; trap "exit 0" TERM; while :; do sleep 1000 & wait; done']
services:
  box:
    <<: *idle
    ports: ["8081:80"]
    volumes: [shared:/shared, /scratch]
    secrets: [token]
    deploy: { placement: { constraints: [node.hostname==h3] } }
  extra:
    <<: *idle
    profiles: [extra]
volumes:
  shared:
secrets:
  token: { file: ./compose.yaml }
