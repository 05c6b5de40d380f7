import { PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { defineRollingUpgradeTest } from "./mixed-versions.ts";
import { defineRolloutUpgradeTest } from "./rollout-upgrade.ts";

defineRollingUpgradeTest(PREVIOUS_BUILD);
defineRolloutUpgradeTest(PREVIOUS_BUILD);
