# Agent configuration. All .hcl and .json files in this directory are loaded in name order.
# After a change: kvorum validate /etc/kvorum && kvorum reload
# It names the settings that need "systemctl restart kvorum".

data_dir = "/var/lib/kvorum"

# Serves the web UI at http://127.0.0.1:8500/ui/, on the addresses of the HTTP API.
ui = true

# Uncomment these lines for a server in a three-server cluster. A client needs only retry_join.
# server = true
# bootstrap_expect = 3
# retry_join = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]

# Address for cluster traffic. Defaults to the machine's private address, if it has exactly one.
# bind_addr = "10.0.0.1"

# Address for the HTTP API and DNS. Defaults to loopback.
# client_addr = "0.0.0.0"

# Gossip encryption key from `kvorum keygen`. It must be the same on all members.
# encrypt = ""
