export default {
  title: "live events on a manager and a worker, and events from task containers",
  hosts: 2,
  steps: [
    { do: 'docker info --format "{{.SystemTime}}"', save: "from" },
    {
      bg: "m",
      do: 'docker events --filter scope=swarm --filter type=service --filter type=secret --format "{{.Type}} {{.Action}} {{.Actor.Attributes.name}}"',
      ends: 14,
    },
    {
      bg: "w",
      do: 'h2: docker events --filter scope=swarm --format "{{.Type}} {{.Action}} {{.Actor.Attributes.name}}"',
      ends: 14,
      note: "a worker receives no swarm events",
    },
    { sleep: 2 },
    "docker service create -d --no-resolve-image --name web --constraint node.hostname==h2 idle:1",
    { do: "docker secret create s -", stdin: "x" },
    "up web",
    "docker secret rm s",
    "docker service rm web",
    { do: "h2: docker ps -q", until: (r) => r.exit === 0 && r.out === "" },
    { end: "m" },
    { end: "w" },
    {
      do: 'h2: docker events --since ${from} --until 0s --filter type=container --format "{{.Action}} {{.Scope}} {{.Actor.Attributes.image}} {{index .Actor.Attributes \\"com.docker.swarm.service.name\\"}}"',
      until: /destroy/,
      note: "container events are reported on the host that runs the task",
    },
    {
      do: "docker events --since ${from} --until 0s --filter type=container",
      note: "the manager reports no container events",
    },
    { do: 'docker info --format "{{.SystemTime}}"', save: "then" },
    "h2: docker swarm leave",
    { do: 'docker node ls --format "{{.Hostname}} {{.Status}}"', until: /h2 Down/, within: 60 },
    "docker node rm h2",
    {
      do: 'docker events --since ${then} --until 0s --filter scope=swarm --filter type=node --format "{{json .}}"',
      until: /remove/,
    },
  ],
};
