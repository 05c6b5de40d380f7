# Adds TLS to compose.yaml. Plain HTTP remains only inside each container.
x-server: &server
  configs:
    - { source: tls, target: /consul/config/tls.hcl, mode: 0o600 }
    - { source: ca, target: /consul/config/tls/ca.pem }
    - { source: certificate, target: /consul/config/tls/server.pem }
  # The mount is writable so that the entrypoint can make the agent's user the key's owner.
  volumes:
    - type: bind
      source: ./dc1-server-consul-0-key.pem
      target: /consul/config/tls/server-key.pem

services:
  server1:
    <<: *server
    ports: !override ["127.0.0.1:8501:8501"]
  server2:
    <<: *server
    ports: !override ["127.0.0.1:8511:8501"]
  server3:
    <<: *server
    ports: !override ["127.0.0.1:8521:8501"]

configs:
  ca:
    file: ./consul-agent-ca.pem
  certificate:
    file: ./dc1-server-consul-0.pem
  tls:
    content: |
      ca_file                = "/consul/config/tls/ca.pem"
      cert_file              = "/consul/config/tls/server.pem"
      key_file               = "/consul/config/tls/server-key.pem"
      verify_incoming_rpc    = true
      verify_outgoing        = true
      verify_server_hostname = true
      addresses { http = "127.0.0.1" }
      ports { https = 8501 }
