// A dynamic import of `lib/platform` would bundle all of it, including its native modules.
import { realClock, sleepUnlessAborted } from "../../lib/platform/index.ts";

export { realClock, sleepUnlessAborted };
