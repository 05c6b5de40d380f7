const show = (ct, ...f) => [`docker exec \${ct:${ct}.1} stat -c "%n %a %u %g %s" ${f.join(" ")}`];
const run = (name, options) =>
  `docker service create -d --no-resolve-image --name ${name} ${options} idle:1`;
export default {
  title: "secret and config files in containers: targets, owners, modes",
  steps: [
    { do: "docker secret create s -", stdin: "one" },
    { do: "docker secret create tpl --template-driver golang -", stdin: "" },
    { do: "docker config create c -", stdin: "two" },
    {
      do: "docker secret create --template-driver golang t -",
      stdin: '{{.Service.Name}}:{{secret "s"}}',
    },
    run("plain", "--secret s --config c"),
    show("plain", "/run/secrets/s", "/c", "/run/secrets"),
    "docker exec ${ct:plain.1} ls /run/secrets",
    'docker exec ${ct:plain.1} sh -c "echo x > /run/secrets/s"',
    'docker exec ${ct:plain.1} sh -c "echo x > /c"',
    "docker exec ${ct:plain.1} rm /run/secrets/s",
    { do: "docker exec ${ct:plain.1} grep -c secrets /proc/mounts" },
    run("deep", "--secret source=s,target=a/b/c --config source=c,target=/etc/deep/er/conf"),
    show("deep", "/run/secrets/a/b/c", "/etc/deep/er/conf"),
    run(
      "owner",
      "--secret source=s,uid=1000,gid=1001,mode=0400 --config source=c,uid=1000,gid=1001,mode=0600",
    ),
    show("owner", "/run/secrets/s", "/c"),
    run("user", "--user 1000 --secret source=s,mode=0400"),
    "docker exec ${ct:user.1} cat /run/secrets/s",
    "docker exec -u 0 ${ct:user.1} cat /run/secrets/s",
    run("mode", "--secret source=s,mode=4755 --config source=c,mode=0"),
    show("mode", "/run/secrets/s", "/c"),
    run("t", "--secret source=t,target=t --secret s"),
    "docker exec ${ct:t.1} cat /run/secrets/t",
    [
      "--secret source=s,uid=root",
      "--secret source=s,mode=999",
      "--config source=c,target=",
      "--secret source=s,target=../up",
      "--config source=c,target=relative/path",
      "--config source=c,uid=-1",
    ].map((o, i) => [
      run(`x${i}`, `--restart-condition none ${o}`),
      {
        do: `docker service ps x${i} --no-trunc --format "{{.DesiredState}} {{.CurrentState}} {{.Error}}"`,
        until: /Running Running|Shutdown (Failed|Rejected)|no such service/,
      },
    ]),
    "docker exec ${ct:x4.1} cat /relative/path",
  ],
};
