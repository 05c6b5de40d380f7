import { type ProbeRequest, probeHttp2, probeTls, probeUdp } from "../../../lib/platform/index.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import type { CheckJob, CheckProbe } from "./types.ts";

/** Runs a TCP check that also completes a TLS handshake. */
export const runTlsCheck: CheckProbe = async ({ definition }, { identity }, signal) => {
  await probeTls({ ...getSettings(definition), target: definition.tcp, identity, signal });
  return { status: "passing", output: `TCP+TLS connect ${definition.tcp}: Success` };
};

/** Runs a UDP check. As in Consul, it passes unless the target rejects the datagram. */
export const runUdpCheck: CheckProbe = async ({ definition }, { identity }, signal) => {
  const { udp: target = "" } = definition;
  await probeUdp({ ...getSettings(definition), target, identity, signal });
  return { status: "passing", output: `UDP connect ${target}: Success` };
};

/** Runs a check that sends an HTTP/2 PING frame. */
export const runH2PingCheck: CheckProbe = async ({ definition }, { identity }, signal) => {
  const { h2ping: target = "", h2pingUseTls = true } = definition;
  await probeHttp2({ ...getSettings(definition), target, identity, signal }, h2pingUseTls);
  return { status: "passing", output: "HTTP2 ping was successful" };
};

function getSettings(
  check: CheckJob["definition"],
): Pick<ProbeRequest, "skipVerify" | "timeoutMs"> {
  const timeoutMs = check.timeoutMs > 0 ? check.timeoutMs : NETWORK_CHECK_TIMEOUT_MS;
  return { skipVerify: check.tlsSkipVerify, timeoutMs };
}
