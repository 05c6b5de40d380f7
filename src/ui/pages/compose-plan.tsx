import type { AppliedObject, FieldChange } from "../../model/workload/index.ts";
import { buildServiceHref } from "../router.ts";
import type { HealthStatus } from "../rules.ts";
import { type MessageKey, t } from "../text.ts";

/** The name that the agent gives to the pasted file. */
const MAIN_FILE = "compose.yaml";

const ACTIONS = {
  create: ["planCreate", "+", "passing"],
  update: ["planUpdate", "~", "warning"],
  replace: ["planReplace", "±", "critical"],
  remove: ["planRemove", "−", "critical"],
  unchanged: ["planUnchanged", "=", "none"],
} as const satisfies Record<string, readonly [MessageKey, sign: string, color: HealthStatus]>;
const KINDS = {
  service: "planService",
  network: "planNetwork",
  secret: "planSecret",
  config: "planConfig",
  volume: "planVolume",
  route: "planRoute",
} as const satisfies Record<string, MessageKey>;

interface Diagnostic {
  readonly severity: "error" | "warning";
  readonly file: string;
  /** One-based, or 0 if the diagnostic concerns the whole file. */
  readonly line: number;
  readonly path: string;
  readonly message: string;
}
/** The response to a plan or a deployment. An invalid project has only diagnostics. */
export interface ComposeResponse {
  readonly project?: string;
  readonly plan?: string;
  readonly objects?: readonly AppliedObject[];
  readonly diagnostics: readonly Diagnostic[];
}

interface DiagnosticListProps {
  readonly severity: Diagnostic["severity"];
  readonly diagnostics: readonly Diagnostic[];
  /** The text of the pasted file. */
  readonly source: string;
  readonly onSelectLine: (line: number) => void;
}

/**
 * Lists the diagnostics of one severity. A diagnostic in the pasted file quotes the affected line
 * and links to it.
 */
export function DiagnosticList({
  severity,
  diagnostics,
  source,
  onSelectLine,
}: DiagnosticListProps) {
  const shown = diagnostics.filter((each) => each.severity === severity);
  if (shown.length === 0) return null;
  const title = t(severity === "error" ? "composeErrors" : "composeWarnings");
  const lines = source.split("\n");
  return (
    <>
      <h2>{title}</h2>
      <ul class={`diagnostics ${severity}`} aria-label={title}>
        {shown.map(({ file, line, path, message }, index) => {
          const location = line === 0 ? file : `${file}:${line}`;
          const text = file === MAIN_FILE ? lines[line - 1] : undefined;
          return (
            <li key={index}>
              {text === undefined ? (
                <b>{location}</b>
              ) : (
                <button type="button" onClick={() => onSelectLine(line)}>
                  {location}
                </button>
              )}{" "}
              {path === "" ? null : <code>{path}: </code>}
              {message}
              {text ? <pre>{text.trim().slice(0, 200)}</pre> : null}
            </li>
          );
        })}
      </ul>
    </>
  );
}

interface PlanListProps {
  readonly title: string;
  readonly objects: readonly AppliedObject[];
  readonly isDeployed: boolean;
}

/** Lists the action for each object. A service that exists links to its page. */
export function PlannedChangeList({ title, objects, isDeployed }: PlanListProps) {
  return (
    <>
      <h2>{title}</h2>
      <ul class="plan" aria-label={title}>
        {objects.map(({ kind, name, action, warnings, changes = [] }) => {
          const [label, sign, color] = ACTIONS[action];
          const hasPage = isDeployed && kind === "service" && action !== "remove";
          return (
            <li key={`${kind} ${name}`}>
              <span class={`state ${color}`}>
                <span class="sign" aria-hidden="true">
                  {sign}
                </span>
                {t(label)}
              </span>{" "}
              {t(KINDS[kind])}{" "}
              {hasPage ? <a href={buildServiceHref(name)}>{name}</a> : <b>{name}</b>}
              {changes.length === 0 ? null : <ChangeList changes={changes} />}
              {warnings.map((warning) => (
                <p key={warning} class="notice">
                  {warning}
                </p>
              ))}
            </li>
          );
        })}
      </ul>
    </>
  );
}

function ChangeList({ changes }: { readonly changes: readonly FieldChange[] }) {
  return (
    <pre class="diff">
      {changes.flatMap(({ path, before, after }) => [
        before === "" && after !== "" ? null : (
          <span key={`-${path}`} class="removed">{`− ${path}: ${before}\n`}</span>
        ),
        after === "" ? null : <span key={`+${path}`} class="added">{`+ ${path}: ${after}\n`}</span>,
      ])}
    </pre>
  );
}
