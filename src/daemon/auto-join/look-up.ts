import { Deadline } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JoinLookup } from "../config/index.ts";
import { listPrintedAddresses } from "./command.ts";
import { LOOKUP_TIMEOUT_MS, type LookupContext } from "./context.ts";

/**
 * Returns the distinct addresses that an auto-join entry stands for at this moment. Rejects with an
 * error whose message names the cause and contains no credentials.
 */
export async function lookUpAddresses(
  lookup: JoinLookup,
  context: LookupContext,
): Promise<readonly string[]> {
  using deadline = new Deadline(context.clock, LOOKUP_TIMEOUT_MS, context.signal);
  try {
    return [...new Set(await queryProvider(lookup, { ...context, signal: deadline.signal }))];
  } catch (error) {
    if (!deadline.hasExpired) throw error;
    const message = `The lookup did not finish within ${LOOKUP_TIMEOUT_MS / 1_000}s`;
    throw new KvorumError("timeout", message, { cause: error });
  }
}

async function queryProvider(
  lookup: JoinLookup,
  context: LookupContext,
): Promise<readonly string[]> {
  switch (lookup.kind) {
    case "aws":
      return (await import("./ec2.ts")).listInstanceAddresses(lookup, context);
    case "k8s":
      return (await import("./kubernetes.ts")).listPodAddresses(lookup, context);
    case "exec":
      return listPrintedAddresses(lookup.command, context);
  }
}
