import {
  isConnectionRefused,
  sleepUnlessAborted,
  TransportError,
} from "../../../api/client/index.ts";
import { failCommand } from "../../../cli/command-helpers.ts";
import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  type EngineApiClient,
  type EngineRequestOptions,
  EngineResponseError,
} from "../../../cli/docker/engine-api.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { readSecretArgument, readStdinText } from "../../../cli/input.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { formatDuration } from "../../../lib/util/duration.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import {
  ENCRYPT_OVERLAYS_LABEL,
  type EngineSwarm,
  type SwarmSpec,
} from "../../../model/workload/index.ts";
import { editSpecMap, type FieldPath, setValueAtPath } from "./spec/edit.ts";
import { withNewUnlockKey } from "./unlock-key.ts";

const CERT_EXPIRY_FLAG = {
  name: "cert-expiry",
  kind: "duration",
  help: "Validity period for node certificates (ns|us|ms|s|m|h) (default 2160h0m0s)",
} as const;

/** Polling interval while waiting for an agent to restart in a new role. */
const POLL_INTERVAL_MS = 200;
const MAX_MEMBERSHIP_POLLS = 150;

export const SWARM_ADDRESS_FLAGS: readonly DockerFlag[] = [
  {
    name: "advertise-addr",
    kind: "string",
    mayBeEmpty: true,
    help: "Advertised address (format: <ip|interface>[:port])",
  },
  {
    name: "availability",
    kind: "string",
    help: 'Availability of the node ("active"|"pause"|"drain") (default "active")',
  },
  {
    name: "data-path-addr",
    kind: "string",
    mayBeEmpty: true,
    help: "Address or interface for data path traffic, which must be the advertised one",
  },
  {
    name: "listen-addr",
    kind: "string",
    help: "Listen address (format: <ip|interface>[:port]) (default: the agent's bind_addr, port 2377)",
    value: "node-addr",
  },
];

const SETTINGS: readonly DockerFlag[] = [
  { name: "autolock", kind: "bool", help: "Change manager autolocking setting (true|false)" },
  CERT_EXPIRY_FLAG,
  {
    name: "dispatcher-heartbeat",
    kind: "duration",
    help: "Dispatcher heartbeat period (ns|us|ms|s|m|h) (default 5s)",
  },
  {
    name: "encrypt-overlays",
    kind: "bool",
    help: "Encrypt the traffic of all overlay networks with WireGuard (true|false)",
  },
  { name: "max-snapshots", kind: "uint", help: "Number of additional Raft snapshots to retain" },
  {
    name: "restart-grace",
    kind: "duration",
    help: "How long a node keeps its tasks after its agent is stopped (ns|us|ms|s|m|h) (default 30s)",
  },
  {
    name: "snapshot-interval",
    kind: "uint",
    help: "Number of log entries between Raft snapshots (default 10000)",
  },
  { name: "task-history-limit", kind: "int", help: "Task history retention limit (default 5)" },
];

export const swarmInitCommand: DockerCommand = {
  usage: "swarm init [OPTIONS]",
  writes: true,
  help: "Initialize a swarm",
  flags: [
    ...SWARM_ADDRESS_FLAGS,
    ...SETTINGS,
    {
      name: "data-path-port",
      kind: "uint",
      help: "Port number to use for data path traffic (1024 - 49151; default 4789)",
    },
    {
      name: "default-addr-pool",
      kind: "strings",
      help: "Default address pool in CIDR format",
      value: "ipNet",
    },
    {
      name: "default-addr-pool-mask-length",
      kind: "uint",
      help: "Default address pool subnet mask length (default 24)",
    },
    {
      name: "force-new-cluster",
      kind: "bool",
      help: "Force create a new cluster from current state",
    },
  ],
  async execute(call) {
    const { flags, api, terminal } = call;
    const pools = flags.strings("default-addr-pool").flatMap((text) => text.split(","));
    const body = {
      ...parseAddressFlags(flags),
      ForceNewCluster: flags.bool("force-new-cluster"),
      DataPathPort: flags.number("data-path-port") ?? 0,
      DefaultAddrPool: pools,
      SubnetSize: flags.number("default-addr-pool-mask-length") ?? 24,
      AutoLockManagers: flags.bool("autolock"),
      Spec: withSettings({ Labels: {} }, flags),
    };
    const initialize = async (fields: JsonObject): Promise<void> => {
      await changeSwarmMembership(call, "/swarm/init", {
        body: { ...body, Spec: { ...body.Spec, ...fields } },
      });
      try {
        const nodeId = (await api.get("/info")).Swarm.NodeID;
        terminal.print(`Swarm initialized: current node (${nodeId}) is now a manager.\n`);
        await printJoin(call, "worker");
        await printJoin(call, "manager");
      } catch (error) {
        // The machine's administrator needs no token for a recovery, but the join tokens do.
        if (!(error instanceof EngineResponseError) || error.status !== 403) throw error;
        terminal.print(
          'To add a manager, run "kvorum swarm join-token manager" with your ACL token.',
        );
      } finally {
        if (flags.bool("autolock")) await printUnlockKey(call);
      }
    };
    await (flags.bool("autolock") ? withNewUnlockKey(terminal, initialize) : initialize({}));
    return 0;
  },
};

export const swarmJoinCommand: DockerCommand = {
  usage: "swarm join [OPTIONS] HOST:PORT",
  writes: true,
  help: "Join a swarm as a node and/or manager",
  flags: [
    ...SWARM_ADDRESS_FLAGS,
    {
      name: "token",
      kind: "string",
      help: "Token for entry into the swarm, @FILE, or - for standard input",
    },
  ],
  async execute(call) {
    const { flags, api, args, terminal } = call;
    await changeSwarmMembership(call, "/swarm/join", {
      body: {
        ...parseAddressFlags(flags),
        RemoteAddrs: [...args],
        JoinToken: await readSecretArgument(flags.string("token"), terminal),
      },
    });
    const isManager = (await api.get("/info")).Swarm.ControlAvailable;
    terminal.print(`This node joined a swarm as a ${isManager ? "manager" : "worker"}.`);
    return 0;
  },
};

export const swarmLeaveCommand: DockerCommand = {
  usage: "swarm leave [OPTIONS]",
  writes: true,
  help: "Leave the swarm",
  flags: [
    {
      name: "force",
      short: "f",
      kind: "bool",
      help: "Force this node to leave the swarm, ignoring warnings",
    },
  ],
  async execute(call) {
    await changeSwarmMembership(call, "/swarm/leave", {
      query: call.flags.bool("force") ? { force: "1" } : {},
    });
    call.terminal.print("Node left the swarm.");
    return 0;
  },
};

export const swarmJoinTokenCommand: DockerCommand = {
  usage: "swarm join-token [OPTIONS] (worker|manager)",
  writes: true,
  help: "Manage join tokens",
  flags: [
    { name: "quiet", short: "q", kind: "bool", help: "Only display token" },
    { name: "rotate", kind: "bool", help: "Rotate join token" },
  ],
  async execute(call) {
    const { flags, args, api, terminal } = call;
    const [role = ""] = args;
    if (role !== "worker" && role !== "manager")
      return failCommand(terminal, `unknown role ${role}`);
    if (flags.bool("rotate")) {
      const swarm = await api.get("/swarm");
      await update(call, swarm, swarm.Spec, {
        [`rotate${role === "worker" ? "Worker" : "Manager"}Token`]: "true",
      });
      if (!flags.bool("quiet")) terminal.print(`Successfully rotated ${role} join token.\n`);
    }
    if (flags.bool("quiet")) terminal.print(await readJoinToken(api, role));
    else await printJoin(call, role);
    return 0;
  },
};

export const swarmUpdateCommand: DockerCommand = {
  usage: "swarm update [OPTIONS]",
  writes: true,
  help: "Update the swarm",
  flags: [
    ...SETTINGS,
    {
      name: "restrict-access",
      kind: "bool",
      help: "Let only root and the agent's user on a server administer a cluster from files, as in a swarm (true|false)",
    },
  ],
  async execute(call) {
    const { flags, api, terminal } = call;
    const swarm = await api.get("/swarm");
    const before = swarm.Spec.EncryptionConfig?.AutoLockManagers;
    const spec = withSettings(swarm.Spec, flags);
    const turnsAutolockOn = flags.bool("autolock") && !before;
    const apply = async (fields: JsonObject): Promise<void> => {
      const warnings = await update(call, swarm, { ...spec, ...fields }, {});
      for (const warning of warnings) terminal.error(warning);
      try {
        if (flags.has("restrict-access")) {
          const enabled = String(flags.bool("restrict-access"));
          await api.request("POST", "/swarm/restrict", { query: { enabled } });
        }
        terminal.print("Swarm updated.");
      } finally {
        if (turnsAutolockOn) await printUnlockKey(call);
      }
    };
    await (turnsAutolockOn ? withNewUnlockKey(terminal, apply) : apply({}));
    return 0;
  },
};

export const swarmCaCommand: DockerCommand = {
  usage: "swarm ca [OPTIONS]",
  writes: true,
  help: "Display and rotate the root CA",
  flags: [
    CERT_EXPIRY_FLAG,
    {
      name: "detach",
      short: "d",
      kind: "bool",
      help: "Exit immediately; the new root CA takes effect without delay",
    },
    { name: "quiet", short: "q", kind: "bool", help: "Do not print the new certificate" },
    {
      name: "rotate",
      kind: "bool",
      help: "Rotate the swarm CA, which also changes the join tokens",
    },
  ],
  async execute(call) {
    const { flags, api, terminal } = call;
    const swarm = await api.get("/swarm", { query: { tokens: "0" } });
    if (!flags.bool("rotate")) {
      if (flags.has("cert-expiry"))
        throw new BadRequestError(
          "`--cert-expiry` flag requires the `--rotate` flag to update the CA",
        );
      terminal.write(swarm.TLSInfo.TrustRoot ?? "");
      return 0;
    }
    const spec = withSettings(swarm.Spec, flags);
    await update(
      call,
      swarm,
      setValueAtPath(spec, "CAConfig.ForceRotate", Number(spec.CAConfig?.ForceRotate ?? 0) + 1),
      {},
    );
    if (!flags.bool("detach") && !flags.bool("quiet"))
      terminal.write((await api.get("/swarm")).TLSInfo.TrustRoot ?? "");
    await warnOfDownNodes(call);
    return 0;
  },
};

/** Names the nodes that keep a CA rotation from finishing. Says nothing if they cannot be listed. */
async function warnOfDownNodes({
  api,
  terminal,
}: Parameters<DockerCommand["execute"]>[0]): Promise<void> {
  const nodes = (await api.list("/nodes").catch(crashOnBug)) ?? [];
  const down = nodes.filter(({ Status }) => Status.State === "down");
  if (down.length === 0) return;
  const names = down.map(({ ID, Description }) => JSON.stringify(Description?.Hostname || ID));
  terminal.error(
    `Warning: the old CA stays trusted until these nodes are back or removed: ${names.join(", ")}`,
  );
}

export const swarmUnlockKeyCommand: DockerCommand = {
  usage: "swarm unlock-key [OPTIONS]",
  writes: true,
  help: "Manage the unlock key",
  flags: [
    { name: "quiet", short: "q", kind: "bool", help: "Only display token" },
    { name: "rotate", kind: "bool", help: "Rotate unlock key" },
  ],
  async execute(call) {
    const { flags, api, terminal } = call;
    const show = async (): Promise<void> => {
      const key = (await api.get("/swarm/unlockkey")).UnlockKey;
      if (key === "") throw new BadRequestError("no unlock key is set");
      if (flags.bool("quiet")) terminal.print(key);
      else await printUnlockKey(call);
    };
    if (!flags.bool("rotate")) {
      await show();
      return 0;
    }
    const swarm = await api.get("/swarm");
    if (!swarm.Spec.EncryptionConfig?.AutoLockManagers)
      throw new BadRequestError("cannot rotate because autolock is not turned on");
    await withNewUnlockKey(terminal, async (fields) => {
      await update(call, swarm, { ...swarm.Spec, ...fields }, { rotateManagerUnlockKey: "true" });
      if (!flags.bool("quiet")) terminal.print("Successfully rotated manager unlock key.\n");
      await show();
    });
    return 0;
  },
};

export const swarmUnlockCommand: DockerCommand = {
  usage: "swarm unlock",
  writes: true,
  help: "Unlock swarm",
  flags: [],
  async execute(call) {
    const { api, terminal } = call;
    const state = (await api.get("/info")).Swarm.LocalNodeState;
    if (state === "inactive") throw new BadRequestError("Error: This node is not part of a swarm");
    if (state !== "locked") throw new BadRequestError("Error: swarm is not locked");
    terminal.write("Please enter unlock key: ");
    const key = (await readStdinText(terminal)).split("\n")[0] ?? "";
    terminal.print("");
    await changeSwarmMembership(call, "/swarm/unlock", { body: { UnlockKey: key.trim() } });
    return 0;
  },
};

export function parseAddressFlags(
  flags: FlagSet,
): Readonly<Record<"ListenAddr" | "AdvertiseAddr" | "DataPathAddr" | "Availability", string>> {
  const availability = flags.string("availability", "active").toLowerCase();
  if (!["active", "pause", "drain"].includes(availability))
    throw new BadRequestError(
      `invalid availability ${JSON.stringify(flags.string("availability"))}, only active, pause and drain are supported`,
    );
  return {
    ListenAddr: withPort(flags.string("listen-addr", "0.0.0.0:2377")),
    AdvertiseAddr: flags.string("advertise-addr"),
    DataPathAddr: flags.string("data-path-addr"),
    Availability: availability,
  };
}

/** Appends the default Swarm port if the address has none. */
function withPort(address: string): string {
  return /^(\[.*\]|[^:]*)$/.test(address) ? `${address}:2377` : address;
}

function withSettings(spec: Partial<SwarmSpec>, flags: FlagSet): Partial<SwarmSpec> {
  const settings: readonly (readonly [FieldPath<SwarmSpec>, number | boolean | undefined])[] = [
    [
      "EncryptionConfig.AutoLockManagers",
      flags.has("autolock") ? flags.bool("autolock") : undefined,
    ],
    ["CAConfig.NodeCertExpiry", flags.number("cert-expiry")],
    ["Dispatcher.HeartbeatPeriod", flags.number("dispatcher-heartbeat")],
    ["Raft.KeepOldSnapshots", flags.number("max-snapshots")],
    ["Raft.SnapshotInterval", flags.number("snapshot-interval")],
    ["Orchestration.TaskHistoryRetentionLimit", flags.number("task-history-limit")],
  ];
  const grace = flags.big("restart-grace");
  const labels = {
    ...(grace !== undefined && { "kvorum.restart-grace": formatDuration(grace) }),
    ...(flags.has("encrypt-overlays") && {
      [ENCRYPT_OVERLAYS_LABEL]: String(flags.bool("encrypt-overlays")),
    }),
  };
  const labelled = editSpecMap(spec, "Labels", { add: labels, remove: [] });
  return settings.reduce(
    (all, [path, value]) => (value === undefined ? all : setValueAtPath(all, path, value)),
    labelled,
  );
}

/** Updates the swarm and returns the response's warnings. */
async function update(
  { api }: DockerCommandContext,
  swarm: EngineSwarm,
  spec: Partial<SwarmSpec>,
  query: Readonly<Record<string, string>>,
): Promise<readonly string[]> {
  const response = await api.request("POST", "/swarm/update", {
    query: { version: swarm.Version.Index, ...query },
    body: spec,
  });
  return response.Warnings ?? [];
}

/**
 * Sends a request that changes the agent's swarm membership. The agent responds after it has
 * restarted in its new role.
 *
 * An agent that crashes drops the connection without responding. This function then polls the
 * agent's state and prints a warning. If the request changes the ACL token, set `later` to a client
 * that uses the new token for polling.
 */
export async function changeSwarmMembership(
  { api, terminal }: DockerCommandContext,
  path: string,
  { later = api, ...request }: EngineRequestOptions & { readonly later?: EngineApiClient },
): Promise<void> {
  try {
    await api.request("POST", path, request);
  } catch (error) {
    if (!(error instanceof TransportError) || isConnectionRefused(error)) throw error;
    await waitForMembership(later, path);
    if (path === "/swarm/init")
      terminal.error(
        "Warning: the agent closed the connection before it confirmed the request. The swarm exists, but check its settings with `kvorum info`.",
      );
  }
}

async function waitForMembership(api: EngineApiClient, path: string): Promise<void> {
  const unlocks = path === "/swarm/unlock";
  // After an unlock, wait only until the state is no longer "locked". The manager may not become
  // active while other managers are still locked.
  const isDone = (state: string): boolean =>
    path === "/swarm/leave"
      ? state === "inactive"
      : unlocks
        ? state !== "locked"
        : state === "active";
  for (let tries = 0; tries < MAX_MEMBERSHIP_POLLS; tries++) {
    await sleepUnlessAborted(POLL_INTERVAL_MS);
    try {
      if (isDone((await api.get("/info")).Swarm.LocalNodeState)) return;
    } catch (error) {
      if (error instanceof TransportError) continue;
      // A locked agent does not check tokens. If the agent now rejects the token, the unlock must
      // have succeeded.
      if (unlocks) return;
      throw error;
    }
  }
  throw new BadRequestError(
    "The agent closed the connection, and the outcome of the request is unknown. Check its log and `kvorum info`",
  );
}

async function printJoin(
  { api, terminal }: DockerCommandContext,
  role: "worker" | "manager",
): Promise<void> {
  terminal.print(
    `To add a ${role} to this swarm, run the following command:\n\n    ${await buildJoinCommand(api, role)}\n`,
  );
}

/** Returns the command that joins a new node to the swarm. */
export async function buildJoinCommand(
  api: EngineApiClient,
  role: "worker" | "manager",
): Promise<string> {
  const token = await readJoinToken(api, role);
  const { NodeID: self, RemoteManagers: managers } = (await api.get("/info")).Swarm;
  const own = managers?.find(({ NodeID }) => NodeID === self) ?? managers?.[0];
  return `kvorum swarm join --token ${token} ${own?.Addr ?? ""}`;
}

async function readJoinToken(api: EngineApiClient, role: "worker" | "manager"): Promise<string> {
  return (await api.get("/swarm")).JoinTokens[role === "worker" ? "Worker" : "Manager"];
}

async function printUnlockKey({ api, terminal }: DockerCommandContext): Promise<void> {
  const { UnlockKey: key } = await api.get("/swarm/unlockkey");
  if (key === "")
    throw new BadRequestError(
      "The swarm has no unlock key: autolock is not on. Run `kvorum swarm update --autolock` before you restart a manager",
    );
  terminal.print(
    `To unlock a swarm manager after it restarts, run the \`kvorum swarm unlock\`\ncommand and provide the following key:\n\n    ${key}\n\nPlease remember to store this key in a password manager, since without it you\nwill not be able to restart the manager.`,
  );
}
