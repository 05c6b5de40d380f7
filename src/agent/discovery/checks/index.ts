import { assertNever } from "../../../lib/util/assert.ts";
import { startAliasCheck } from "./alias.ts";
import { startDockerCheck } from "./docker.ts";
import { startGrpcCheck } from "./grpc.ts";
import { startHttpCheck } from "./http.ts";
import type { CheckKind } from "./kind.ts";
import { startH2PingCheck, startTlsCheck, startUdpCheck } from "./probes.ts";
import { startScriptCheck } from "./script.ts";
import { startTcpCheck } from "./tcp.ts";
import { TtlCheck } from "./ttl.ts";
import type { CheckDependencies, CheckJob, CheckRunner } from "./types.ts";

/** Starts a check of the specified kind. */
export function startCheck(
  kind: CheckKind,
  job: CheckJob,
  dependencies: CheckDependencies,
): CheckRunner {
  switch (kind) {
    case "ttl":
      return new TtlCheck(job, dependencies);
    case "http":
      return startHttpCheck(job, dependencies);
    case "tcp":
      return (job.definition.tcpUseTls === true ? startTlsCheck : startTcpCheck)(job, dependencies);
    case "udp":
      return startUdpCheck(job, dependencies);
    case "h2ping":
      return startH2PingCheck(job, dependencies);
    case "grpc":
      return startGrpcCheck(job, dependencies);
    case "docker":
      return startDockerCheck(job, dependencies);
    case "script":
      return startScriptCheck(job, dependencies);
    case "alias":
      return startAliasCheck(job, dependencies);
    default:
      return assertNever(kind);
  }
}
