import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type {
  AppliedObject,
  ApplyResult,
  ServiceSpec,
  VersionedSpec,
} from "../../model/workload/index.ts";
import { ResponseError, sendQuery } from "../api.ts";
import { type Action, ActionForm, RunButton, useAction } from "../changes/action.tsx";
import { sendChange } from "../changes/send.ts";
import { ErrorMessage, ToggleGroup } from "../components.tsx";
import { DIFF_CONTEXT_LINES, DiffView } from "../editor/diff-view.tsx";
import { CodeEditor } from "../editor/editor.tsx";
import { PlannedChangeList } from "../pages/compose-plan.tsx";
import { t } from "../text.ts";
import { hasPlaceholder, isSecretName, type SecretMask } from "./secret-mask.ts";
import { changeContainer, splitVariable, syncImageLabel, syncPullPolicy } from "./specs.ts";
import { formatSpecs, parseSpecs } from "./yaml.ts";

/** The user's edits, in which passwords are still hidden. */
type Draft = { readonly specs: readonly ServiceSpec[] } | { readonly yaml: string };

interface Plan {
  /** The plan is shown only while this is the current draft. */
  readonly draft: Draft;
  /** The specs to deploy, with their passwords. */
  readonly specs: readonly ServiceSpec[];
  readonly objects: readonly AppliedObject[];
}

/** An edit in progress. */
export interface SpecEdit {
  /** The services as they were when the edit began. */
  readonly base: readonly VersionedSpec[];
  /** Knows the passwords that the draft's placeholders stand for. */
  readonly mask: SecretMask;
  readonly draft: Draft;
}

interface DraftEditorProps {
  readonly edit: SpecEdit;
  /** The services as they are now. */
  readonly current: readonly VersionedSpec[];
  readonly onChange: (draft: Draft) => void;
  readonly onRestart: () => Promise<void>;
  readonly onClose: (isDeployed: boolean) => void;
}

/** Edits services in a form or as YAML, shows the plan, and deploys it in one transaction. */
export function DraftEditor({
  edit,
  current,
  onChange: setDraft,
  onRestart,
  onClose,
}: DraftEditorProps) {
  const { base, mask, draft } = edit;
  const originals = base.map(({ spec }) => spec);
  const [plan, setPlan] = useState<Plan>();
  const action = useAction();
  const format = (specs: readonly ServiceSpec[]): string =>
    formatSpecs(mask.hide(specs), { sortKeys: true });
  const [before, now] = [format(originals), format(current.map(({ spec }) => spec))];

  /** Returns the edited specs. Throws if the YAML is invalid. */
  const readSpecs = (): readonly ServiceSpec[] =>
    "specs" in draft ? draft.specs : parseSpecs(draft.yaml, originals);
  const showPlan = async (edited: readonly ServiceSpec[]): Promise<void> => {
    const specs = mask
      .reveal(edited)
      .map((spec, at) => syncPullPolicy(originals[at] ?? spec, spec))
      .map((spec, at) => syncImageLabel(originals[at] ?? spec, spec));
    setPlan({ draft, specs, objects: await apply(base, specs, true) });
  };
  const switchMode = async (specs: readonly ServiceSpec[], mode: string): Promise<void> => {
    if (mode === "yaml") return setDraft({ yaml: formatSpecs(mask.hide(mask.reveal(specs))) });
    // The form relies on the types of the fields, so the agent validates them first.
    await apply(base, mask.reveal(specs), true);
    setDraft({ specs });
  };
  const deploy = async (specs: readonly ServiceSpec[]): Promise<void> => {
    await apply(base, specs, false);
    onClose(true);
  };
  return (
    <>
      <ActionForm class="spec-editor" action={action} onSubmit={() => showPlan(readSpecs())}>
        <ToggleGroup
          label={t("editMode")}
          of={[
            ["form", t("editForm")],
            ["yaml", t("editYaml")],
          ]}
          at={"specs" in draft ? "form" : "yaml"}
          onChange={(mode) => action.run(() => switchMode(readSpecs(), mode))}
        />
        {"specs" in draft ? (
          draft.specs.map((spec, at) => (
            <SpecForm
              key={spec.Name}
              spec={spec}
              onChange={(changed) => setDraft({ specs: draft.specs.with(at, changed) })}
            />
          ))
        ) : (
          <CodeEditor
            label={t("editYaml")}
            language="yaml"
            value={draft.yaml}
            onChange={(yaml) => setDraft({ yaml })}
          />
        )}
        <p class="line">
          <RunButton action={action} tone="main">
            {t("composeShowPlan")}
          </RunButton>
          <button type="button" onClick={() => onClose(false)}>
            {t("cancel")}
          </button>
        </p>
      </ActionForm>
      {now !== before && !action.isBusy ? (
        <>
          <p class="notice">{t("specChangedMeanwhile")}</p>
          <DiffView before={before} after={now} context={DIFF_CONTEXT_LINES} />
          <RunButton action={action} onRun={onRestart}>
            {t("editCurrent")}
          </RunButton>
        </>
      ) : plan?.draft === draft ? (
        <PlanView
          plan={plan}
          before={before}
          after={format(plan.specs)}
          action={action}
          onDeploy={() => deploy(plan.specs)}
        />
      ) : null}
      <ErrorMessage text={action.error} />
    </>
  );
}

/** Plans or deploys specs. The leader refuses if a service has changed since `base` was read. */
async function apply(
  base: readonly VersionedSpec[],
  specs: readonly ServiceSpec[],
  dryRun: boolean,
): Promise<readonly AppliedObject[]> {
  const expectedVersions = base.map(({ id, version }) => ({ id, version }));
  const request = { services: specs, expectedVersions, dryRun };
  try {
    if (dryRun) return (await sendQuery<ApplyResult>("POST", "v1/workload/apply", request)).objects;
    return (await sendChange<ApplyResult>("service-edit", "", request)).value.objects;
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    const isOutdated = error.body.includes('"out-of-sequence"');
    // The agent numbers the services of a request, whereas the editor names them.
    const message = error.message.replace(
      /request\.services\.(\d+)/,
      (path, at) => specs[at]?.Name ?? path,
    );
    throw new Error(isOutdated ? t("specOutdated") : message);
  }
}

interface PlanViewProps {
  readonly plan: Plan;
  readonly before: string;
  readonly after: string;
  readonly action: Action;
  readonly onDeploy: () => Promise<void>;
}

function PlanView({ plan, before, after, action, onDeploy }: PlanViewProps) {
  const section = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => section.current?.focus(), [plan]);
  const changed = plan.objects.filter((object) => object.action !== "unchanged");
  // The leader's list of changes may contain passwords, so the diff takes its place.
  const objects = changed.map(({ changes = [], warnings, ...object }) => {
    const replacesTasks = changes.some(({ path }) => path.startsWith("TaskTemplate."));
    return {
      ...object,
      warnings: [...(replacesTasks ? [t("planReplacesTasks")] : []), ...warnings],
    };
  });
  return (
    <div ref={section} class="result" tabIndex={-1}>
      {changed.length === 0 ? (
        <p>{t("specUnchanged")}</p>
      ) : (
        <>
          <PlannedChangeList title={t("specPlan")} objects={objects} isDeployed={false} />
          <DiffView before={before} after={after} context={DIFF_CONTEXT_LINES} />
          <RunButton action={action} tone="main" onRun={onDeploy}>
            {t("composeDeploy")}
          </RunButton>
        </>
      )}
    </div>
  );
}

interface SpecFormProps {
  readonly spec: ServiceSpec;
  readonly onChange: (spec: ServiceSpec) => void;
}

/** Edits the image and the variables of a service, and leaves its other settings as they are. */
function SpecForm({ spec, onChange }: SpecFormProps) {
  const { Image = "", Env = [] } = spec.TaskTemplate.ContainerSpec ?? {};
  const setVariables = (variables: readonly string[]): void =>
    onChange(changeContainer(spec, { Env: variables }));
  return (
    <fieldset class="card spec-form">
      <legend>{spec.Name}</legend>
      <label>
        {t("image")}
        <input
          required
          value={Image}
          onInput={(event) =>
            onChange(changeContainer(spec, { Image: event.currentTarget.value.trim() }))
          }
        />
      </label>
      <span>{t("specVariables")}</span>
      {Env.map((variable, at) => (
        <VariableRow
          key={at}
          variable={variable}
          onChange={(changed) => setVariables(Env.with(at, changed))}
          onRemove={() => setVariables(Env.toSpliced(at, 1))}
        />
      ))}
      <button type="button" onClick={() => setVariables([...Env, "="])}>
        {t("addVariable")}
      </button>
    </fieldset>
  );
}

interface VariableRowProps {
  readonly variable: string;
  readonly onChange: (variable: string) => void;
  readonly onRemove: () => void;
}

function VariableRow({ variable, onChange, onRemove }: VariableRowProps) {
  const [name, value] = splitVariable(variable);
  const field = {
    value,
    "aria-label": t("valueOfVariable", { name }),
    spellcheck: false,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange(`${name}=${currentTarget.value}`),
  };
  const isTypedSecret = isSecretName(name) && !hasPlaceholder(value);
  return (
    <div class="variable">
      <input
        required
        value={name}
        aria-label={t("variableName")}
        spellcheck={false}
        onInput={({ currentTarget }) =>
          onChange(`${currentTarget.value.replaceAll("=", "")}=${value}`)
        }
      />
      {/* An input would drop the line breaks of a value. */}
      {value.includes("\n") ? (
        <textarea {...field} />
      ) : isTypedSecret ? (
        <input {...field} type="password" autocomplete="new-password" />
      ) : (
        <input
          {...field}
          type="text"
          onFocus={({ currentTarget }) => isSecretName(name) && currentTarget.select()}
        />
      )}
      <button type="button" aria-label={t("removeVariable", { name })} onClick={onRemove}>
        ✕
      </button>
    </div>
  );
}
