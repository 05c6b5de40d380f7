const body = (lines) =>
  `version: "3.8"\nservices:\n  app:\n    image: idle:1\n    deploy: { replicas: 0 }\n    environment:\n${lines.map((l) => `      ${l}\n`).join("")}`;
const bad = [
  "${",
  "${}",
  "${A",
  "$",
  "${A:+x}",
  "${1A}",
  "${A B}",
  "${A:?say A}",
  "${A?say A}",
  "${A:?}",
];
const env = { do: "docker service inspect v_app", pick: "0.Spec.TaskTemplate.ContainerSpec.Env" };
const deploy = (files, more = {}) => ({
  do: `docker stack deploy --resolve-image never ${files
    .split(" ")
    .map((f) => `-c ${f}`)
    .join(" ")} v`,
  sort: true,
  ...more,
});
const rm = [
  { do: "docker stack rm v", sort: true },
  {
    wait: "docker network ls -q --filter label=com.docker.stack.namespace=v",
    until: (r) => r.exit === 0 && r.out === "",
  },
];
export default {
  title: "variable interpolation in Compose files, and merging of multiple files",
  // The CLI processes services and networks in random order. To keep the output deterministic, each
  // input has at most one error, and a failing deployment has only one service.
  files: {
    "vars.yml": body([
      "PLAIN: $TAG",
      'BRACES: "${TAG}"',
      "TWICE: ${TAG}-${TAG}",
      "DEFAULT: ${NOPE:-five}",
      "DEFAULT2: ${NOPE-five}",
      'EMPTY: "${BLANK:-full}"',
      'EMPTY2: "${BLANK-full}"',
      "DOLLAR: $$TAG and $${TAG}",
      'UNSET: "${NOPE}"',
      "NESTED: ${NOPE:-a:b/c-d}",
      "NEEDED: ${TAG:?no tag}",
      "$TAG: key",
    ]),
    ...Object.fromEntries(bad.map((b, i) => [`bad-${i}.yml`, body([`A: '${b}'`])])),
    "types.yml":
      'version: "3.8"\nservices:\n  app:\n    image: idle:${TAG}\n    read_only: ${RO}\n    ports: ["${PORT}:80"]\n    deploy:\n      replicas: ${N}\n      resources: { limits: { cpus: "${CPU:-0.5}" } }\n    networks: [a]\nnetworks:\n  a:\n    attachable: ${ATTACHABLE:-true}\n    name: net-${TAG}\n',
    "base.yml":
      'version: "3.8"\nservices:\n  app:\n    image: idle:1\n    command: ["sleep", "1000"]\n    environment: { A: base, B: base }\n    ports: ["8000:80"]\n    labels: { a: base }\n    networks: [one]\n    volumes: ["data:/data"]\n    deploy: { replicas: 0, labels: { x: base }, placement: { constraints: [node.role == manager] } }\nnetworks:\n  one:\n  two:\nvolumes:\n  data:\n',
    "over.yml":
      'version: "3.8"\nservices:\n  app:\n    image: idle:2\n    command: ["sleep", "2000"]\n    environment: ["B=over", "C=over"]\n    ports: ["8001:81"]\n    labels: { a: over, b: over }\n    networks: [two, default]\n    volumes: ["other:/data", "other:/more"]\n    deploy: { labels: { z: over }, placement: { constraints: [node.labels.a == b] } }\nvolumes:\n  other:\n',
    "older.yml": 'version: "3.3"\nservices:\n  app:\n    image: idle:3\n',
    "part.yml": 'version: "3.8"\nservices:\n  app:\n    environment: { D: part }\n',
    "anchors.yml":
      'version: "3.8"\nx-env: &env\n  A: "1"\n  B: "2"\nx-deploy: &deploy\n  replicas: 0\n  restart_policy: { condition: none }\nservices:\n  one: &one\n    image: idle:1\n    environment:\n      <<: *env\n      B: "3"\n    deploy: *deploy\n  two:\n    <<: *one\n    image: idle:2\n    x-note: anything\n',
  },
  steps: [
    deploy("vars.yml", { env: { TAG: "7", BLANK: "" } }),
    env,
    deploy("vars.yml", { note: "a required variable is missing" }),
    ...bad.map((b, i) => deploy(`bad-${i}.yml`, { note: b })),
    deploy("types.yml", { env: { TAG: "2", RO: "true", N: "0", PORT: "8080" } }),
    { do: "docker service inspect v_app", pick: "0.Spec" },
    deploy("types.yml", { env: { TAG: "2", RO: "true", N: "two", PORT: "8080" } }),
    deploy("types.yml", { env: { TAG: "2", RO: "perhaps", N: "0", PORT: "8080" } }),
    deploy("types.yml", { env: { TAG: "2", RO: "yes", N: "0", PORT: "" } }),
    { do: 'docker network ls --filter name=net-2 --format "{{.Name}}"' },
    rm,
    deploy("base.yml over.yml"),
    { do: "docker service inspect v_app", pick: "0.Spec", sort: ["Networks"] },
    deploy("base.yml part.yml"),
    env,
    deploy("part.yml"),
    deploy("base.yml older.yml"),
    rm,
    {
      do: "docker stack deploy --resolve-image never -c - v",
      stdin: body(["A: ${TAG:-from stdin}"]),
      sort: true,
    },
    env,
    deploy("anchors.yml"),
    { do: "docker service inspect v_one v_two", pick: "Spec.TaskTemplate" },
    rm,
  ],
};
