// A dynamic import of `workloads/api/compose` would bundle all of it, including the YAML parser.
import { planComposeDown } from "../../workloads/api/compose/index.ts";

export { planComposeDown };
