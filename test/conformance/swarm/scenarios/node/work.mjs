const where = {
  do: `docker service ps web --filter desired-state=running --format '{{.Name}} {{.Node}} {{.DesiredState}}'`,
};
const service = (name, options = "") =>
  `docker service create -d --no-resolve-image --name ${name} ${options} idle:1`;
export default {
  title: "node ps, and the effect of pause and drain on running tasks",
  hosts: 3,
  steps: [
    service("web", "--constraint node.hostname==h2 --restart-delay 0s"),
    "up web",
    service("all", "--mode global --restart-delay 0s"),
    "up all",
    "docker node ps h2",
    "docker node ps h1 h2 --filter name=web",
    "docker node ps h2 -q",
    "docker node ps h2 --filter name=web",
    "docker node ps h2 --filter desired-state=shutdown",
    'docker node ps h2 --format "{{.Name}} {{.Image}} {{.DesiredState}}" --filter name=web',
    "docker node ps h2 --no-trunc --filter name=web",
    "docker node ps",
    "docker node update --availability pause h2",
    where,
    "docker service scale -d web=2",
    {
      do: `docker service ps web --no-trunc --format '{{.Name}} {{.CurrentState}} {{.Error}}'`,
      until: /Pending.*no suitable node/,
    },
    "docker node update --availability active h2",
    "up web",
    "docker node update --availability drain h2",
    {
      do: `docker service ps web --no-trunc --filter desired-state=running --format '{{.Name}} {{.CurrentState}} {{.Error}}'`,
      until: /Pending.*no suitable node[\s\S]*Pending.*no suitable node/,
    },
    { do: "docker service ls", until: /all .*2\/2/ },
    { do: "docker node ps h2", until: (s) => !/Running +Running|Shutdown +Running/.test(s.out) },
    "docker node update --availability active h2",
    { do: "docker service ls", until: /all .*3\/3[\s\S]*web .*2\/2/ },
  ],
};
