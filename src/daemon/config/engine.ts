import { parseCidr } from "../../lib/util/net/subnet.ts";
import { MAX_PORT } from "../../model/index.ts";
import type { ConfigReader } from "./reader.ts";
import type { EngineSettings } from "./runtime.ts";

/** The `engine` value that disables containers on this node, even if an engine is installed. */
const NO_ENGINE = "none";
const MAX_PROXY_PROCESSES = 64;
const DEFAULT_PROXY_GRACE_PERIOD_MS = 5 * 60_000;

/**
 * Reads `engine`, `engine_api`, `enable_process_tasks` and `publish_path`.
 * Records an error for an address that is neither a Unix socket nor a TCP address.
 */
export function readEngineSettings(reader: ConfigReader): EngineSettings {
  const processes = reader.bool("enable_process_tasks");
  const path = reader.string("publish_path").trim().toLowerCase() || "auto";
  if (path !== "auto" && path !== "agent" && path !== "kernel")
    reader.errors.push(`publish_path must be auto, agent or kernel, not ${JSON.stringify(path)}`);
  const none = reader.string("engine").trim() === NO_ENGINE;
  const isStoreOnly = reader.bool("store_only");
  if (isStoreOnly && reader.string("engine_api") !== "")
    reader.errors.push("engine_api needs the orchestrator, which store_only turns off");
  return {
    taskPortAllowedCidrs: readCidrs(reader, "task_port_allowed_cidrs"),
    ingressTrustedProxies: readCidrs(reader, "ingress_trusted_proxies"),
    hasIngressAccessLog: reader.bool("ingress_access_log"),
    ...readProxySettings(reader),
    host: none ? NO_ENGINE : readAddress(reader, "engine"),
    api: readAddress(reader, "engine_api"),
    processes,
    isStoreOnly,
    podLogFiles: reader.bool("enable_pod_log_files"),
    protectsIdleVolumes: reader.bool("protect_idle_volumes"),
    ingressPorts: readIngressPorts(reader),
    publishPath: path === "kernel" || path === "agent" ? path : "auto",
  };
}

function readProxySettings(
  reader: ConfigReader,
): Pick<EngineSettings, "proxyProcesses" | "proxyGracePeriodMs"> {
  const proxyProcesses = reader.number("proxy_processes", 1);
  if (proxyProcesses < 1 || proxyProcesses > MAX_PROXY_PROCESSES)
    reader.errors.push(
      `proxy_processes must be from 1 to ${MAX_PROXY_PROCESSES}, not ${proxyProcesses}`,
    );
  const proxyGracePeriodMs = reader.duration("proxy_grace_period", DEFAULT_PROXY_GRACE_PERIOD_MS);
  if (proxyGracePeriodMs < 0) reader.errors.push("proxy_grace_period must not be negative");
  return { proxyProcesses, proxyGracePeriodMs };
}

function readCidrs(reader: ConfigReader, key: string): readonly string[] {
  const cidrs = reader.strings(key).map((cidr) => cidr.trim());
  for (const cidr of cidrs)
    if (parseCidr(cidr) === undefined)
      reader.errors.push(
        `${key} must list networks such as 10.0.0.0/8, not ${JSON.stringify(cidr)}`,
      );
  return cidrs;
}

function readIngressPorts(reader: ConfigReader): EngineSettings["ingressPorts"] {
  const read = (key: string, fallback: number): number => {
    const port = reader.number(key, fallback);
    if (port > MAX_PORT) reader.errors.push(`${key} must be at most ${MAX_PORT}, not ${port}`);
    return port;
  };
  const http = read("ingress_http_port", 80);
  const https = read("ingress_https_port", 443);
  if (http > 0 && http === https)
    reader.errors.push("ingress_http_port and ingress_https_port must differ");
  return { http, https };
}

function readAddress(reader: ConfigReader, key: string): string {
  const address = reader.string(key).trim();
  if (
    address !== "" &&
    !/^unix:\/\/\/.+|^tcp:\/\/(\[[\da-f:.]+\]|[^:/\s]+):\d{1,5}$/i.test(address)
  )
    reader.errors.push(
      `${key} must be unix:///PATH or tcp://HOST:PORT, not ${JSON.stringify(address)}`,
    );
  return address;
}
