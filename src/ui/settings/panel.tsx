// Loads on demand, together with the YAML library.

import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import type {
  ContainerSpec,
  Labels,
  ServiceSpec,
  VersionedSpec,
} from "../../model/workload/index.ts";
import { fetchJson } from "../api.ts";
import { RunButton, useAction } from "../changes/action.tsx";
import { useDraft } from "../changes/drafts.ts";
import { ErrorMessage, LoadingBoundary, PropertyList } from "../components.tsx";
import { CodeEditor } from "../editor/editor.tsx";
import { useLiveQuery } from "../live.ts";
import { renderOwner } from "../pages/resources/parts.tsx";
import { IfWritable } from "../permissions.tsx";
import { shortenImage } from "../rules.ts";
import { type MessageKey, t } from "../text.ts";
import { formatResources } from "../usage/format.ts";
import { DraftEditor, type SpecEdit } from "./draft.tsx";
import { hasPlaceholder, SecretMask } from "./secret-mask.ts";
import { quoteArgument } from "./specs.ts";
import { formatSpecs } from "./yaml.ts";

const POLL_INTERVAL_MS = 2_000;
const STACK_LABEL = "com.docker.stack.namespace";

export interface SettingsPanelProps {
  readonly services: readonly string[];
  /** Further controls next to the button that starts an edit. */
  readonly children?: ComponentChildren;
}

/** Shows the settings of services, and edits them on request. */
export function SettingsPanel({ services, children }: SettingsPanelProps) {
  const paths = services.map((name) => `v1/workload/service/${encodeURIComponent(name)}`);
  const live = useLiveQuery(
    paths,
    (responses) => responses.filter(Boolean) as readonly VersionedSpec[],
    POLL_INTERVAL_MS,
  );
  const mask = useMemo(() => new SecretMask(), []);
  const slot = useDraft<SpecEdit>();
  const [deployed, setDeployed] = useState(false);
  const action = useAction();
  // The polled specs can be a moment old, as they are just after a deployment.
  const startEditing = async (): Promise<void> => {
    const responses = await Promise.all(paths.map((path) => fetchJson<VersionedSpec>(path)));
    const base = responses.map(({ value }) => value).filter(({ spec }) => isEditable(spec));
    slot.set({ base, mask, draft: { specs: mask.hide(base.map(({ spec }) => spec)) } }, false);
  };
  const edit = slot.value;
  if (edit !== undefined)
    return (
      <>
        <RedeployNotice specs={edit.base.map(({ spec }) => spec)} />
        <DraftEditor
          key={edit.base}
          edit={edit}
          current={edit.base.map(
            (old) =>
              live.value?.find(({ id, version }) => id === old.id && version > old.version) ?? old,
          )}
          onChange={(draft) => slot.set({ ...edit, draft })}
          onRestart={startEditing}
          onClose={(isDeployed) => {
            slot.discard();
            setDeployed(isDeployed);
          }}
        />
      </>
    );
  return (
    <LoadingBoundary live={live}>
      {(current) => (
        <>
          <p class="line">
            {current.some(({ spec }) => isEditable(spec)) ? (
              <IfWritable>
                <RunButton action={action} tone="main" onRun={startEditing}>
                  {t("edit")}
                </RunButton>
              </IfWritable>
            ) : (
              t("editKubernetesObject")
            )}
            {children}
            <span role="status">{deployed ? t("specDeployed") : ""}</span>
          </p>
          <ErrorMessage text={action.error} />
          <SpecList specs={mask.hide(current.map(({ spec }) => spec))} />
        </>
      )}
    </LoadingBoundary>
  );
}

const isEditable = ({ Owner }: ServiceSpec): boolean => Owner?.FrontEnd !== "kubernetes";

function SpecList({ specs }: { readonly specs: readonly ServiceSpec[] }) {
  const [isOpen, setOpen] = useState(false);
  const yaml = formatSpecs(specs);
  return (
    <>
      {specs.map((spec) => (
        <div key={spec.Name} class="card spec">
          {spec.Owner?.FrontEnd === "kubernetes"
            ? renderOwner({ ...spec.Owner, Namespace: spec.Namespace ?? "" })
            : specs.length > 1 && <b>{spec.Name}</b>}
          <SpecView spec={spec} />
        </div>
      ))}
      {hasPlaceholder(yaml) ? <p class="hint-above">{t("secretsHidden")}</p> : null}
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{t("editYaml")}</summary>
        {isOpen ? <CodeEditor label={t("editYaml")} language="yaml" value={yaml} /> : null}
      </details>
    </>
  );
}

/** Warns that the file from which the services were deployed will overwrite an edit. */
function RedeployNotice({ specs: [first] }: { readonly specs: readonly ServiceSpec[] }) {
  const project = first?.Owner?.Name;
  const stack = first?.Labels[STACK_LABEL];
  if (project !== undefined) return <p class="notice">{t("composeUpUndoes", { name: project })}</p>;
  return stack === undefined ? null : (
    <p class="notice">{t("redeployOverwrites", { name: stack })}</p>
  );
}

/** Shows the common settings of a service. Settings without a value are left out. */
function SpecView({ spec }: { readonly spec: ServiceSpec }) {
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
