import { unreachable } from "../../../lib/util/assert.ts";
import { aliasCheck } from "./alias.ts";
import { dockerCheck } from "./docker.ts";
import { grpcCheck } from "./grpc.ts";
import { httpCheck } from "./http.ts";
import type { CheckKind } from "./kind.ts";
import { scriptCheck } from "./script.ts";
import { tcpCheck } from "./tcp.ts";
import { TtlCheck } from "./ttl.ts";
import type { CheckDependencies, CheckJob, CheckRunner } from "./types.ts";

/** Begins to run a check of this kind. */
export function startCheck(kind: CheckKind, job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  switch (kind) {
    case "ttl":
      return new TtlCheck(job, dependencies);
    case "http":
      return httpCheck(job, dependencies);
    case "tcp":
      return tcpCheck(job, dependencies);
    case "grpc":
      return grpcCheck(job, dependencies);
    case "docker":
      return dockerCheck(job, dependencies);
    case "script":
      return scriptCheck(job, dependencies);
    case "alias":
      return aliasCheck(job, dependencies);
    default:
      return unreachable(kind);
  }
}
