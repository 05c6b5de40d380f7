// The commands and flags of docker compose that Kvorum lacks, each with what to do instead.

export const UNSUPPORTED_COMMANDS: Readonly<Record<string, string>> = {
  attach: "use kvorum compose logs --follow, or kvorum compose exec",
  bridge: "use docker compose bridge, which needs no engine",
  commit: "run docker commit on the node that kvorum compose ps shows",
  create: "use kvorum compose up --no-start",
  events: "use docker events with the agent's Engine API",
  export: "run docker export on the node that kvorum compose ps shows",
  pause: "use kvorum compose stop",
  publish: "use docker compose publish",
  push: "use kvorum compose build --push",
  stats: "use kvorum top tasks",
  unpause: "use kvorum compose start",
  version: "use kvorum version",
  volumes: "use kvorum volume ls",
  wait: "use kvorum compose up --exit-code-from SERVICE",
  watch: "run kvorum compose up -d --build after each change",
};

const BUILD_WITH_DOCKER = "build with docker compose build, then run kvorum compose up";
const CONFIG_WITH_DOCKER = "use docker compose config, which needs no engine";

/** By the command's name. The flags under `compose` belong to all of its commands. */
const UNSUPPORTED_FLAGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  compose: {
    "--all-resources": "omit it; only the resources that services use are created",
    "--compatibility": "omit it; the deploy section always applies",
    "--parallel": "omit it, or set deploy.update_config.parallelism",
    "--dry-run": "omit it; only commands that deploy, stop or remove services have a dry run",
  },
  "compose build": fromKeys(
    ["--builder", "--check", "--memory", "-m", "--print", "--provenance", "--sbom", "--ssh"],
    BUILD_WITH_DOCKER,
  ),
  "compose config": fromKeys(
    [
      ...["--hash", "--lock-image-digests", "--models", "--no-consistency"],
      ...["--no-env-resolution", "--no-interpolate", "--no-normalize", "--no-path-resolution"],
      ...["--resolve-image-digests", "--variables"],
    ],
    CONFIG_WITH_DOCKER,
  ),
  "compose exec": { "--privileged": "use --user root, or set privileged for the service" },
  "compose ps": { "--orphans": "omit it; all services of the project are listed" },
  "compose up": {
    "--menu": "omit it",
    ...fromKeys(["--watch", "-w"], "run kvorum compose up -d --build after each change"),
  },
};

/** Returns the alternative to a flag of docker compose that a command lacks, if it is one. */
export function findFlagAlternative(command: string, flag: string): string | undefined {
  const [group = ""] = command.split(" ");
  return UNSUPPORTED_FLAGS[command]?.[flag] ?? UNSUPPORTED_FLAGS[group]?.[flag];
}

function fromKeys(keys: readonly string[], value: string): Record<string, string> {
  return Object.fromEntries(keys.map((key) => [key, value]));
}
