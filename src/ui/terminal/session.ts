// The only module that imports xterm.js. It loads on demand.
import "./adopted-style.ts";
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import type { StreamFrame, StreamRequest, StreamSendResult } from "../../model/workload/index.ts";
import { fetchJson, ResponseError, sendQuery, sendRequest } from "../api.ts";
import { decodeBase64 } from "../rules.ts";
import { t } from "../text.ts";
import { createLineInput } from "./line-input.ts";

const SCROLLBACK_LINES = 5_000;
/** The contrast that WCAG AA requires. xterm.js brightens the colors that have less. */
const MIN_CONTRAST_RATIO = 4.5;

/** A frame as the HTTP API encodes it, with its data in base64. */
type JsonFrame =
  | Exclude<StreamFrame, { readonly data: Uint8Array }>
  | { readonly kind: "data" | "stderr"; readonly data: string };

/** A paste is split into frames of this size. One request carries a few of them. */
const MAX_FRAME_BYTES = 16 * 1024;
const MAX_FRAMES_PER_REQUEST = 8;
/** Maximum number of unsent frames. Further input fails the stream, because the task reads none. */
const MAX_QUEUED_FRAMES = 10_000;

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

/** The browser's end of a stream to a task. Its owner must call `close`. */
class BrowserStream {
  readonly #key: string;
  readonly #ended = new AbortController();
  readonly #queue: JsonFrame[] = [];
  #isSending = false;

  private constructor(key: string) {
    this.#key = key;
  }

  /** Resolves once the task's node has accepted the stream. */
  static async open(request: StreamRequest): Promise<BrowserStream> {
    const { key } = await sendQuery<{ key: string }>("POST", "v1/workload/streams", request);
    return new BrowserStream(key);
  }

  /** Yields frames until the node closes its end. Rejects if receiving or sending fails. */
  async *receive(): AsyncGenerator<JsonFrame> {
    for (let isOpen = true; isOpen; ) {
      const received = await this.#call<{ frames: JsonFrame[]; isClosed: boolean }>("receive");
      yield* received.frames;
      isOpen = !received.isClosed;
    }
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += MAX_FRAME_BYTES) {
      const data = btoa(String.fromCharCode(...bytes.subarray(at, at + MAX_FRAME_BYTES)));
      this.send({ kind: "data", data });
    }
  }

  /** Queues a frame. Only one request is in flight, so that keystrokes stay in order. */
  send(frame: JsonFrame): void {
    if (this.#ended.signal.aborted) return;
    if (this.#queue.push(frame) > MAX_QUEUED_FRAMES) this.close();
    else if (!this.#isSending) this.#sendQueue().catch(() => this.close());
  }

  /** Ends the command. If the request fails, the leader closes the stream after a timeout. */
  close(): void {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    const request = { method: "POST", body: JSON.stringify({ key: this.#key }), keepalive: true };
    sendRequest("v1/workload/stream/close", request).catch(() => undefined);
  }

  async #sendQueue(): Promise<void> {
    this.#isSending = true;
    while (this.#queue.length > 0) {
      const frames = this.#queue.slice(0, MAX_FRAMES_PER_REQUEST);
      const { outcome } = await this.#call<{ outcome: StreamSendResult }>("send", frames);
      if (outcome !== "full") this.#queue.splice(0, frames.length);
    }
    this.#isSending = false;
  }

  async #call<T>(operation: string, frames: readonly JsonFrame[] = []): Promise<T> {
    const body = JSON.stringify({ key: this.#key, frames });
    const options = { method: "POST", body, signal: this.#ended.signal };
    return (await fetchJson<T>(`v1/workload/stream/${operation}`, options)).value;
  }
}
