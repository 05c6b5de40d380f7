// Tests each option separately, checking both the stored service spec and the resulting container
// configuration.
const spec = (name, what = "ContainerSpec") =>
  `docker service inspect ${name} --format '{{json .Spec.TaskTemplate.${what}}}'`;
const box = (name, what) => `docker inspect \${ct:${name}.1} --format '{{json ${what}}}'`;
const one = (name, options, seen, args = "") => [
  `docker service create -d --no-resolve-image --name ${name} ${options} idle:1 ${args}`,
  spec(name),
  seen && box(name, seen),
];
export default {
  title: "service create: container process options",
  files: { "list.env": "# a comment\nFROM_FILE=1\nUNSET\nTWO=a b\n" },
  steps: [
    one("env", "-e A=1 --env B= --env C=x=y", ".Config.Env"),
    one("envfile", "--env-file list.env -e A=2", ".Config.Env"),
    one("args", "", ".Config.Cmd", `sh -c 'trap "exit 0" TERM; sleep 1000 & wait' name`),
    one("entry", `--entrypoint 'sleep 1000'`, ".Config.Entrypoint"),
    one("dir", "--workdir /tmp", ".Config.WorkingDir"),
    one("user", "--user 1000:100 --group 10 --group 20", ".HostConfig.GroupAdd"),
    "docker exec ${ct:user.1} id -u",
    one(
      "host",
      '--hostname "{{.Service.Name}}-{{.Task.Slot}}-{{.Node.Hostname}}"',
      ".Config.Hostname",
    ),
    one(
      "tmplenv",
      '-e "WHO={{.Service.Name}}.{{.Task.Slot}} on {{.Node.Hostname}}" -e "L={{index .Service.Labels \\"a\\"}}" --label a=b',
      ".Config.Env",
    ),
    'docker service create -d --no-resolve-image --name tmplbad -e "L={{.Service.Labels.a}}" --label a=b idle:1',
    one("tty", "--tty", ".Config.Tty"),
    one("signal", "--stop-signal SIGUSR1 --stop-grace-period 3s", ".Config.StopSignal"),
    one("init", "--init", ".HostConfig.Init"),
    one("readonly", "--read-only", ".HostConfig.ReadonlyRootfs"),
    one("label", "--label team=blue --label only-key -l x=y", ".Config.Labels"),
    'docker service inspect label --format "{{json .Spec.Labels}}"',
    one("clabel", "--container-label team=red --container-label only-key", ".Config.Labels"),
    one("caps", "--cap-add NET_ADMIN --cap-add SYS_TIME --cap-drop CHOWN", ".HostConfig.CapAdd"),
    box("caps", ".HostConfig.CapDrop"),
    one("sysctl", "--sysctl net.ipv4.ip_unprivileged_port_start=0", ".HostConfig.Sysctls"),
    one("ulimit", "--ulimit nofile=100:200 --ulimit nproc=50", ".HostConfig.Ulimits"),
    one(
      "health",
      '--health-cmd "test -e /bin/sh" --health-interval 1s --health-timeout 2s --health-retries 4 --health-start-period 3s',
      ".Config.Healthcheck",
    ),
    one("nohealth", "--no-healthcheck", ".Config.Healthcheck"),
    one("isolation", "--isolation default"),
    one(
      "log",
      "--log-driver json-file --log-opt max-size=1m --log-opt max-file=2",
      ".HostConfig.LogConfig",
    ),
    spec("log", "LogDriver"),
    { do: "docker service ls", until: (s) => !/0\/1/.test(s.out) },
  ],
};
