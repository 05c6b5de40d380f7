import type { ComponentChildren } from "preact";
import type { ContainerSpec, Labels, ServiceSpec } from "../../model/workload/index.ts";
import { PropertyList } from "../components.tsx";
import { shortenImage } from "../rules.ts";
import { type MessageKey, t } from "../text.ts";
import { formatResources } from "../usage/format.ts";
import { quoteArgument } from "./specs.ts";

/** Shows the common settings of a service. Settings without a value are left out. */
export function SpecView({ spec }: { readonly spec: ServiceSpec }) {
  const { TaskTemplate: task, EndpointSpec, DependsOn = [] } = spec;
  const main = task.ContainerSpec ?? {};
  const { Command = [], Args = [], Mounts = [], Secrets = [], Configs = [] } = main;
  const ports = (EndpointSpec?.Ports ?? []).map(
    ({ HostIp, PublishedPort, TargetPort, Protocol }) => {
      const published = [HostIp, PublishedPort || "*"].filter(Boolean).join(":");
      return `${published} → ${TargetPort}/${Protocol ?? "tcp"}`;
    },
  );
  const mounts = Mounts.map(({ Type, Source, Target, ReadOnly }) => {
    return `${Source || Type} → ${Target}${ReadOnly ? ` (${t("readOnly")})` : ""}`;
  });
  const settings: readonly (readonly [MessageKey, readonly (string | undefined)[]])[] = [
    ["image", [shortenImage(main.Image ?? "")]],
    ["command", [[...Command, ...Args].map(quoteArgument).join(" ")]],
    ["specVariables", listVariables(main)],
    ["specPorts", ports],
    ["specMounts", mounts],
    ["specSecrets", Secrets.map(({ SecretName }) => SecretName)],
    ["specConfigs", Configs.map(({ ConfigName }) => ConfigName)],
    ["reservedPerTask", [formatResources(task.Resources?.Reservations ?? {})]],
    ["limitPerTask", [formatResources(main.Limits ?? task.Resources?.Limits ?? {})]],
    ["specConstraints", task.Placement?.Constraints ?? []],
    ["specDependencies", DependsOn.map(({ Service }) => Service)],
    ["specLabels", listLabels({ ...task.Labels, ...main.Labels, ...spec.Labels })],
  ];
  const shown = settings.filter(([, values]) => values.some(Boolean));
  return <PropertyList of={shown.map(([name, values]) => [t(name), renderValues(values)])} />;
}

function renderValues(values: readonly (string | undefined)[]): ComponentChildren {
  return values.map((value, at) => <code key={at}>{value}</code>);
}

function listVariables({ Env = [], EnvSources = [] }: ContainerSpec): readonly string[] {
  const sourced = EnvSources.map(({ Name, Value, Field, NodeResource, Data, Key }) => {
    if (Value !== undefined) return `${Name}=${Value}`;
    const source = [Data?.Kind, Data?.Name, Key, Field, NodeResource?.Name].filter(Boolean);
    return `${Name || "*"} ← ${source.join(" ")}`;
  });
  return [...Env, ...sourced];
}

/** Omits the labels that a deployment adds. The YAML has them all. */
function listLabels(labels: Labels): readonly string[] {
  return Object.entries(labels)
    .filter(([name]) => !/^(com\.docker\.stack|io\.kvorum)\./.test(name))
    .map(([name, value]) => `${name}=${value}`);
}
