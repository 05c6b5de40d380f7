// Shows the programs that use a key, and whether its value has reached them.
import { useContext } from "preact/hooks";
import {
  type ConsumerList,
  type ConsumerState,
  judgeRollout,
  type ListedConsumer,
  type RolloutVerdict,
} from "../../../lib/util/consumers.ts";
import { RunButton, useAction } from "../../changes/action.tsx";
import { sendChange } from "../../changes/send.ts";
import { ErrorMessage, Section, StatusBadge, Table } from "../../components.tsx";
import { CutList } from "../../cut-list.tsx";
import { LeaderlessContext, useLiveQuery } from "../../live.ts";
import { IfWritable } from "../../permissions.tsx";
import type { HealthStatus } from "../../rules.ts";
import { type MessageKey, t } from "../../text.ts";

const FIRST_SHOWN = 10;
/** In the order of the table's rows. */
const STATES = {
  failed: ["critical", "consumer-failed"],
  "no-contact": ["warning", "consumer-silent"],
  starting: ["none", "consumer-starting"],
  trial: ["none", "consumer-trial"],
  behind: ["none", "consumer-lagging"],
  waiting: ["none", "consumer-waiting"],
  current: ["passing", "consumer-current"],
} as const satisfies Record<ConsumerState, readonly [HealthStatus, MessageKey]>;
const STATE_ORDER = Object.keys(STATES);

interface KeyConsumersProps {
  readonly name: string;
  /** The index of the key's last write that the page knows, or 0 if the key does not exist. */
  readonly index: number;
}

/** Renders nothing for a key without consumers. */
export function KeyConsumers({ name, index }: KeyConsumersProps) {
  const query = `?key=${encodeURIComponent(name)}`;
  // Only a leader knows the consumers.
  const isLeaderless = useContext(LeaderlessContext);
  const paths = isLeaderless ? [] : [`v1/consumers${query}`];
  const { value: list } = useLiveQuery(paths, ([value]) => value as ConsumerList);
  const action = useAction();
  if (isLeaderless || list === undefined || list.Consumers.length === 0) return null;
  const { Consumers } = list;
  // The other failures are retried every few seconds anyway.
  const canRetry = Consumers.some(
    ({ State, Problem }) => State === "failed" && Problem?.Cause === "rejected",
  );
  const retryButton = (
    <IfWritable rule={["key", name]}>
      <RunButton action={action} onRun={() => sendChange("consumer-retry", query)}>
        {t("retryConsumers")}
      </RunButton>
    </IfWritable>
  );
  const heads = ["consumerProgram", "state", "node", "consumerInstance", "consumerError"] as const;
  return (
    <Section title={t("consumers")} count={Consumers.length} controls={canRetry && retryButton}>
      {index === 0 ? null : <Verdict verdict={judgeWrite(list, name, index)} />}
      <ErrorMessage text={action.error} />
      <CutList rows={Consumers.toSorted(compareConsumers)} limit={FIRST_SHOWN}>
        {(shown) => (
          <Table label={t("consumers")} heads={heads.map((head) => t(head))}>
            {shown.map((consumer, at) => (
              <ConsumerRow key={at} consumer={consumer} />
            ))}
          </Table>
        )}
      </CutList>
    </Section>
  );
}

/** Judges the write at `index`, although the list may be older or newer than that. */
function judgeWrite(list: ConsumerList, name: string, index: number): RolloutVerdict {
  const Consumers = list.Consumers.map((consumer) => ({
    ...consumer,
    Inputs: consumer.Inputs.map((input) => ({ ...input, Stored: index })),
  }));
  return judgeRollout({ ...list, Consumers }, [{ Kind: "key", Name: name }], new Map());
}

function Verdict({ verdict }: { readonly verdict: RolloutVerdict }) {
  return (
    <p role="status" class={verdict.failed.length > 0 ? "notice" : undefined}>
      {describeVerdict(verdict)}
    </p>
  );
}

function describeVerdict({ isDone, doneCount, failed, pending }: RolloutVerdict): string {
  const counts = { done: doneCount, count: doneCount + failed.length + pending.length };
  const [first] = failed;
  if (isDone) return t("valueReachedAll", counts);
  if (first === undefined)
    return pending.length > 0 ? t("valueOnItsWay", counts) : t("consumersIncomplete");
  const { Name: name, Instance: instance, Node: node } = first;
  return t("valueIsStuck", { ...counts, name, instance, node, reason: describeError(first) });
}

function ConsumerRow({ consumer }: { readonly consumer: ListedConsumer }) {
  const { Name, State, Node, Instance } = consumer;
  // A newer server may send a state that has no translation.
  const [status = "none", word] = Object.hasOwn(STATES, State) ? STATES[State] : [];
  return (
    <tr>
      <td>{Name}</td>
      <td>
        <StatusBadge status={status} word={word ? t(word) : State} />
      </td>
      <td>{Node}</td>
      <td>{Instance}</td>
      <td>{describeError(consumer)}</td>
    </tr>
  );
}

/** The message is empty for a token that cannot read all inputs of the consumer. */
function describeError({ State, Problem }: ListedConsumer): string {
  if (State === "no-contact") return t("cause-silent");
  return Problem === undefined ? "" : Problem.Message || t(`cause-${Problem.Cause}`);
}

function compareConsumers(a: ListedConsumer, b: ListedConsumer): number {
  const getName = ({ Name, Node, Instance }: ListedConsumer): string =>
    `${Name} ${Node} ${Instance}`;
  const byState = STATE_ORDER.indexOf(a.State) - STATE_ORDER.indexOf(b.State);
  return byState || getName(a).localeCompare(getName(b));
}
