// The only module that imports xterm.js. It loads on demand.
import "./adopted-style.ts";
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import type { StreamRequest } from "../../model/workload/index.ts";
import { ResponseError } from "../api.ts";
import { decodeBase64 } from "../rules.ts";
import { t } from "../text.ts";
import { createLineInput } from "./line-input.ts";
import { BrowserStream } from "./stream.ts";

const SCROLLBACK_LINES = 5_000;
/** The contrast that WCAG AA requires. xterm.js brightens the colors that have less. */
const MIN_CONTRAST_RATIO = 4.5;

export interface SessionOptions {
  readonly request: StreamRequest;
  /** Ends the command and removes the terminal. */
  readonly signal: AbortSignal;
  readonly onReady: () => void;
  /** Called when the user presses the key that leaves the terminal. */
  readonly onLeave: () => void;
}

/**
 * Shows a terminal in `host` and runs a command in it. Resolves with a message that says why the
 * session ended. The output stays visible until the signal aborts.
 */
export async function runSession(host: HTMLElement, options: SessionOptions): Promise<string> {
  const { request, signal, onReady } = options;
  const terminal = createTerminal(host, options);
  let stream: BrowserStream | undefined;
  try {
    stream = await BrowserStream.open(request);
    signal.throwIfAborted();
    connectInput(terminal, stream, options);
    for await (const frame of stream.receive()) {
      if (frame.kind === "exit") return t("terminalExited", { code: String(frame.code) });
      if (frame.kind === "error") return frame.message;
      if (frame.kind === "ready") {
        stream.send({ kind: "resize", columns: terminal.cols, rows: terminal.rows });
        terminal.focus();
        onReady();
      }
      // Waiting until the output is parsed slows down a command that writes without pause.
      if ("data" in frame)
        await new Promise<void>((resolve) => terminal.write(decodeBase64(frame.data), resolve));
    }
    return t("terminalLost");
  } catch (error) {
    return stream === undefined && error instanceof ResponseError
      ? error.message
      : t("terminalLost");
  } finally {
    stream?.close();
  }
}

const hasTty = ({ action }: StreamRequest): boolean => "tty" in action && action.tty;

function createTerminal(host: HTMLElement, { request, signal, onLeave }: SessionOptions): Terminal {
  const { fontFamily, backgroundColor: background, color: foreground } = getComputedStyle(host);
  const terminal = new Terminal({
    fontFamily,
    fontSize: 14,
    convertEol: !hasTty(request),
    scrollback: SCROLLBACK_LINES,
    minimumContrastRatio: MIN_CONTRAST_RATIO,
    theme: { background, foreground },
  });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  terminal.open(host);
  terminal.textarea?.setAttribute("aria-label", t("terminal"));
  // The shell needs the Tab key, so keyboard users leave with Shift+Tab.
  terminal.attachCustomKeyEventHandler((event) => {
    if (event.key !== "Tab" || !event.shiftKey) return true;
    event.preventDefault();
    if (event.type === "keydown") onLeave();
    return false;
  });
  fit.fit();
  const observer = new ResizeObserver(() => fit.fit());
  observer.observe(host);
  signal.addEventListener("abort", () => {
    observer.disconnect();
    terminal.dispose();
  });
  return terminal;
}

function connectInput(
  terminal: Terminal,
  stream: BrowserStream,
  { request, signal }: SessionOptions,
): void {
  const write = (text: string): void => stream.write(new TextEncoder().encode(text));
  const echo = (text: string): void => terminal.write(text);
  terminal.onData(hasTty(request) ? write : createLineInput(echo, write));
  terminal.onBinary((text) => stream.write(Uint8Array.from(text, (char) => char.charCodeAt(0))));
  terminal.onResize(({ cols: columns, rows }) => stream.send({ kind: "resize", columns, rows }));
  signal.addEventListener("abort", () => stream.close());
  addEventListener("pagehide", () => stream.close(), { signal });
}
