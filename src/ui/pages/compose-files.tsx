import { useState } from "preact/hooks";
import { ErrorMessage } from "../components.tsx";
import { formatBytes, t } from "../text.ts";

/**
 * Maximum total size of the uploaded files. After base64 encoding, they must fit within the agent's
 * 2 MiB request limit.
 */
const MAX_TOTAL_BYTES = 1_000_000;

export interface ComposeAttachment {
  readonly name: string;
  /** The path by which the Compose file refers to the file. */
  readonly path: string;
  readonly size: number;
  readonly base64: string;
}

const formatTooLarge = (name: string): string =>
  t("composeTooLarge", { name, size: formatBytes(MAX_TOTAL_BYTES) });

/** Returns the chosen files and resets the input, so that the same file can be chosen again. */
function takeFiles(input: HTMLInputElement): readonly File[] {
  const files = [...(input.files ?? [])];
  input.value = "";
  return files;
}

/** Decodes UTF-8 or UTF-16 text. Returns `undefined` if the bytes are neither. */
function decodeText(bytes: Uint8Array): string | undefined {
  const [first, second] = bytes;
  const isLittleEndian = first === 0xff || second === 0;
  const encoding = isLittleEndian
    ? "utf-16le"
    : first === 0xfe || first === 0
      ? "utf-16be"
      : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll("\r\n", "\n");
  } catch {
    return undefined;
  }
}

async function readAddedFile(file: File): Promise<ComposeAttachment> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  return { name: file.name, path: file.name, size: file.size, base64 };
}

/** Input that reads a text file from the user's machine. */
export function TextFilePicker({ onText }: { readonly onText: (text: string) => void }) {
  const [error, setError] = useState("");
  const open = async ([file]: readonly File[]): Promise<void> => {
    if (file === undefined) return;
    if (file.size > MAX_TOTAL_BYTES) return setError(formatTooLarge(file.name));
    const text = decodeText(new Uint8Array(await file.arrayBuffer()));
    setError(text === undefined ? t("composeNotText", { name: file.name }) : "");
    if (text !== undefined) onText(text);
  };
  return (
    <>
      <label>
        {t("composeOpenFile")}
        <input
          type="file"
          onChange={(event) => open(takeFiles(event.currentTarget)).catch((e) => setError(`${e}`))}
        />
      </label>
      <ErrorMessage text={error} />
    </>
  );
}

interface AddedFilesProps {
  readonly files: readonly ComposeAttachment[];
  readonly onChange: (files: readonly ComposeAttachment[]) => void;
}

/**
 * Lists the additional files that are uploaded with a Compose file. The user can edit each file's
 * path, because browsers provide only the file name.
 */
export function ComposeAttachmentList({ files, onChange }: AddedFilesProps) {
  const [error, setError] = useState("");
  const add = async (chosen: readonly File[]): Promise<void> => {
    const others = files.filter(({ path }) => !chosen.some(({ name }) => name === path));
    const total = [...others, ...chosen].reduce((sum, { size }) => sum + size, 0);
    const [largest] = chosen.toSorted((a, b) => b.size - a.size);
    if (total > MAX_TOTAL_BYTES) return setError(formatTooLarge(largest?.name ?? ""));
    setError("");
    onChange([...others, ...(await Promise.all(chosen.map(readAddedFile)))]);
  };
  return (
    <>
      <label>
        {t("composeAddFiles")}
        <input
          type="file"
          multiple
          onChange={(event) => add(takeFiles(event.currentTarget)).catch((e) => setError(`${e}`))}
        />
      </label>
      <ErrorMessage text={error} />
      {files.map((file, index) => (
        <div key={index} class="file">
          <input
            required
            aria-label={t("composeFilePath", { name: file.name })}
            value={file.path}
            onInput={(event) =>
              onChange(files.with(index, { ...file, path: event.currentTarget.value }))
            }
          />
          <button type="button" onClick={() => onChange(files.toSpliced(index, 1))}>
            {t("composeRemoveFile")} <span class="unseen">{file.name}</span>
          </button>
        </div>
      ))}
    </>
  );
}
