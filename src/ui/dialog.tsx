import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useMutation } from "./api.ts";
import { ErrorMessage } from "./components.tsx";
import { useCanWrite } from "./permissions.tsx";
import { t } from "./text.ts";

/** A modal dialog that is open for as long as it is rendered. Escape calls `onClose`. */
export function Dialog({
  label,
  onClose,
  closesOnBackdrop = false,
  children,
}: {
  readonly label: string;
  readonly onClose: () => void;
  readonly closesOnBackdrop?: boolean;
  readonly children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Closing the dialog returns the focus to the control that opened it.
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      aria-label={label}
      onClose={onClose}
      onPointerDown={({ target, currentTarget }) => {
        if (closesOnBackdrop && target === currentTarget) onClose();
      }}
    >
      {children}
    </dialog>
  );
}

interface ActionProps {
  /** The text of the button that opens the dialog, and of the one that confirms it. */
  readonly label: string;
  readonly title: string;
  readonly tone?: "main" | "danger";
  /** Performs the action. If it rejects, the dialog stays open and shows the error. */
  readonly onSubmit: (getField: (name: string) => string) => Promise<unknown>;
  /** The form fields, or an explanation of the consequences. */
  readonly children: ComponentChildren;
}

/** A button that asks for input or confirmation before an action. Read-only tokens get none. */
export function ActionButton(props: ActionProps) {
  const [isOpen, setOpen] = useState(false);
  if (!useCanWrite()) return null;
  return (
    <>
      <button type="button" class={props.tone} onClick={() => setOpen(true)}>
        {props.label}
      </button>
      {isOpen ? <ActionDialog {...props} onClose={() => setOpen(false)} /> : null}
    </>
  );
}

export function ActionDialog(props: ActionProps & { readonly onClose: () => void }) {
  const { label, title, tone = "main", onSubmit, onClose, children } = props;
  const [run, error] = useMutation();
  const [isBusy, setBusy] = useState(false);
  const submit = (fields: FormData): void =>
    run(async () => {
      setBusy(true);
      await onSubmit((name) => String(fields.get(name) ?? "")).finally(() => setBusy(false));
      onClose();
      return undefined;
    });
  return (
    <Dialog label={title} onClose={onClose}>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault();
          submit(new FormData(event.currentTarget));
        }}
      >
        <h2>{title}</h2>
        {children}
        <ErrorMessage text={error} />
        <div class="line buttons">
          <button type="button" onClick={onClose}>
            {t("cancel")}
          </button>
          <button type="submit" class={tone} disabled={isBusy}>
            {label}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
