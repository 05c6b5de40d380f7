const state = 'docker node ls --format "{{.Hostname}} {{.Status}} {{.Availability}}"';
const where =
  'docker service ps web --format "{{.Name}} {{.Node}} {{.DesiredState}}" --filter desired-state=running';
export default {
  title: "node failures: network partition, recovery and crash",
  hosts: 3,
  steps: [
    "docker service create -d --no-resolve-image --name web --restart-delay 0s --constraint node.role==worker --constraint node.hostname!=h3 idle:1",
    "up web",
    where,
    "docker service update -d --constraint-rm node.hostname!=h3 web",
    where,
    "cut h2",
    { do: state, until: /h2 Down/, within: 60 },
    { do: where, until: /h3/, within: 60 },
    "up web",
    { do: 'docker service ps web --format "{{.Name}} {{.Node}} {{.DesiredState}}"' },
    'docker node inspect h2 --format "{{.Status.State}}: {{.Status.Message}}"',
    "heal h2",
    { do: state, until: /h2 Ready/, within: 60 },
    { do: "h2: docker ps -q", until: (r) => r.exit === 0 && r.out === "" },
    {
      do: 'docker service ps web --format "{{.Node}} {{.DesiredState}} {{.CurrentState}}"',
      until: /h2 Shutdown Shutdown/,
    },
    "kill h3",
    { do: state, until: /h3 Down/, within: 60 },
    "up web",
    where,
    "docker node rm h3",
    'docker node ls --format "{{.Hostname}}"',
    "start h3",
    `h3: docker info --format '{{.Swarm.LocalNodeState}}'`,
  ],
};
