import { useEffect, useState } from "preact/hooks";
import { ResponseError, sendJson, useMutation } from "../../api.ts";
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
  const [base, setBase] = useState<EditableObject>();
  const [text, setText] = useState("");
  const [plan, setPlan] = useState<EditResult & { readonly text: string }>();
  const [isBusy, setBusy] = useState(false);
  const [isOutdated, setOutdated] = useState(false);
  const [run, error] = useMutation();
  const start = (): void =>
    run(async () => {
      const object = await sendJson<EditableObject>("POST", path);
      setBase(object);
      setText(formatObject(object));
      setOutdated(false);
      return undefined;
    });
  useEffect(start, [path]);
  const submit = (isDryRun: boolean): void =>
    run(async () => {
      let object: unknown;
      try {
        object = parseManifest(text);
      } catch (failure) {
        return (failure as Error).message;
      }
      setBusy(true);
      try {
        const url = isDryRun ? `${path}?dry-run` : path;
        const result = await sendJson<EditResult>("PUT", url, { base, object });
        if (isDryRun) setPlan({ ...result, text });
        else onClose(true);
        return undefined;
      } catch (failure) {
        if (!(failure instanceof ResponseError) || failure.status !== 409) throw failure;
        setPlan(undefined);
        setOutdated(true);
        return t("objectOutdated");
      } finally {
        setBusy(false);
      }
    });
  return (
    <>
      <p class="notice">{t("objectEditIsLocal")}</p>
      {base && <CodeEditor label="YAML" language="yaml" value={text} onChange={setText} />}
      <p class="line">
        <button type="button" class="main" disabled={isBusy || !base} onClick={() => submit(true)}>
          {t("composeShowPlan")}
        </button>
        <button type="button" onClick={() => onClose(false)}>
          {t("cancel")}
        </button>
        {isOutdated && (
          <button type="button" onClick={start}>
            {t("editCurrent")}
          </button>
        )}
      </p>
      {base && plan?.text === text && (
        <ObjectPlan base={base} plan={plan} isBusy={isBusy} onDeploy={() => submit(false)} />
      )}
      <ErrorMessage text={error} />
    </>
  );
}

interface ObjectPlanProps {
  readonly base: EditableObject;
  readonly plan: EditResult;
  readonly isBusy: boolean;
  readonly onDeploy: () => void;
}

function ObjectPlan({ base, plan: { object, warnings }, isBusy, onDeploy }: ObjectPlanProps) {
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
      <button type="button" class="main" disabled={isBusy} onClick={onDeploy}>
        {t("composeDeploy")}
      </button>
    </div>
  );
}

const focusElement = (element: HTMLElement | null): void => element?.focus();
