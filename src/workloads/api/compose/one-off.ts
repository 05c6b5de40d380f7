import {
  type ApplyRequest,
  AWAITS_CLIENT_LABEL,
  KEY_ACCESS_LABELS,
  ONE_OFF_LABEL,
  type ServiceSpec,
} from "../../../model/workload/index.ts";

/**
 * Matches the labels that a one-off job inherits from its service. Route labels are left out, so
 * that the job receives none of the service's traffic.
 */
const INHERITED_LABEL = /^(com\.docker\.stack\.|kvorum\.volumes)/;

interface OneOffOptions {
  readonly name: string;
  readonly isRemoved: boolean;
  readonly usesAliases: boolean;
  /** The standard streams of the client. Absent if the job runs in the background. */
  readonly client: { readonly stdin: boolean; readonly tty: boolean } | undefined;
}

/**
 * Plans `compose run`. Takes the request that would deploy `service`, and replaces its services
 * with a job that runs one task of that service.
 */
export function planOneOff(
  request: ApplyRequest,
  service: ServiceSpec,
  { name, isRemoved, usesAliases, client }: OneOffOptions,
): ApplyRequest {
  const { ContainerSpec: main = {}, Networks = [], ...task } = service.TaskTemplate;
  const labels = Object.entries(service.Labels).filter(
    ([key]) => INHERITED_LABEL.test(key) || KEY_ACCESS_LABELS.includes(key),
  );
  const job: ServiceSpec = {
    Name: name,
    Labels: { ...Object.fromEntries(labels), [ONE_OFF_LABEL]: isRemoved ? "remove" : "keep" },
    Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } },
    EndpointSpec: service.EndpointSpec ?? {},
    TaskTemplate: {
      ...task,
      RestartPolicy: { Condition: "none" },
      Networks: Networks.map(({ Aliases = [], ...network }) =>
        usesAliases ? { ...network, Aliases } : network,
      ),
      ContainerSpec: {
        ...main,
        Labels: {
          ...main.Labels,
          "com.docker.compose.oneoff": "True",
          ...(client && { [AWAITS_CLIENT_LABEL]: "true" }),
        },
        // The check tests the service's usual command, so it would fail for any other.
        Healthcheck: { Test: ["NONE"] },
        ...(client && { TTY: client.tty, OpenStdin: client.stdin, StdinOnce: client.stdin }),
      },
    },
  };
  return { ...request, services: [job], remove: [] };
}
