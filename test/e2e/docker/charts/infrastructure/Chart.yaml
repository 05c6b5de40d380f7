apiVersion: v2
name: infrastructure
description: Prometheus, Traefik and Vault. The value `programs` has their paths on the nodes.
version: 1.0.0
