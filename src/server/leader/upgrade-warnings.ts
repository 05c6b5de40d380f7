import { requiresBothCronDays, TimeSlicer } from "../../lib/platform/index.ts";
import { getServiceOptions } from "../../model/workload/index.ts";
import type { ServerContext } from "../context.ts";

/** Logs each stored object that an earlier version accepted and that now behaves differently. */
export async function logUpgradeWarnings(context: ServerContext): Promise<void> {
  const { state, logger, logins, platform } = context;
  const slicer = new TimeSlicer(platform.clock);
  for (const method of state.acl.list("aclAuthMethods").value) {
    for (const problem of await logins.findWarnings(method))
      logger.warn("Check this auth method", { name: method.id, problem });
    await slicer.next();
  }
  for (const { spec } of state.workloads.list("services").value) {
    const { schedule = "" } = getServiceOptions(spec.Labels);
    if (requiresBothCronDays(schedule))
      logger.warn(
        "This job runs only on days that match both day fields, as in cron. " +
          "Earlier versions ran it when either matched; for that, write the step as a range",
        { service: spec.Name, schedule },
      );
    await slicer.next();
  }
}
