import { useEffect, useRef, useState } from "preact/hooks";
import type { ExecAction, StreamRequest } from "../../../model/workload/index.ts";
import { ErrorMessage } from "../../components.tsx";
import { useModule } from "../../on-demand.ts";
import { useCanWrite } from "../../permissions.tsx";
import { buildHref, useQueryParam } from "../../router.ts";
import { t } from "../../text.ts";
import type { Workload } from "./data.ts";
import { ContainerSelect, TaskSelect } from "./task-select.tsx";

const PROCESS_IMAGE = /^process(:latest)?$/;
/** Starts the best shell that the image has. */
const BEST_SHELL = ["sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"];

export const buildTerminalHref = (service: string, task: string): string =>
  `${buildHref("services", service, "terminal")}?${new URLSearchParams({ task })}`;

/**
 * Runs a shell in one of a service's tasks. It connects only on request, so that following a link
 * never starts a command.
 */
export function ServiceTerminal({ workload: { why, details } }: { readonly workload: Workload }) {
  const [requestedId, setRequestedId] = useQueryParam("task");
  const [container] = useQueryParam("container");
  const [program, setProgram] = useState("");
  const [request, setRequest] = useState<StreamRequest>();
  const [status, setStatus] = useState({ text: "", isActive: false });
  const [module, error] = useModule(() => import("../../terminal/session.ts"));
  const host = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const running = why.tasks.filter(
    (task) => task.state === "running" && task.condition !== "unreachable",
  );
  const task = running.find(({ id }) => id === requestedId) ?? running[0];

  useEffect(() => {
    if (module === undefined || request === undefined || host.current === null) return undefined;
    const stop = new AbortController();
    const report = (text: string, isActive: boolean): void => {
      if (!stop.signal.aborted) setStatus({ text, isActive });
    };
    const connected = t("terminalConnected", { name: task?.name ?? "", node: task?.node ?? "" });
    const session = module.runSession(host.current, {
      request,
      signal: stop.signal,
      onReady: () => report(connected, true),
      onLeave: () => button.current?.focus(),
    });
    void session.then((reason) => report(reason, false));
    return () => stop.abort();
  }, [module, request]);

  const toggle = (): void => {
    const isStarting = !status.isActive && task !== undefined;
    setStatus({ text: isStarting ? t("terminalConnecting") : "", isActive: isStarting });
    setRequest(
      isStarting
        ? {
            taskId: task.id,
            container: container || undefined,
            action: buildAction(program.trim(), details),
          }
        : undefined,
    );
  };
  if (useCanWrite() === false) return <p class="empty">{t("terminalNeedsWrite")}</p>;
  if (task === undefined && request === undefined)
    return <p class="empty">{t("terminalNoTask")}</p>;
  return (
    <>
      <form
        class="line"
        onSubmit={(event) => {
          event.preventDefault();
          toggle();
        }}
      >
        {status.isActive ? null : (
          <>
            <TaskSelect tasks={running} value={task?.id ?? ""} onChange={setRequestedId} />
            <ContainerSelect details={details} />
            <input
              value={program}
              aria-label={t("terminalProgram")}
              placeholder={t("terminalProgramHint")}
              onInput={(event) => setProgram(event.currentTarget.value)}
            />
          </>
        )}
        <button ref={button} type="submit" class={status.isActive ? undefined : "main"}>
          {t(status.isActive ? "terminalDisconnect" : "terminalConnect")}
        </button>
        <span role="status">{status.text}</span>
        <ErrorMessage text={error} />
      </form>
      <section class="terminal-frame" aria-label={t("terminal")}>
        <div ref={host} class="terminal-host" />
      </section>
    </>
  );
}

function buildAction(program: string, details: Workload["details"]): ExecAction {
  // A process task cannot have a TTY, so its shell must be told to print a prompt.
  const tty = !PROCESS_IMAGE.test(details?.Image ?? "");
  const shell = tty ? BEST_SHELL : ["sh", "-i"];
  const command = program === "" ? shell : program.split(/\s+/);
  return { kind: "exec", command, stdin: true, tty, env: ["TERM=xterm-256color"] };
}
