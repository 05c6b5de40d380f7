import type { ComponentProps } from "preact";
import { useState } from "preact/hooks";
import type { KindSummary } from "../../../model/workload/index.ts";
import { sendQuery } from "../../api.ts";
import { RunButton, useAction } from "../../changes/action.tsx";
import { useDraft } from "../../changes/drafts.ts";
import {
  Breadcrumbs,
  ErrorMessage,
  LoadingBoundary,
  PageTitle,
  ToggleGroup,
} from "../../components.tsx";
import { CodeEditor } from "../../editor/editor.tsx";
import { type ListDefinition, ListPage, useList } from "../../list.tsx";
import { useLiveQuery } from "../../live.ts";
import { useModule } from "../../on-demand.ts";
import { IfWritable, NamespaceContext } from "../../permissions.tsx";
import { buildHref, useQueryParam } from "../../router.ts";
import { formatNumber, formatTime, t } from "../../text.ts";
import { CronJobRuns } from "../service/runs.tsx";
import type { ObjectEditor } from "./object-editor.tsx";
import { buildObjectHref, EmptyHint, MAX_ROWS } from "./parts.tsx";

interface ObjectRow {
  readonly Kind: string;
  readonly Namespace: string;
  readonly Name: string;
  readonly CreatedAt: number;
  readonly Facts: readonly (readonly [heading: string, text: string])[];
}

/** The kinds that have a button, in order. The others are in a menu. */
const COMMON_KINDS = [
  "Deployment",
  "StatefulSet",
  "DaemonSet",
  "CronJob",
  "Job",
  "Pod",
  "Service",
  "Ingress",
  "ConfigMap",
  "Secret",
];
const EXAMPLE = "kvorum kubeconfig > kubeconfig\nkubectl --kubeconfig kubeconfig apply -f app.yaml";

const OBJECT_LIST: ListDefinition<ObjectRow> = {
  name: "kubernetes",
  keyOf: ({ Namespace, Name }) => `${Namespace}/${Name}`,
  hrefOf: ({ Kind, Namespace, Name }) => buildObjectHref(Kind, Namespace, Name),
  columns: [
    { head: "name", kind: "name", cell: ({ Name }) => Name },
    { head: "objectNamespace", kind: "text", cell: ({ Namespace }) => Namespace },
    { head: "reason", kind: "more", cell: renderFacts },
    { head: "createdAt", kind: "count", cell: ({ CreatedAt }) => formatTime(CreatedAt) },
  ],
};

function renderFacts({ Facts }: ObjectRow) {
  return Facts.filter(([, text]) => !/^(<\w+>)?$/.test(text)).map(([heading, text]) => (
    <span key={heading} class="object-fact" title={text}>
      {heading} <b>{text}</b>{" "}
    </span>
  ));
}

/** Lists the objects of one kind, in one namespace or in all. */
export function KubernetesPage() {
  const [namespace] = useQueryParam("namespace");
  const [chosen, setKind] = useQueryParam("kind");
  const live = useList<KindSummary>("kinds", { namespace, limit: MAX_ROWS });
  const kinds = live.value?.Rows ?? [];
  const common = COMMON_KINDS.flatMap((name) => kinds.filter(({ Name }) => Name === name));
  const others = kinds.filter((each) => !common.includes(each));
  const kind = chosen || ((common[0] ?? others[0])?.Name ?? "Pod");
  const formatKind = ({ Title, Count }: KindSummary): string => `${Title} ${formatNumber(Count)}`;
  if (live.value === undefined || (kinds.length === 0 && namespace === ""))
    return (
      <>
        <PageTitle>{t("kubernetes")}</PageTitle>
        <LoadingBoundary live={live}>
          {() => (
            <div class="empty panel">
              <EmptyHint text={t("empty-kubernetes")} command={EXAMPLE} />
            </div>
          )}
        </LoadingBoundary>
      </>
    );
  return (
    <ListPage
      list={OBJECT_LIST}
      query={{ kind, namespace }}
      title={t("kubernetes")}
      empty={t("noObjectsOfKind", { kind })}
      filters={
        <>
          <NamespaceSelect />
          <div class="kind-choice">
            <ToggleGroup
              label={t("kind")}
              of={common.map((each) => [each.Name, formatKind(each)])}
              at={kind}
              onChange={setKind}
            />
            <select
              aria-label={t("otherKinds")}
              value={others.some(({ Name }) => Name === kind) ? kind : ""}
              onChange={(event) => setKind(event.currentTarget.value)}
            >
              <option value="">{t("otherKinds")}</option>
              {others.map((each) => (
                <option key={each.Name} value={each.Name}>
                  {formatKind(each)} {each.Name === each.Title ? "" : `(${each.Name})`}
                </option>
              ))}
            </select>
          </div>
        </>
      }
    />
  );
}

function NamespaceSelect() {
  const [namespace, setNamespace] = useQueryParam("namespace");
  const live = useList<ObjectRow>("kubernetes", { kind: "Namespace", limit: MAX_ROWS });
  const names = new Set(["", ...(live.value?.Rows ?? []).map(({ Name }) => Name), namespace]);
  return (
    <select
      aria-label={t("objectNamespace")}
      value={namespace}
      onChange={(event) => setNamespace(event.currentTarget.value)}
    >
      {[...names].map((name) => (
        <option key={name} value={name}>
          {name || t("everyNamespace")}
        </option>
      ))}
    </select>
  );
}

/** Shows an object as YAML. `path` has its kind, its namespace if it has one, and its name. */
export function KubernetesObjectPage({ path }: { readonly path: readonly string[] }) {
  const [kind = "", namespace = ""] = path.slice(0, -1);
  const target = path.map(encodeURIComponent).join("/");
  const live = useLiveQuery(
    [`v1/kubernetes/object/${target}`],
    ([object]) => object as { readonly kind: string },
  );
  const [yaml, loadError] = useModule(() => import("./manifest.ts"));
  const [revealed, setRevealed] = useState<object>();
  const action = useAction();
  const toggle = async (): Promise<void> =>
    setRevealed(
      revealed ? undefined : await sendQuery<object>("POST", `v1/kubernetes/reveal/${target}`),
    );
  const hasDraft = useDraft().value !== undefined;
  const [mode, setMode] = useState<"viewing" | "editing" | "deployed">(
    hasDraft ? "editing" : "viewing",
  );
  const closeEditor = (isDeployed: boolean): void => {
    setRevealed(undefined);
    setMode(isDeployed ? "deployed" : "viewing");
  };
  const isCustom = kind.includes(".");
  const list = buildHref("kubernetes");
  const crumbs = [
    [t("kubernetes"), list],
    [namespace, `${list}?${new URLSearchParams({ namespace })}`],
    [live.value?.kind ?? kind, `${list}?${new URLSearchParams({ namespace, kind })}`],
  ] as const;
  const isSecret = kind === "Secret";
  const hasActions = live.value !== undefined && !isCustom && mode !== "editing";
  const actions = (
    <NamespaceContext.Provider value={namespace}>
      <IfWritable>
        {isSecret && (
          <RunButton action={action} onRun={toggle}>
            {t(revealed ? "maskSecretValues" : "revealSecretValues")}
          </RunButton>
        )}
        <button type="button" class="main" onClick={() => setMode("editing")}>
          {t("edit")}
        </button>
      </IfWritable>
    </NamespaceContext.Provider>
  );
  return (
    <>
      <Breadcrumbs of={crumbs.filter(([name]) => name !== "")} />
      <PageTitle actions={hasActions ? actions : null}>{path.at(-1)}</PageTitle>
      <ErrorMessage text={action.error || loadError} />
      {mode === "editing" ? (
        <LazyObjectEditor target={target} onClose={closeEditor} />
      ) : (
        <LoadingBoundary live={live}>
          {(object) => (
            <>
              {mode === "deployed" && <p role="status">{t("specDeployed")}</p>}
              {isSecret && <p class="hint-above">{t("revealIsAudited")}</p>}
              {isCustom && <p class="hint-above">{t("objectNeedsKubectl")}</p>}
              {kind === "CronJob" && <CronJobRuns name={path.slice(1).join("/")} />}
              {yaml && (
                <CodeEditor
                  label="YAML"
                  language="yaml"
                  value={yaml.formatManifest(revealed ? yaml.decodeSecret(revealed) : object)}
                />
              )}
            </>
          )}
        </LoadingBoundary>
      )}
    </>
  );
}

function LazyObjectEditor(props: ComponentProps<typeof ObjectEditor>) {
  const [module, error] = useModule(() => import("./object-editor.tsx"));
  return module === undefined ? <ErrorMessage text={error} /> : <module.ObjectEditor {...props} />;
}
