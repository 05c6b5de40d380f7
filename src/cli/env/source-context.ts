import type { Environment } from "../../api/client/index.ts";
import type { FlagSet } from "../flags.ts";
import type { EnvironmentRules } from "../tool-config/program-environment.ts";
import type { Settings } from "../tool-config/settings.ts";
import type { RolloutOptions } from "./readiness.ts";
import type { Variables } from "./variables.ts";

export interface EnvInvocation {
  readonly flags: FlagSet;
  readonly settings: Settings;
  /** The command's own variables. */
  readonly env: Environment;
  readonly log: (message: string) => void;
}

/** What both sources of variables need to run the program. */
export interface SourceContext extends EnvInvocation {
  readonly rules: EnvironmentRules;
  readonly rollout: RolloutOptions;
  /** The part of `env` that the program gets. */
  readonly inherited: Environment;
  /** Returns the program's complete environment. */
  readonly buildEnvironment: (variables: Variables) => Environment;
}
