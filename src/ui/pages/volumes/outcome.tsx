import type { ExplainedOutcome } from "../../../model/index.ts";
import { explain } from "../../text.ts";

/** Shows the error and the warnings of a transfer or backup. */
export function OutcomeMessages({ outcome }: { readonly outcome: ExplainedOutcome | undefined }) {
  return (
    <>
      {outcome?.explanations?.map((each) => (
        <small key={each.Text}>{explain(each)}</small>
      ))}
    </>
  );
}
