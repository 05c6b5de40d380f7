import type { Reader } from "./reader.ts";
import type { EngineSettings } from "./runtime.ts";

/** For a node that runs no containers, whatever engine its machine has. */
const NO_ENGINE = "none";

/** Reads `engine`, `engine_api`, `enable_process_tasks` and `publish_path`; notes addresses that are neither a socket nor a TCP address. */
export function engineSettings(from: Reader): EngineSettings {
  const processes = from.bool("enable_process_tasks");
  const path = from.string("publish_path").trim().toLowerCase() || "auto";
  if (path !== "auto" && path !== "agent" && path !== "kernel") from.errors.push(`publish_path must be auto, agent or kernel, not ${JSON.stringify(path)}`);
  const none = from.string("engine").trim() === NO_ENGINE;
  return {
    host: none ? NO_ENGINE : addressAt(from, "engine"),
    api: addressAt(from, "engine_api"),
    processes,
    publishPath: path === "kernel" || path === "agent" ? path : "auto",
  };
}

function addressAt(from: Reader, key: string): string {
  const address = from.string(key).trim();
  if (address !== "" && !/^unix:\/\/\/.+|^tcp:\/\/(\[[\da-f:.]+\]|[^:/\s]+):\d{1,5}$/i.test(address))
    from.errors.push(`${key} must be unix:///PATH or tcp://HOST:PORT, not ${JSON.stringify(address)}`);
  return address;
}
