import { describe } from "node:test";
import { OLD_BUILDS, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { defineRollingUpgradeTest } from "./mixed-versions.ts";
import { defineRolloutUpgradeTest } from "./rollout-upgrade.ts";

// `docker-front-end-upgrade` and `process-adoption` start from format 3.
const BUILDS = OLD_BUILDS.filter((build) => build !== PREVIOUS_BUILD && build !== "format-3");
const KUBERNETES_BUILDS = BUILDS.slice(BUILDS.indexOf("format-4"));

describe("older releases", { concurrency: 2 }, () => {
  for (const build of BUILDS) defineRollingUpgradeTest(build);
  for (const build of KUBERNETES_BUILDS) defineRolloutUpgradeTest(build);
});
