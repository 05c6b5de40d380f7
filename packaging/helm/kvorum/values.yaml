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

# The key that admits agents. By default, the chart generates it once, in the Secret RELEASE-gossip.
gossip:
  # Your own Secret, whose entry "key" is the output of `kvorum keygen`. Use it with `helm template`.
  secretName: ""
  # Your own key, which the chart stores in its Secret.
  key: ""
  # Adds the key to a cluster that runs without one, with one upgrade for each step:
  # 1 accepts the key, 2 also uses it, and 3 requires it.
  # By default, a new cluster starts at 3, one without a key goes to 1, and others keep their step.
  step: ""

acl:
  # A Secret whose entry "token" is a UUID. It enables ACLs, and becomes the management token.
  secretName: ""

# Further settings of the servers, which override those of the chart.
config: {}

# Refuses an upgrade while replacing one more server would cost the quorum.
checkQuorum: true

clients:
  # Runs a client agent on each node. Applications register their services through it.
  enabled: false
  # Each agent keeps its identity and registrations on its node, in HOSTPATH/NAMESPACE/RELEASE.
  hostPath: /var/lib/kvorum-agents
  resources:
    requests: { cpu: 50m, memory: 128Mi }
    limits: { memory: 512Mi }
  nodeSelector: {}
  # A pod can reach only the agent of its own node, so tainted nodes need one too.
  tolerations: [{ operator: Exists }]
  tls:
    # Required with tls.secretName: a Secret like that one, for the name RELEASE-agent.
    secretName: ""
  acl:
    # Required with acl.secretName: a Secret whose entry "token" is the agents' own token.
    secretName: ""
  # Further settings of the client agents.
  config: {}
