# Three Kvorum servers on one Docker host. See docs/guides/containers.md.
name: kvorum

x-server: &server
  image: ${KVORUM_IMAGE:-kvorum}
  entrypoint:
    - tini
    - -s
    - --
    - sh
    - -c
    - cp /gossip/*.hcl /consul/config && exec docker-entrypoint.sh "$$@"
    - sh
  command: agent
  depends_on:
    backup-directory: { condition: service_completed_successfully }
    gossip-key: { condition: service_completed_successfully }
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
        "backup": { "directory": "${KVORUM_BACKUP:-/backups/store}", "continuous": true }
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
    volumes: ["server1:/consul/data", "./backups:/backups:z", "gossip:/gossip:ro"]
  server2:
    <<: *server
    hostname: server2
    ports: ["127.0.0.1:8510:8500"]
    volumes: ["server2:/consul/data", "./backups:/backups:z", "gossip:/gossip:ro"]
  server3:
    <<: *server
    hostname: server3
    ports: ["127.0.0.1:8520:8500"]
    volumes: ["server3:/consul/data", "./backups:/backups:z", "gossip:/gossip:ro"]

  # Creates ./backups/store with its marker, once, and exits. It never marks an existing directory,
  # and never replaces one that the servers have used, because either may be a missing share.
  backup-directory:
    image: ${KVORUM_IMAGE:-kvorum}
    network_mode: none
    environment:
      KVORUM_BACKUP:
    volumes:
      - ./backups:/backups:z
      - server1:/servers/1:ro
      - server2:/servers/2:ro
      - server3:/servers/3:ro
    command:
      - sh
      - -ec
      - |
        cd /backups
        if [ -n "$$KVORUM_BACKUP" ] || [ -e store ] || [ -L store ]; then exit 0; fi
        if grep -qsx /backups/store /servers/*/backup-destination; then exit 0; fi
        install -d -o kvorum -g kvorum -m 700 .new
        install -o kvorum -g kvorum -m 600 /dev/null .new/.kvorum-dc1.marker
        mv .new store

  # Generates the key that admits agents, once, and exits.
  gossip-key:
    image: ${KVORUM_IMAGE:-kvorum}
    network_mode: none
    environment:
      KVORUM_GOSSIP_KEY:
      KVORUM_GOSSIP_STEP:
    volumes:
      - gossip:/gossip
      - server1:/servers/1:ro
      - server2:/servers/2:ro
      - server3:/servers/3:ro
    command:
      - sh
      - -ec
      - |
        umask 077
        cd /gossip
        save() { cat > new && sync new && mv new "$$1"; }
        key=$$KVORUM_GOSSIP_KEY
        step=$$KVORUM_GOSSIP_STEP
        saved_keys=$$(find /servers -name local.keyring)

        if [ -z "$$key" ] && [ ! -f gossip-key.hcl ]; then
          if [ -n "$$saved_keys" ]; then
            echo "The servers already have a gossip key. Set KVORUM_GOSSIP_KEY to it" >&2
            exit 1
          fi
          key=$$(kvorum keygen)
        fi
        [ -z "$$key" ] || printf 'encrypt = "%s"\n' "$$key" | save gossip-key.hcl

        # Servers that run without a key would not understand one that enforces it.
        if [ -z "$$step" ] && [ ! -f gossip-step.hcl ]; then
          step=3
          if [ -z "$$saved_keys" ] && [ -n "$$(find /servers -name node-id)" ]; then step=1; fi
        fi
        case $$step in
          "") ;;
          # After a return to settings without a key, a server would enforce a key that it has saved.
          1) printf '%s\n' 'encrypt_verify_incoming = false' 'encrypt_verify_outgoing = false' \
               'disable_keyring_file = true' | save gossip-step.hcl ;;
          2) echo 'encrypt_verify_incoming = false' | save gossip-step.hcl ;;
          3) echo 'encrypt_verify_incoming = true' | save gossip-step.hcl ;;
          *) echo "KVORUM_GOSSIP_STEP must be 1, 2 or 3" >&2; exit 1 ;;
        esac
        if grep -q false gossip-step.hcl; then
          echo "The gossip key is not enforced until KVORUM_GOSSIP_STEP is 3" >&2
        fi

volumes:
  gossip:
  server1:
  server2:
  server3:
