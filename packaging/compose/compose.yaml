# Three Kvorum servers on one Docker host. See docs/guides/containers.md.
name: kvorum

x-server: &server
  image: ${KVORUM_IMAGE:-kvorum}
  command: agent
  restart: unless-stopped
  # Longer than the agent's shutdown timeout, so that Docker does not kill it.
  stop_grace_period: 70s
  environment:
    KVORUM_LOCAL_CONFIG: |
      {
        "server": true,
        "store_only": true,
        "bootstrap_expect": 3,
        "retry_join": ["server1", "server2", "server3"],
        "client_addr": "0.0.0.0",
        "ui": true,
        "backup": { "directory": "${KVORUM_BACKUP:-/backups}", "continuous": true }
      }
    AWS_ACCESS_KEY_ID:
    AWS_SECRET_ACCESS_KEY:
    AWS_SESSION_TOKEN:
    AWS_REGION:
    AWS_ENDPOINT_URL:
    AWS_S3_FORCE_PATH_STYLE:
  healthcheck:
    test: [CMD, curl, --silent, --fail-with-body, --noproxy, "*", "http://127.0.0.1:8500/readyz"]
    interval: 3s
    timeout: 5s
    start_period: 5m

services:
  server1:
    <<: *server
    hostname: server1
    ports: ["127.0.0.1:8500:8500"]
    volumes: ["server1:/consul/data", "backups:/backups"]
  server2:
    <<: *server
    hostname: server2
    ports: ["127.0.0.1:8510:8500"]
    volumes: ["server2:/consul/data", "backups:/backups"]
  server3:
    <<: *server
    hostname: server3
    ports: ["127.0.0.1:8520:8500"]
    volumes: ["server3:/consul/data", "backups:/backups"]

volumes:
  server1:
  server2:
  server3:
  backups:
