import { useEffect, useState } from "preact/hooks";
import { ResponseError, sendRequest } from "../api.ts";
import { pause, waitUntilVisible } from "../live.ts";
import { t } from "../text.ts";

const TAIL = 200;
const PAUSE_MS = 2_000;
/**
 * Size of a frame header in Docker's attach stream: stream type (1 byte), padding (3) and length
 * (4).
 */
const HEADER_BYTES = 8;

/**
 * Shows the combined recent logs of all tasks. They are fetched only while the section is expanded.
 */
export function LogsPanel({ of }: { readonly of: string }) {
  const [isOpen, open] = useState(false);
  return (
    <details onToggle={(event) => open(event.currentTarget.open)}>
      <summary>{t("logs")}</summary>
      {isOpen ? <Lines of={of} /> : null}
    </details>
  );
}

function Lines({ of }: { readonly of: string }) {
  const [text, setText] = useState<string>();
  useEffect(() => {
    const stop = new AbortController();
    void follow(of, stop.signal, setText);
    return () => stop.abort();
  }, [of]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: lets keyboard users scroll it
    <pre tabIndex={0}>{text === undefined ? t("loading") : text === "" ? t("noOutput") : text}</pre>
  );
}

async function follow(
  of: string,
  signal: AbortSignal,
  onText: (text: string) => void,
): Promise<void> {
  while (!signal.aborted) {
    await waitUntilVisible(signal);
    try {
      const response = await sendRequest(
        `v1/engine/${of}/logs?stdout=1&stderr=1&timestamps=1&tail=${TAIL}`,
        { signal },
      );
      onText(decodeLogStream(new Uint8Array(await response.arrayBuffer())));
    } catch (error) {
      if (error instanceof ResponseError) onText(error.message);
    }
    await pause(PAUSE_MS, signal);
  }
}

/**
 * Decodes Docker's multiplexed log stream to text. Unframed output, as from a TTY, is decoded as
 * is.
 */
export function decodeLogStream(bytes: Uint8Array): string {
  const decoder = new TextDecoder();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let text = "";
  for (let at = 0; at < bytes.length; ) {
    const isFrame =
      at + HEADER_BYTES <= bytes.length &&
      (bytes[at] ?? 9) <= 3 &&
      bytes[at + 1] === 0 &&
      bytes[at + 2] === 0 &&
      bytes[at + 3] === 0;
    if (!isFrame) return text + decoder.decode(bytes.subarray(at));
    const end = at + HEADER_BYTES + view.getUint32(at + 4);
    text += decoder.decode(bytes.subarray(at + HEADER_BYTES, end), { stream: true });
    at = end;
  }
  return text;
}
