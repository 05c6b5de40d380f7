let n = 0;
const create = (name, options) =>
  `docker service create -d --no-resolve-image --name ${name === "x" ? name + ++n : name} ${options} idle:1`;
const spec = (name) =>
  `docker service inspect ${name} --format '{{json .Spec.TaskTemplate.ContainerSpec.Mounts}}'`;
const box = (name) => ({
  do: `docker inspect \${ct:${name}.1} --format '{{json .Mounts}}'`,
  sort: true,
});
export default {
  title: "service create --mount: types, options, errors",
  steps: [
    create("vol", "--mount type=volume,source=data,target=/data"),
    spec("vol"),
    box("vol"),
    create("anon", "--mount target=/data"),
    spec("anon"),
    box("anon"),
    create("ro", "--mount type=volume,src=data,dst=/data,readonly"),
    spec("ro"),
    box("ro"),
    "docker exec ${ct:ro.1} touch /data/x",
    create(
      "nocopy",
      "--mount type=volume,src=fresh,dst=/etc,volume-nocopy=true,volume-driver=local,volume-label=a=b",
    ),
    spec("nocopy"),
    { do: "docker volume inspect fresh", until: /local/, pick: "0.Labels" },
    create("bind", "--mount type=bind,source=/srv,target=/host,bind-propagation=rprivate"),
    spec("bind"),
    box("bind"),
    create("tmp", "--mount type=tmpfs,target=/scratch,tmpfs-size=1m,tmpfs-mode=1770"),
    spec("tmp"),
    'docker exec ${ct:tmp.1} stat -c "%a %F" /scratch',
    'docker exec ${ct:tmp.1} sh -c "df /scratch | tail -1"',
    create("two", "--mount type=tmpfs,target=/a --mount type=tmpfs,target=/b"),
    spec("two"),
    create(
      "tmpl",
      '--mount "type=volume,source=vol-{{.Task.Slot}}-{{.Service.Name}},target=/data"',
    ),
    spec("tmpl"),
    box("tmpl"),
    create("x", "--mount type=volume"),
    create("x", "--mount type=nosuch,target=/a"),
    create("x", "--mount type=bind,target=/a"),
    create("x", "--mount type=bind,source=relative,target=/a"),
    create("x", "--mount type=tmpfs,source=a,target=/a"),
    create("x", "--mount type=volume,target=relative"),
    create("x", "--mount type=volume,target=/a,nosuch=1"),
    create("x", "--mount target=/a,readonly=maybe"),
    create("x", "--mount type=bind,source=/tmp,target=/a,volume-nocopy=true"),
    create("x", "--mount target=/a --mount target=/a"),
    create("missing", "--restart-condition none --mount type=bind,source=/nosuch/folder,target=/a"),
    { do: 'docker service ps missing --no-trunc --format "{{.Error}}"', until: /invalid mount/ },
  ],
};
