const spec = (name, what) => `docker service inspect ${name} --format '{{json .Spec.${what}}}'`;
const create = (name, options, image = "idle:1") =>
  `docker service create -d --no-resolve-image --name ${name} ${options} ${image}`;
const limits = (name) =>
  `docker inspect \${ct:${name}.1} --format '{{.HostConfig.NanoCpus}} {{.HostConfig.Memory}} {{.HostConfig.MemoryReservation}} {{.HostConfig.PidsLimit}}'`;
export default {
  title: "service create: limits, reservations, restarts, updates, placement, modes",
  steps: [
    create("cpu", "--limit-cpu .5 --reserve-cpu 0.1"),
    spec("cpu", "TaskTemplate.Resources"),
    limits("cpu"),
    create("mem", "--limit-memory 64M --reserve-memory 16m"),
    spec("mem", "TaskTemplate.Resources"),
    limits("mem"),
    create("pids", "--limit-pids 50"),
    spec("pids", "TaskTemplate.Resources"),
    limits("pids"),
    create(
      "restart",
      "--restart-condition on-failure --restart-delay 2s --restart-max-attempts 3 --restart-window 1m",
    ),
    spec("restart", "TaskTemplate.RestartPolicy"),
    create("never", "--restart-condition none"),
    spec("never", "TaskTemplate.RestartPolicy"),
    create(
      "upd",
      "--update-parallelism 2 --update-delay 3s --update-monitor 1s --update-failure-action rollback --update-max-failure-ratio .25 --update-order start-first",
    ),
    spec("upd", "UpdateConfig"),
    spec("upd", "RollbackConfig"),
    create(
      "back",
      "--rollback-parallelism 0 --rollback-delay 1s --rollback-monitor 2s --rollback-failure-action continue --rollback-max-failure-ratio .5 --rollback-order start-first",
    ),
    spec("back", "RollbackConfig"),
    spec("back", "UpdateConfig"),
    create("three", "--replicas 3"),
    "up three",
    spec("three", "Mode"),
    "docker service ps three",
    create("none", "--replicas 0"),
    spec("none", "Mode"),
    "docker service ps none",
    create("global", "--mode global"),
    "up global",
    spec("global", "Mode"),
    "docker service ps global",
    create(
      "place",
      '--constraint node.role==manager --constraint "node.labels.disk != hdd" --placement-pref spread=node.labels.zone --replicas-max-per-node 2',
    ),
    spec("place", "TaskTemplate.Placement"),
    create("nowhere", "--constraint node.hostname==nosuch"),
    { do: "docker service ps nowhere --no-trunc", until: /no suitable node/ },
    create("huge", "--reserve-memory 900g"),
    { do: "docker service ps huge --no-trunc", until: /no suitable node/ },
    create("limited", "--replicas 3 --replicas-max-per-node 1"),
    {
      do: 'docker service ps limited --no-trunc --format "{{.DesiredState}} {{.Error}}"',
      until: /no suitable node[\s\S]*no suitable node/,
      sort: true,
    },
    create("engine", "--constraint engine.labels.rack==r1"),
    "up engine",
    {
      do: "docker service ls",
      until:
        /limited +replicated +1\/3[\s\S]*none[\s\S]*pids +replicated +1\/1[\s\S]*place +replicated +1\/1[\s\S]*restart +replicated +1\/1[\s\S]*upd +replicated +1\/1/,
    },
    "docker service inspect upd --pretty",
    "docker service inspect cpu mem --pretty",
    "docker service inspect place restart --pretty",
  ],
};
