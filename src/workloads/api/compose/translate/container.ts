import { normalizeCapabilities } from "../../../../lib/util/capabilities.ts";
import { withDefaultTag } from "../../../../lib/util/image-reference.ts";
import { omitEmpty } from "../../../../lib/util/objects.ts";
import type { ContainerSpec, Healthcheck } from "../../../../model/workload/index.ts";
import type { ComposeProject } from "../project/load.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import { type ServiceTranslationContext, withProjectLabel } from "./context.ts";
import { buildPrivileges } from "./isolation.ts";
import { buildMounts, buildTmpfsLabels } from "./mounts.ts";
import { buildSecretAndConfigRefs, type SecretAndConfigNames } from "./secrets-configs.ts";

/** Returns the image that a service runs, or that its `build` produces. */
export function getImageName(
  project: ComposeProject,
  key: string,
  service: ComposeService,
): string {
  return service.image || `${project.name}-${key}`.toLowerCase();
}

export async function buildContainerSpec(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
): Promise<ContainerSpec> {
  const { project, key, service } = context;
  const { entrypoint, healthcheck, pull_policy: pullPolicy } = service;
  const isCompose = project.dialect === "compose";
  const toActions = (hooks: ComposeService["post_start"] = []) =>
    hooks.map(({ command }) => ({ Exec: { Command: command } }));
  const container: ContainerSpec = {
    Image: withDefaultTag(getImageName(project, key, service)),
    Labels: withProjectLabel(project, { ...service.labels, ...buildTmpfsLabels(context) }),
    ...(service.init === undefined ? {} : { Init: service.init }),
    ...omitEmpty({
      // To clear the image's entrypoint, the engine requires `[""]` rather than an empty list.
      Command: isCompose && entrypoint?.length === 0 ? [""] : entrypoint,
      Args: service.command,
      Env: formatEnvironment(service.environment),
      Hostname: service.hostname,
      Dir: service.working_dir,
      User: service.user,
      Groups: service.group_add,
      StopSignal: service.stop_signal,
      StopGracePeriod: service.stop_grace_period,
      TTY: service.tty,
      OpenStdin: service.stdin_open,
      ReadOnly: service.read_only,
      Isolation: service.isolation,
      Mounts: buildMounts(context),
      Hosts: service.extra_hosts?.map((entry) => entry.replace(/^(.*?)=(.*)$/s, "$2 $1")),
      Sysctls: service.sysctls,
      CapabilityAdd: normalizeCapabilities(service.cap_add ?? []),
      CapabilityDrop: normalizeCapabilities(service.cap_drop ?? []),
      Ulimits: Object.entries(service.ulimits ?? {})
        .map(([Name, { soft, hard }]) => ({ Name, Soft: soft, Hard: hard }))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
      Healthcheck: healthcheck && buildHealthcheck(healthcheck),
      OomScoreAdj: service.oom_score_adj,
      Platform: service.platform,
      PullPolicy: getPullPolicy(pullPolicy),
      Privileged: service.privileged,
      Devices: service.devices?.map(({ source, target, permissions }) => ({
        Source: source,
        Target: target,
        Permissions: permissions,
      })),
      ShmSize: service.shm_size,
      CpuShares: service.cpu_shares,
      CpuSet: service.cpuset,
      Hooks: omitEmpty({
        PostStart: toActions(service.post_start),
        PreStop: toActions(service.pre_stop),
      }),
    }),
    ...buildSecretAndConfigRefs(context, names),
    // Set these fields even if they are empty, as docker stack does. Otherwise redeploying the same
    // file with the other CLI would restart the tasks.
    Privileges: await buildPrivileges(context),
    DNSConfig: omitEmpty({
      Nameservers: service.dns,
      Search: service.dns_search,
      Options: service.dns_opt,
    }),
  };
  const { Env, Hostname, Mounts } = container;
  const hasBraces = JSON.stringify([Env, Hostname, Mounts]).includes("{{");
  return isCompose && hasBraces ? { ...container, Expansion: "none" } : container;
}

function formatEnvironment(environment: ComposeService["environment"] = {}): string[] {
  return Object.entries(environment)
    .map(([name, value]) => (value === null ? name : `${name}=${value}`))
    .sort();
}

function getPullPolicy(policy: string | undefined): ContainerSpec["PullPolicy"] {
  if (policy === undefined || policy === "build") return undefined;
  if (policy === "missing" || policy === "if_not_present") return "missing";
  return policy === "never" ? "never" : "always";
}

function buildHealthcheck(healthcheck: NonNullable<ComposeService["healthcheck"]>): Healthcheck {
  return omitEmpty({
    Test: healthcheck.disable === true ? ["NONE"] : healthcheck.test,
    Interval: healthcheck.interval,
    Timeout: healthcheck.timeout,
    StartPeriod: healthcheck.start_period,
    StartInterval: healthcheck.start_interval,
    Retries: healthcheck.retries,
  });
}

/** Translates `pre_start` to init containers, which inherit the settings of the main container. */
export function buildInitContainers(
  { service, diagnostics }: ServiceTranslationContext,
  main: ContainerSpec,
): ContainerSpec[] {
  const { Healthcheck: _check, Hooks: _hooks, Args: _args, Command, ...inherited } = main;
  return (service.pre_start ?? []).map((hook, index) => {
    if (hook.per_replica !== true)
      diagnostics.warn(
        getKeyLocation(hook, "per_replica"),
        "the hook runs before every task; to run it once, make it a service that this one depends on",
      );
    return {
      ...inherited,
      Name: `pre-start-${index + 1}`,
      ...omitEmpty({
        Image: hook.image && withDefaultTag(hook.image),
        Command: hook.image ? undefined : Command,
        Args: hook.command,
        User: hook.user,
        Dir: hook.working_dir,
        Privileged: hook.privileged,
        Env: formatEnvironment({ ...service.environment, ...hook.environment }),
      }),
    };
  });
}
