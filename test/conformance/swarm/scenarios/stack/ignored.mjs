const yml = (more, version = "3.8") =>
  `version: "${version}"\nservices:\n  app:\n    image: idle:1\n${more}`;
const refused = [
  "extends: { service: other }",
  "volume_driver: local",
  "volumes_from: [db]",
  "cpu_quota: 50000",
  "cpu_shares: 73",
  'cpuset: "0,1"',
  "mem_limit: 1g",
  "memswap_limit: 2g",
  "mem_reservation: 1g",
  "cpus: 2",
  "scale: 2",
  "profiles: [debug]",
  "platform: linux/amd64",
  "runtime: runc",
  "pull_policy: always",
  "group_add: [mail]",
  "images: idle:1",
  "environmet: [A=1]",
];
const deploy = (file, more = {}) => ({
  do: `docker stack deploy --resolve-image never -c ${file} i`,
  sort: true,
  ...more,
});
export default {
  title: "Compose keys that stack deploy ignores or rejects",
  files: Object.fromEntries([
    ...refused.map((r, i) => [`refused-${i}.yml`, yml(`    ${r}\n`)]),
    ["two.yml", yml("    mem_limit: 1g\n    cpu_shares: 73\n")],
    [
      "depends.yml",
      yml(
        "    depends_on:\n      db:\n        condition: service_healthy\n  db:\n    image: idle:1\n",
      ),
    ],
    [
      "slow.yml",
      yml(
        "    restart: always\n    deploy:\n      replicas: 0\n      resources:\n        limits: { cpus: 1.5 }\n",
      ),
    ],
  ]),
  steps: [
    deploy("ignored.yml"),
    { do: "docker service inspect i_app i_db", pick: "Spec" },
    'docker stack services i --format "{{.Name}} {{.Replicas}}"',
    { do: "docker stack rm i", sort: true },
    {
      wait: "docker network ls -q --filter label=com.docker.stack.namespace=i",
      until: (r) => r.exit === 0 && r.out === "",
    },
    ...refused.map((r, i) => deploy(`refused-${i}.yml`, { note: r })),
    deploy("two.yml"),
    deploy("depends.yml"),
    deploy("slow.yml"),
    "docker stack ls",
  ],
};
