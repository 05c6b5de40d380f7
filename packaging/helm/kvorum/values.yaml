image:
  repository: kvorum
  # Defaults to the chart's appVersion.
  tag: ""
  pullSecrets: []

# The number of servers. Use 1, 3 or 5.
replicas: 3
datacenter: dc1

storage:
  size: 10Gi
  # Defaults to the cluster's default storage class.
  className: ""

# The store's quota follows from the memory limit.
resources:
  requests: { cpu: 100m, memory: 1Gi }
  limits: { memory: 1Gi }

# Requires a separate node for each server. If false, the scheduler only prefers that.
separateNodes: true
nodeSelector: {}
tolerations: []

backup:
  # An address such as s3://BUCKET/PREFIX, which enables the continuous backup.
  url: ""
  # A Secret with the environment for S3, such as AWS_ACCESS_KEY_ID.
  secretName: ""

tls:
  # A Secret with ca.crt, tls.crt and tls.key, for the name server.DATACENTER.consul.
  # It enables TLS between agents, and replaces HTTP on port 8500 with HTTPS on port 8501.
  secretName: ""

gossip:
  # A Secret whose entry "key" is the output of `kvorum keygen`. It enables gossip encryption.
  secretName: ""

acl:
  # A Secret whose entry "token" is a UUID. It enables ACLs, and becomes the management token.
  secretName: ""

# Further agent settings, which override those of the chart.
config: {}
