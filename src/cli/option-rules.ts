// The combinations in which a command that writes would ignore an option.

interface OptionRule {
  readonly options: readonly string[];
  /** One of these options must be set too. If there are none, the options never apply. */
  readonly needs?: readonly string[];
  /** None of these options may be set too. */
  readonly excludes?: readonly string[];
}

/** By the command's name. Commands whose messages must match Consul's or Docker's check more. */
export const OPTION_RULES: Readonly<Record<string, readonly OptionRule[]>> = {
  "acl apply": [{ options: ["force"], needs: ["prune"] }],
  "acl set-agent-token": [{ options: ["datacenter"], needs: [] }],
  "compose exec": [{ options: ["interactive", "tty"], excludes: ["detach"] }],
  "compose run": [{ options: ["interactive", "tty"], excludes: ["detach"] }],
  "compose up": [{ options: ["attach-dependencies", "timeout"], excludes: ["detach", "wait"] }],
  keyring: [{ options: ["format"], needs: ["list", "list-primary"] }],
  "kv retain": [{ options: ["max-age", "max-size"], excludes: ["off"] }],
  "kv restore": [{ options: ["key-file"], needs: ["snapshot"] }],
  "kv undo": [{ options: ["atomic", "change", "message", "yes"], excludes: ["list"] }],
  lock: [{ options: ["try"], excludes: ["timeout"] }],
  "operator raft recover": [{ options: ["force"], needs: ["snapshot"] }],
  "service create": [{ options: ["log-opt"], needs: ["log-driver"] }],
  "service update": [{ options: ["log-opt"], needs: ["log-driver"] }],
  "services deregister": [{ options: ["datacenter"], needs: [] }],
  "services register": [{ options: ["datacenter"], needs: [] }],
  "tls ca create": [{ options: ["additional-name-constraint"], needs: ["name-constraint"] }],
  "tls cert create": [{ options: ["additional-ipaddress"], excludes: ["cli"] }],
};
