image: busybox:latest
replicas: 2
greeting: Welcome to the shop
# Set a host name to route it to the shop through port 80 of every node.
host: ""
