import { type ProbeRequest, probeHttp2, probeTls, probeUdp } from "../../../lib/platform/index.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import { schedulePeriodicCheck } from "./schedule.ts";
import type { CheckDependencies, CheckJob, CheckRunner } from "./types.ts";

/** Starts a TCP check that also completes a TLS handshake. */
export function startTlsCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const { tcp } = job.definition;
  return scheduleProbe(job, dependencies, {
    target: tcp,
    probe: probeTls,
    success: `TCP+TLS connect ${tcp}: Success`,
  });
}

/** Starts a UDP check. As in Consul, it passes unless the target rejects the datagram. */
export function startUdpCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const { udp = "" } = job.definition;
  return scheduleProbe(job, dependencies, {
    target: udp,
    probe: probeUdp,
    success: `UDP connect ${udp}: Success`,
  });
}

/** Starts a check that sends an HTTP/2 PING frame. */
export function startH2PingCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const { h2ping = "", h2pingUseTls = true } = job.definition;
  return scheduleProbe(job, dependencies, {
    target: h2ping,
    probe: (request) => probeHttp2(request, h2pingUseTls),
    success: "HTTP2 ping was successful",
  });
}

interface Probe {
  readonly target: string;
  readonly probe: (request: ProbeRequest) => Promise<void>;
  /** The output of a passing run. */
  readonly success: string;
}

function scheduleProbe(
  job: CheckJob,
  dependencies: CheckDependencies,
  { target, probe, success }: Probe,
): CheckRunner {
  const { tlsSkipVerify: skipVerify } = job.definition;
  const timeoutMs =
    job.definition.timeoutMs > 0 ? job.definition.timeoutMs : NETWORK_CHECK_TIMEOUT_MS;
  return schedulePeriodicCheck(job, dependencies, {
    slots: dependencies.networkSlots,
    async run(signal) {
      await probe({ target, identity: dependencies.identity, skipVerify, timeoutMs, signal });
      return { status: "passing", output: success };
    },
  });
}
