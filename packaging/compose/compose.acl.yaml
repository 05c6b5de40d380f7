# Adds access control to compose.yaml. Commands inside the containers use the management token.
x-server: &server
  environment:
    KVORUM_HTTP_TOKEN: ${KVORUM_MANAGEMENT_TOKEN:?set it to a random UUID}
  configs:
    - { source: acl, target: /consul/config/acl.hcl, mode: 0o600 }

services:
  server1: *server
  server2: *server
  server3: *server

configs:
  acl:
    content: |
      acl {
        enabled        = true
        default_policy = "deny"
        tokens {
          initial_management = "${KVORUM_MANAGEMENT_TOKEN}"
          agent              = "${KVORUM_MANAGEMENT_TOKEN}"
        }
      }
