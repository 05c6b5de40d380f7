const create = (name, options, image) =>
  `docker service create -d --no-resolve-image --name ${name} ${options} ${image}`;
export default {
  title: "jobs: tasks that run once to completion",
  steps: [
    create("job", "--mode replicated-job --replicas 3", "busybox true"),
    { do: "docker service ls", until: /3\/3 completed/ },
    `docker service inspect job --format '{{json .Spec.Mode}}'`,
    `docker service inspect job --format '{{json .JobStatus}}'`,
    { do: 'docker service ps job --format "{{.DesiredState}} {{.Node}} {{.Error}}"' },
    create("steps", "--mode replicated-job --replicas 4 --max-concurrent 2", "busybox true"),
    { do: "docker service ls", until: /4\/4 completed/ },
    `docker service inspect steps --format '{{json .Spec.Mode}}'`,
    create("every", "--mode global-job", "busybox true"),
    { do: "docker service ls", until: /every .*1\/1 completed/ },
    `docker service inspect every --format '{{json .Spec.Mode}}'`,
    "docker service update -d --force job",
    {
      wait: `docker service inspect job --format '{{.JobStatus.JobIteration.Index}}'`,
      until: /^1$/m,
    },
    create("bad", "--mode replicated-job --restart-condition none", "busybox false"),
    {
      do: 'docker service ps bad --no-trunc --format "{{.DesiredState}} {{.Error}}"',
      until: /Shutdown.*non-zero/,
    },
    create("x", "--mode replicated-job --update-parallelism 2", "busybox true"),
    create("x", "--mode global-job --replicas 2", "busybox true"),
    create("x", "--mode replicated --max-concurrent 2", "busybox true"),
    create("x", "--mode replicated-job --restart-condition any", "busybox true"),
    "docker service scale -d job=2",
    "docker service scale -d every=2",
    "docker service inspect job --pretty",
  ],
};
