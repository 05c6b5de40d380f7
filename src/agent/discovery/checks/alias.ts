import { DEFAULT_READ_OPTIONS, type LocalCheck, type ReadOptions } from "../../../model/index.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/** Retry delay after a failed query of a remote alias check. */
const ALIAS_CHECK_RETRY_DELAY_MS = 5_000;

/**
 * Starts an alias check, which mirrors the worst status among the checks of another service or
 * node.
 */
export function startAliasCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const { aliasNode } = job.definition;
  return aliasNode === "" || aliasNode === dependencies.nodeName
    ? watchLocal(job, dependencies)
    : watchRemote(job, dependencies);
}

/** Watches a local service, or the local node if no service is specified. */
function watchLocal(job: CheckJob, { local, clock }: CheckDependencies): CheckRunner {
  const { aliasService, aliasNode } = job.definition;
  const evaluate = (): void => {
    const candidates = [
      ...local.getChecksByService(""),
      ...(aliasService === "" ? [] : local.getChecksByService(aliasService)),
    ];
    const checks = candidates.filter(({ checkId }) => checkId !== job.id);
    const result =
      aliasService !== "" && local.service(aliasService) === undefined
        ? notFound(aliasService, aliasNode)
        : getWorstCheckResult(checks);
    // While the agent starts, the target may be critical only because it has not run yet.
    const isUnchanged = local.check(job.id)?.status === result.status;
    if (result.status === "critical" && isUnchanged && local.isAwaitingResult(job.id)) return;
    job.report(result);
  };
  // Listeners fire in the middle of a state update, so defer the evaluation until the update has
  // finished.
  let due: Disposable | undefined;
  const soon = (): void => {
    due ??= clock.after(0, () => {
      due = undefined;
      evaluate();
    });
  };
  const watching = [local.onChecks("", soon)];
  if (aliasService !== "")
    watching.push(local.onChecks(aliasService, soon), local.onService(aliasService, soon));
  soon();
  return {
    [Symbol.dispose]() {
      due?.[Symbol.dispose]();
      for (const one of watching) one[Symbol.dispose]();
    },
  };
}

function notFound(service: string, node: string): CheckResult {
  return { status: "critical", output: `Service ${service} could not be found on node ${node}` };
}

/** Watches another node's checks with blocking queries. */
function watchRemote(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  const { aliasNode, aliasService, token } = job.definition;
  let stopped = false;
  let cancel: (() => void) | undefined;
  let timer: Disposable | undefined;
  const serviceExists = async (options: ReadOptions): Promise<boolean> => {
    const { value } = await dependencies.backend.call("Catalog.NodeServices", {
      node: aliasNode,
      options: { ...options, minIndex: 0 },
    });
    return value?.services.some(({ id }) => id === aliasService) ?? false;
  };
  const query = async (minIndex: number): Promise<number> => {
    const options: ReadOptions = {
      ...DEFAULT_READ_OPTIONS,
      token,
      consistency: "stale",
      minIndex,
      maxWaitMs: 60_000,
    };
    const { value, meta } = await dependencies.backend.call(
      "Health.Node",
      { node: aliasNode, options },
      (stop) => {
        cancel = stop;
      },
    );
    const exists = aliasService === "" || (await serviceExists(options));
    if (!stopped)
      job.report(
        exists
          ? getWorstCheckResult(value.filter((check) => appliesToAlias(check, aliasService)))
          : notFound(aliasService, aliasNode),
      );
    return meta.index < minIndex ? 0 : meta.index;
  };
  const { clock, random } = dependencies;
  const schedule = (delayMs: number, minIndex: number): void => {
    if (!stopped) timer = clock.after(delayMs, () => loop(minIndex));
  };
  const loop = (minIndex: number): void => {
    query(minIndex).then(
      (index) => schedule(0, index),
      () => schedule(ALIAS_CHECK_RETRY_DELAY_MS + random.int(ALIAS_CHECK_RETRY_DELAY_MS), 0),
    );
  };
  loop(0);
  return {
    [Symbol.dispose]() {
      stopped = true;
      cancel?.();
      timer?.[Symbol.dispose]();
    },
  };
}

/** Reports whether a check applies to the aliased service. Node checks apply to every service. */
function appliesToAlias(check: Pick<LocalCheck, "serviceId">, aliasService: string): boolean {
  return check.serviceId === "" || check.serviceId === aliasService;
}

/** Returns the worst status, with the output of the first check that has it. */
export function getWorstCheckResult(
  checks: readonly Pick<LocalCheck, "name" | "status" | "output">[],
): CheckResult {
  if (checks.length === 0) return { status: "passing", output: "No checks found." };
  const worst =
    checks.find(({ status }) => status === "critical") ??
    checks.find(({ status }) => status === "warning");
  if (worst === undefined) return { status: "passing", output: "All checks passing." };
  return {
    status: worst.status === "critical" ? "critical" : "warning",
    output: `Aliased check ${JSON.stringify(worst.name)} failing: ${worst.output}`,
  };
}
