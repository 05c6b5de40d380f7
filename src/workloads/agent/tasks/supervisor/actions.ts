import { checkGrpcHealth } from "../../../../agent/discovery/index.ts";
import {
  type Clock,
  dialInNamespace,
  formatAddress,
  type GrpcClient,
  type NamespacedDialTarget,
  type OutboundHttpClient,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";
import type { ActionView, PortReference } from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { ActionTimeoutOptions, ContainerAssignment, TaskDriver } from "../interfaces.ts";
import { HEALTH_CHECK_OUTPUT_MAX_BYTES } from "../limits.ts";

export interface ContainerActionDeps {
  readonly clock: Clock;
  readonly web: OutboundHttpClient;
  readonly grpc: GrpcClient;
  readonly driver: Pick<TaskDriver, "exec">;
}

/**
 * Performs the action of a probe or hook. Returns the failure reason, or `undefined` on success.
 * Rejects if the engine is unavailable, because an engine outage is not a failure of the container.
 */
export async function runContainerAction(
  action: ActionView,
  work: ContainerAssignment,
  options: ContainerActionDeps & ActionTimeoutOptions,
): Promise<string | undefined> {
  const { clock, driver, timeoutMs, signal } = options;
  if (action.kind === "none") return "no action is specified";
  if (action.kind === "exec") return driver.exec(work, action.command, { timeoutMs, signal });
  if (action.kind === "sleep") {
    await sleepUnlessAborted(clock, Math.min(action.durationMs, timeoutMs), signal);
    return undefined;
  }
  try {
    return await performNetworkAction(action, work, options);
  } catch (error) {
    crashOnBug(error);
    return getErrorMessage(error);
  }
}

async function performNetworkAction(
  action: Extract<ActionView, { kind: "http" | "grpc" | "tcp" }>,
  work: ContainerAssignment,
  { web, grpc, timeoutMs, signal }: ContainerActionDeps & ActionTimeoutOptions,
): Promise<string | undefined> {
  const target = resolvePort(work, action.port);
  const { namespace } = target;
  const address = formatAddress(target.host, target.port);
  // Tasks rarely have a certificate for their IP address, so TLS is not verified.
  const request = { skipVerify: true, timeoutMs, signal };
  if (action.kind === "http") {
    const url = new URL(`${action.scheme}://${address}`);
    const { status } = await web.request({
      ...request,
      method: "GET",
      url: `${action.scheme}://${address}${action.path}`,
      headers: buildHeaders(action.headers),
      direct: { namespace },
      // A task must not be able to make the agent send requests to other addresses, or to the
      // node's other ports.
      followRedirects: (next) =>
        action.followsRedirects &&
        (work.run.sandbox.address === "" ? next.host === url.host : next.hostname === url.hostname),
      keepBytes: HEALTH_CHECK_OUTPUT_MAX_BYTES,
    });
    return status >= 200 && status < 400 ? undefined : `HTTP status ${status}`;
  }
  if (action.kind === "grpc")
    return checkGrpcHealth(grpc, action.service, {
      ...request,
      target: address,
      namespace,
      tls: false,
    });
  (await dialInNamespace(target, { timeoutMs, signal })).destroy();
  return undefined;
}

function buildHeaders(
  configured: readonly (readonly [string, string])[],
): readonly (readonly [string, string])[] {
  const names = new Set(configured.map(([name]) => name.toLowerCase()));
  const defaults = [
    ["User-Agent", "kvorum-probe"],
    ["Accept", "*/*"],
  ] as const;
  return [...configured, ...defaults.filter(([name]) => !names.has(name.toLowerCase()))];
}

/** Returns where the agent reaches a container's port. Throws `TaskError` for an unknown name. */
function resolvePort(
  { run: { spec, sandbox } }: ContainerAssignment,
  port: PortReference,
): NamespacedDialTarget {
  const number =
    typeof port === "number" ? port : spec.Ports?.find(({ Name }) => Name === port)?.Port;
  if (number === undefined) throw new TaskError(`the container has no port named ${port}`);
  if (sandbox.address !== "")
    return { host: sandbox.address, port: number, namespace: sandbox.namespace };
  const mapped = sandbox.ports.find(({ TargetPort }) => TargetPort === number);
  return { host: "127.0.0.1", port: mapped?.PublishedPort ?? number };
}
