import { useEffect, useState } from "preact/hooks";
import { hasStatus, sendQuery } from "../../api.ts";
import { type Action, RunButton, useAction } from "../../changes/action.tsx";
import { useDraft } from "../../changes/drafts.ts";
import { sendChange } from "../../changes/send.ts";
import { ErrorMessage } from "../../components.tsx";
import { DIFF_CONTEXT_LINES, DiffView } from "../../editor/diff-view.tsx";
import { CodeEditor } from "../../editor/editor.tsx";
import { t } from "../../text.ts";
import { decodeSecret, formatManifest, parseManifest } from "./manifest.ts";

interface EditableObject {
  readonly kind: string;
  readonly data?: Record<string, string>;
  readonly spec?: { readonly template?: unknown };
}

interface EditResult {
  readonly object: EditableObject;
  readonly warnings: readonly string[];
}

interface ObjectDraft {
  /** The object as it was when the edit began. */
  readonly base: EditableObject;
  readonly text: string;
}

interface ObjectEditorProps {
  /** The object's kind, namespace and name, as a URL path. */
  readonly target: string;
  readonly onClose: (isDeployed: boolean) => void;
}

const formatObject = (object: EditableObject): string =>
  formatManifest(object.kind === "Secret" ? decodeSecret(object) : object);

/** Edits a Kubernetes object as YAML, and shows the result of a dry run before storing it. */
export function ObjectEditor({ target, onClose }: ObjectEditorProps) {
  const path = `v1/kubernetes/edit/${target}`;
  const slot = useDraft<ObjectDraft>();
  const { base, text = "" } = slot.value ?? {};
  const [plan, setPlan] = useState<EditResult & { readonly text: string }>();
  const [isOutdated, setOutdated] = useState(false);
  const action = useAction();
  const start = async (): Promise<void> => {
    const object = await sendQuery<EditableObject>("POST", path);
    slot.set({ base: object, text: formatObject(object) }, false);
    setOutdated(false);
  };
  useEffect(() => {
    if (base === undefined) action.run(start);
  }, []);
  const close = (isDeployed: boolean): void => {
    slot.discard();
    onClose(isDeployed);
  };
  const submit = async (isDryRun: boolean): Promise<void> => {
    const body = { base, object: parseManifest(text) };
    try {
      if (isDryRun)
        return setPlan({ ...(await sendQuery<EditResult>("PUT", `${path}?dry-run`, body)), text });
      await sendChange("kubernetes-edit", target, body);
      close(true);
    } catch (failure) {
      if (!hasStatus(failure, 409)) throw failure;
      setPlan(undefined);
      setOutdated(true);
      throw new Error(t("objectOutdated"));
    }
  };
  return (
    <>
      <p class="notice">{t("objectEditIsLocal")}</p>
      {base && (
        <CodeEditor
          label="YAML"
          language="yaml"
          value={text}
          takesFocus
          onChange={(changed) => slot.set({ base, text: changed })}
        />
      )}
      <p class="line">
        <RunButton action={action} tone="main" disabled={!base} onRun={() => submit(true)}>
          {t("composeShowPlan")}
        </RunButton>
        <button type="button" onClick={() => close(false)}>
          {t("cancel")}
        </button>
        {isOutdated && (
          <RunButton action={action} onRun={start}>
            {t("editCurrent")}
          </RunButton>
        )}
      </p>
      {base && plan?.text === text && (
        <ObjectPlan base={base} plan={plan} action={action} onDeploy={() => submit(false)} />
      )}
      <ErrorMessage text={action.error} />
    </>
  );
}

interface ObjectPlanProps {
  readonly base: EditableObject;
  readonly plan: EditResult;
  readonly action: Action;
  readonly onDeploy: () => Promise<void>;
}

function ObjectPlan({ base, plan: { object, warnings }, action, onDeploy }: ObjectPlanProps) {
  const [before, after] = [formatObject(base), formatObject(object)];
  if (before === after) return <p role="status">{t("specUnchanged")}</p>;
  const changesPods = JSON.stringify(base.spec?.template) !== JSON.stringify(object.spec?.template);
  const notices = [
    ...(changesPods ? [t("objectChangesPods")] : []),
    ...(object.kind === "Secret" || object.kind === "ConfigMap" ? [t("objectNeedsRestart")] : []),
    ...warnings,
  ];
  return (
    <div class="result" tabIndex={-1} ref={focusElement}>
      <h2>{t("specPlan")}</h2>
      {notices.map((notice) => (
        <p key={notice} class="notice">
          {notice}
        </p>
      ))}
      <DiffView before={before} after={after} context={DIFF_CONTEXT_LINES} />
      <RunButton action={action} tone="main" onRun={onDeploy}>
        {t("composeDeploy")}
      </RunButton>
    </div>
  );
}

const focusElement = (element: HTMLElement | null): void => element?.focus();
