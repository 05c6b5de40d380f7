import { assertNever } from "../../../lib/util/assert.ts";
import { startAliasCheck } from "./alias.ts";
import { startDockerCheck } from "./docker.ts";
import { runGrpcCheck } from "./grpc.ts";
import { runHttpCheck } from "./http.ts";
import type { CheckKind } from "./kind.ts";
import { runH2PingCheck, runTlsCheck, runUdpCheck } from "./probes.ts";
import { schedulePeriodicCheck } from "./schedule.ts";
import { runScriptCheck } from "./script.ts";
import { runTcpCheck } from "./tcp.ts";
import { TtlCheck } from "./ttl.ts";
import type { CheckDependencies, CheckJob, CheckProbe, CheckRunner } from "./types.ts";

/** Starts a check of the specified kind. */
export function startCheck(
  kind: CheckKind,
  job: CheckJob,
  dependencies: CheckDependencies,
): CheckRunner {
  const schedule = (run: CheckProbe, slots = dependencies.networkSlots): CheckRunner =>
    schedulePeriodicCheck(job, dependencies, {
      slots,
      run: (signal) => run(job, dependencies, signal),
    });
  switch (kind) {
    case "ttl":
      return new TtlCheck(job, dependencies);
    case "http":
      return schedule(runHttpCheck);
    case "tcp":
      return schedule(job.definition.tcpUseTls ? runTlsCheck : runTcpCheck);
    case "udp":
      return schedule(runUdpCheck);
    case "h2ping":
      return schedule(runH2PingCheck);
    case "grpc":
      return schedule(runGrpcCheck);
    case "docker":
      return startDockerCheck(job, dependencies);
    case "script":
      return schedule(runScriptCheck, dependencies.programSlots);
    case "alias":
      return startAliasCheck(job, dependencies);
    default:
      return assertNever(kind);
  }
}
