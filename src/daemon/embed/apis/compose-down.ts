// A dynamic import of `api/compose` would bundle all of it, including the YAML parser.
import { planComposeDown } from "../../../api/compose/index.ts";

export { planComposeDown };
