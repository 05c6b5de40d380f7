import { type Client, StatusError } from "../api/client/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, asString } from "../lib/util/json.ts";
import type { Terminal } from "./command.ts";
import { escapeToSingleLine } from "./escape.ts";

const OPTIONS = { timeoutMs: 1_000 };
/** This must exceed the 1.5 s that a leaderless overview waits for unresponsive servers. */
const OVERVIEW_TIMEOUT_MS = 2_500;
/**
 * This must also exceed the default `rpc_hold_timeout` of 7 s, for which the agent waits for a
 * leader to resolve the ACL token before it builds the overview.
 */
const UNCHECKED_OVERVIEW_TIMEOUT_MS = 10_000;

/**
 * Says on standard error why the agent is cut off from the servers, if it knows. Gossip alone lists
 * an agent as alive even after its removal from the cluster. `hasFailed` selects a longer
 * timeout, because the cause is the only useful output of a command that has failed.
 */
export async function explainMissingLeader(
  client: Client,
  terminal: Terminal,
  { hasFailed = false }: { readonly hasFailed?: boolean } = {},
): Promise<void> {
  const timeoutMs = hasFailed ? UNCHECKED_OVERVIEW_TIMEOUT_MS : OVERVIEW_TIMEOUT_MS;
  const cause = await findCause(client, timeoutMs);
  if (cause !== "") terminal.error(escapeToSingleLine(`This agent reaches no leader: ${cause}`));
}

async function findCause(client: Client, timeoutMs: number): Promise<string> {
  try {
    if ((await client.json("GET", "/v1/status/leader", OPTIONS)) !== "") return "";
    const overview = asJsonObject(
      await client.json("GET", "/v1/internal/ui/overview", { timeoutMs }),
    );
    const problem = asJsonObjects(overview["Problems"]).find(({ Code }) => Code === "no-leader");
    return asString(problem?.["Message"]);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    // The hint is optional, and Consul's agents have no overview.
    return error instanceof StatusError && error.status === 403 ? error.message : "";
  }
}
