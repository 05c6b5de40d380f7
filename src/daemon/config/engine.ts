import { parseCidr } from "../../lib/util/subnet.ts";
import type { ConfigReader } from "./reader.ts";
import type { EngineSettings } from "./runtime.ts";

/** The `engine` value that disables containers on this node, even if an engine is installed. */
const NO_ENGINE = "none";
/** Each spare sandbox uses about 4 MB and one of the 1,023 ports of a Linux bridge. */
const MAX_SPARE_SANDBOXES = 250;

/**
 * Reads `engine`, `engine_api`, `enable_process_tasks`, `spare_sandboxes` and `publish_path`.
 * Records an error for an address that is neither a Unix socket nor a TCP address.
 */
export function engineSettings(from: ConfigReader): EngineSettings {
  const processes = from.bool("enable_process_tasks");
  const path = from.string("publish_path").trim().toLowerCase() || "auto";
  if (path !== "auto" && path !== "agent" && path !== "kernel")
    from.errors.push(`publish_path must be auto, agent or kernel, not ${JSON.stringify(path)}`);
  const none = from.string("engine").trim() === NO_ENGINE;
  const spareSandboxes = from.number("spare_sandboxes", 0);
  if (spareSandboxes < 0 || spareSandboxes > MAX_SPARE_SANDBOXES)
    from.errors.push(
      `spare_sandboxes must be from 0 to ${MAX_SPARE_SANDBOXES}, not ${spareSandboxes}`,
    );
  const taskPortAllowedCidrs = from.strings("task_port_allowed_cidrs").map((cidr) => cidr.trim());
  for (const cidr of taskPortAllowedCidrs)
    if (parseCidr(cidr) === undefined)
      from.errors.push(
        `task_port_allowed_cidrs must list networks such as 10.0.0.0/8, not ${JSON.stringify(cidr)}`,
      );
  return {
    taskPortAllowedCidrs,
    host: none ? NO_ENGINE : readAddress(from, "engine"),
    api: readAddress(from, "engine_api"),
    processes,
    spareSandboxes,
    publishPath: path === "kernel" || path === "agent" ? path : "auto",
  };
}

function readAddress(from: ConfigReader, key: string): string {
  const address = from.string(key).trim();
  if (
    address !== "" &&
    !/^unix:\/\/\/.+|^tcp:\/\/(\[[\da-f:.]+\]|[^:/\s]+):\d{1,5}$/i.test(address)
  )
    from.errors.push(
      `${key} must be unix:///PATH or tcp://HOST:PORT, not ${JSON.stringify(address)}`,
    );
  return address;
}
