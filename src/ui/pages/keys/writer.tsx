// Who changed a key, and why.
import { formatTime, t } from "../../text.ts";

/** The agent refuses a longer message. */
const MAX_MESSAGE_LENGTH = 500;
const SHORT_ID_LENGTH = 8;

/** The fields that every row of the history has. */
export interface WriteStamp {
  readonly Index: number;
  readonly Time: string | null;
  /** The accessor ID of the writer's token. */
  readonly Writer: string;
  /** The token's description or login identity at the time of the write. */
  readonly WriterName?: string;
  readonly Message?: string;
}

/** Says when a write happened, who made it and why. Further details follow the time. */
export function describeWrite(
  { Time, Writer, WriterName, Message }: WriteStamp,
  ...details: readonly (string | false | undefined)[]
) {
  const time = Time && formatTime(Date.parse(Time));
  // Anyone with `acl:write` chooses the name, so the token is always shown too.
  const id = WriterName ? Writer.slice(0, SHORT_ID_LENGTH) : Writer;
  return (
    <>
      {[time, ...details, id && t("writtenByToken", { id })].filter(Boolean).join(" · ")}
      {WriterName ? (
        <>
          {" "}
          ·{" "}
          <b>
            <bdi>{WriterName}</bdi>
          </b>
        </>
      ) : null}
      {Message ? (
        <>
          {" "}
          <q class="message" dir="auto">
            {Message}
          </q>
        </>
      ) : null}
    </>
  );
}

interface MessageFieldProps {
  /** Set if the caller keeps the text. Otherwise, it is the form's field `message`. */
  readonly value?: string;
  readonly onChange?: (message: string) => void;
}

/** Asks for the reason for a change, which the history keeps. */
export function MessageField({ value, onChange }: MessageFieldProps) {
  return (
    <label class="message-field">
      {t("changeMessage")}
      <input
        name="message"
        maxLength={MAX_MESSAGE_LENGTH}
        autocomplete="off"
        value={value}
        onInput={(event) => onChange?.(event.currentTarget.value)}
      />
    </label>
  );
}
