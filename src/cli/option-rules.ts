// The combinations in which a command that writes would ignore an option, and so cause a loss.

interface OptionRule {
  readonly options: readonly string[];
  /** This option must be set too. */
  readonly needs?: string;
  /** None of these options may be set too. */
  readonly excludes?: readonly string[];
  /** What would happen if the command ran. A combination that causes no loss needs no rule. */
  readonly loss: string;
}

const LOG_OPTION_RULE: OptionRule = {
  options: ["log-opt"],
  needs: "log-driver",
  loss: "the logs would have no such limit or destination",
};

/** By the command's name. Commands whose messages must match Consul's or Docker's check more. */
export const OPTION_RULES: Readonly<Record<string, OptionRule>> = {
  "compose up": {
    options: ["timeout"],
    excludes: ["detach", "wait"],
    loss: "a replaced task could be killed earlier",
  },
  "kv retain": {
    options: ["max-age", "max-size"],
    excludes: ["off"],
    loss: "the history would end instead of being limited",
  },
  "kv restore": {
    options: ["key-file"],
    needs: "snapshot",
    loss: "the values would come from the history instead of a snapshot",
  },
  "service create": LOG_OPTION_RULE,
  "service update": LOG_OPTION_RULE,
  "tls ca create": {
    options: ["additional-name-constraint"],
    needs: "name-constraint",
    loss: "the CA could sign for any name",
  },
};
